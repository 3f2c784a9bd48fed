# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
noinst_LIBRARIES += src/client/libhf_client.a
src_client_libhf_client_a_SOURCES = \
	src/client/call.c \
	src/client/call.h \
	src/client/class_review.c \
	src/client/class_review.h \
	src/client/command_key.c \
	src/client/command_key.h \
	src/client/config.c \
	src/client/config.h \
	src/client/deadline.c \
	src/client/deadline.h \
	src/client/failover.c \
	src/client/failover.h \
	src/client/hold_json.c \
	src/client/hold_json.h \
	src/client/http.h \
	src/client/https.h \
	src/client/lease.c \
	src/client/lease.h \
	src/client/lease_file.c \
	src/client/lease_file.h \
	src/client/local.c \
	src/client/local.h \
	src/client/refusals.c \
	src/client/refusals.h \
	src/client/local_transport.c \
	src/client/local_transport.h \
	src/client/open.c \
	src/client/open.h \
	src/client/remote.c \
	src/client/remote.h \
	src/client/remote_rules.c \
	src/client/remote_rules.h \
	src/client/session.c \
	src/client/session.h \
	src/client/socket.c \
	src/client/state_file.c \
	src/client/state_file.h \
	src/client/transport.h

# lockrun has https in a program of its own (src/client/https.h).
noinst_LIBRARIES += src/client/libhf_https_other.a
src_client_libhf_https_other_a_SOURCES = src/client/https_other.c \
	src/client/login.h src/client/login_none.c
if HAVE_CURL
noinst_LIBRARIES += src/client/libhf_https.a
src_client_libhf_https_a_SOURCES = src/client/https.c src/client/login.c \
	src/client/provider.c src/client/provider.h
endif

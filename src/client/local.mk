# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/client/libhf_client.a
src_client_libhf_client_a_SOURCES =
src_client_libhf_client_a_LIBADD = $(call objects,src/client/*.c,\
	enroll*.c https*.c login*.c provider.c)

# lockrun links this library, which has no https client. For an https store, lockrun
# executes a separate program (src/client/https.h).
noinst_LIBRARIES += src/client/libhf_https_other.a
src_client_libhf_https_other_a_SOURCES = src/client/https_other.c
noinst_LIBRARIES += src/client/libhf_https.a
src_client_libhf_https_a_SOURCES = src/client/https.c src/client/login.c src/client/provider.c \
	src/client/https_trust.c src/client/enroll.c src/client/enroll_ca.c

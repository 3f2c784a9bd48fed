# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/client/libhf_client.a
src_client_libhf_client_a_SOURCES =
src_client_libhf_client_a_LIBADD = $(call objects,src/client/*.c src/client/*/*.c,\
	enroll*.c https*.c login*.c provider.c)

# lockrun links this library, which has no https client. For an https store, lockrun
# executes a separate program (src/client/remote/https.h).
noinst_LIBRARIES += src/client/libhf_https_other.a
src_client_libhf_https_other_a_SOURCES = src/client/remote/https_other.c
noinst_LIBRARIES += src/client/libhf_https.a
src_client_libhf_https_a_SOURCES = src/client/remote/https.c src/client/identity/login.c src/client/identity/provider.c \
	src/client/remote/https_trust.c src/client/identity/enroll.c src/client/identity/enroll_ca.c

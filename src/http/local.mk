# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/http/libhf_http.a
src_http_libhf_http_a_SOURCES =
src_http_libhf_http_a_LIBADD = $(call objects,src/http/*.c)

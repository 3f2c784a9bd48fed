# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/api/libhf_api.a
src_api_libhf_api_a_SOURCES =
src_api_libhf_api_a_LIBADD = $(call objects,src/api/*.c)

# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/service/libhf_service.a
src_service_libhf_service_a_SOURCES =
src_service_libhf_service_a_LIBADD = $(call objects,src/service/*.c)

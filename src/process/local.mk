# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/process/libhf_process.a
src_process_libhf_process_a_SOURCES =
src_process_libhf_process_a_LIBADD = $(call objects,src/process/*.c)

# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/subprocess/libhf_subprocess.a
src_subprocess_libhf_subprocess_a_SOURCES =
src_subprocess_libhf_subprocess_a_LIBADD = $(call objects,src/subprocess/*.c)

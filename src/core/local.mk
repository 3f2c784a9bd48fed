# SPDX-License-Identifier: Apache-2.0
# Every .c file of this directory is built; none needs to be listed.
noinst_LIBRARIES += src/core/libhf_core.a
src_core_libhf_core_a_SOURCES =
src_core_libhf_core_a_LIBADD = $(call objects,src/core/*.c src/core/*/*.c)

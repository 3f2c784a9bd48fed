# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/blob/libhf_blob.a
src_blob_libhf_blob_a_SOURCES =
src_blob_libhf_blob_a_LIBADD = $(call objects,src/blob/*.c)

# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers.
noinst_LIBRARIES += src/blob/libhf_blob.a
src_blob_libhf_blob_a_SOURCES = \
	src/blob/blob.c \
	src/blob/blob.h \
	src/blob/folder.c
if HAVE_CURL
src_blob_libhf_blob_a_SOURCES += \
	src/blob/bucket.c \
	src/blob/s3.c \
	src/blob/s3.h \
	src/blob/s3_body.c \
	src/blob/s3_body.h \
	src/blob/s3_config.c \
	src/blob/s3_config.h \
	src/blob/s3_http.c \
	src/blob/s3_http.h \
	src/blob/s3_sign.c \
	src/blob/s3_sign.h \
	src/blob/s3_url.c \
	src/blob/s3_url.h
else
src_blob_libhf_blob_a_SOURCES += src/blob/bucket_none.c
endif

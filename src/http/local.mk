# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
noinst_LIBRARIES += src/http/libhf_http.a
src_http_libhf_http_a_SOURCES = \
	src/http/http.c \
	src/http/http.h \
	src/http/http_head.c \
	src/http/http_head.h \
	src/http/http_write.c
if HAVE_CURL
src_http_libhf_http_a_SOURCES += src/http/curl.c src/http/curl.h
endif

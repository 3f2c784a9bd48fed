# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
noinst_LIBRARIES += src/api/libhf_api.a
src_api_libhf_api_a_SOURCES = \
	src/api/class.c \
	src/api/class.h \
	src/api/fields.c \
	src/api/fields.h \
	src/api/key.c \
	src/api/key.h \
	src/api/openapi.c \
	src/api/page.c \
	src/api/page.h \
	src/api/refusals.c \
	src/api/refusals.h \
	src/api/request.c \
	src/api/request.def \
	src/api/request.h \
	src/api/row.c \
	src/api/row.h \
	src/api/shard_map.c \
	src/api/shard_map.h \
	src/api/token.c \
	src/api/token.h \
	src/api/wire.h \
	src/api/wire_answer.c \
	src/api/wire_request.c

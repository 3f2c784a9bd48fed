# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers.
noinst_LIBRARIES += src/audit/libhf_audit.a
src_audit_libhf_audit_a_SOURCES = \
	src/audit/archive.h \
	src/audit/change.c \
	src/audit/change.h \
	src/audit/check.c \
	src/audit/check.h \
	src/audit/follow.c \
	src/audit/follow.h \
	src/audit/sink.c \
	src/audit/sink.h \
	src/audit/sink_sqlite.c \
	src/audit/source.c \
	src/audit/source.h \
	src/audit/spans.c \
	src/audit/spans.h \
	src/audit/trail.c \
	src/audit/trail.h
if HAVE_CURL
src_audit_libhf_audit_a_SOURCES += \
	src/audit/archive.c \
	src/audit/segment.c \
	src/audit/segment.h \
	src/audit/sink_clickhouse.c
else
src_audit_libhf_audit_a_SOURCES += \
	src/audit/archive_none.c \
	src/audit/sink_clickhouse_none.c
endif

# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers.
noinst_LIBRARIES += src/audit/libhf_audit.a
src_audit_libhf_audit_a_SOURCES = \
	src/audit/change.c \
	src/audit/change.h \
	src/audit/check.c \
	src/audit/check.h \
	src/audit/row.c \
	src/audit/row.h \
	src/audit/sink.c \
	src/audit/sink.h \
	src/audit/sink_sqlite.c
if HAVE_CURL
src_audit_libhf_audit_a_SOURCES += src/audit/sink_clickhouse.c
else
src_audit_libhf_audit_a_SOURCES += src/audit/sink_clickhouse_none.c
endif

# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/audit/libhf_audit.a
src_audit_libhf_audit_a_SOURCES =
if HAVE_CURL
src_audit_libhf_audit_a_LIBADD = $(call objects,src/audit/*.c,*_none.c)
else
src_audit_libhf_audit_a_LIBADD = $(call objects,src/audit/*.c,archive.c segment.c sink_clickhouse.c)
endif

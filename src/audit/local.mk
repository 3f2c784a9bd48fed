# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += src/audit/libhf_audit.a
src_audit_libhf_audit_a_SOURCES =
src_audit_libhf_audit_a_LIBADD = $(call objects,src/audit/*.c)

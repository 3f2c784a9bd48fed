# SPDX-License-Identifier: Apache-2.0
bin_PROGRAMS += lockaudit
lockaudit_SOURCES =
lockaudit_LDFLAGS = $(HF_TOOL_LDFLAGS)
lockaudit_LDADD = $(call objects,cmd/lockaudit/*.c) src/audit/libhf_audit.a \
	src/blob/libhf_blob.a $(HF_HTTPS_LIBS) $(ZSTD_LIBS) $(HF_EXTERN_LIBS)

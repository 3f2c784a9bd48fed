# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
bin_PROGRAMS += lockaudit
lockaudit_SOURCES = \
	cmd/lockaudit/archive.c \
	cmd/lockaudit/check.c \
	cmd/lockaudit/export.c \
	cmd/lockaudit/lockaudit.h \
	cmd/lockaudit/main.c \
	cmd/lockaudit/options.def \
	cmd/lockaudit/question.c \
	cmd/lockaudit/question.h \
	cmd/lockaudit/tail.c \
	cmd/lockaudit/tail.def \
	cmd/lockaudit/timeline.c \
	cmd/lockaudit/timeline.def \
	cmd/lockaudit/timeline.h \
	cmd/lockaudit/timeline_svg.c \
	cmd/lockaudit/timeline_text.c \
	cmd/lockaudit/who.c
lockaudit_LDADD = src/audit/libhf_audit.a src/blob/libhf_blob.a \
	$(HF_CLIENT_LIBS) $(ZSTD_LIBS) $(HF_EXTERN_LIBS)

# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
bin_PROGRAMS += lockaudit
lockaudit_SOURCES = \
	cmd/lockaudit/check.c \
	cmd/lockaudit/export.c \
	cmd/lockaudit/lockaudit.h \
	cmd/lockaudit/main.c \
	cmd/lockaudit/options.def
if HAVE_CURL
lockaudit_LDADD = src/audit/libhf_audit.a $(HF_HTTPS_LIBS) $(HF_EXTERN_LIBS)
else
lockaudit_LDADD = src/audit/libhf_audit.a $(HF_LOCAL_LIBS) $(HF_EXTERN_LIBS)
endif

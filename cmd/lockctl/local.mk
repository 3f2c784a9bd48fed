# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
bin_PROGRAMS += lockctl
lockctl_SOURCES = \
	cmd/lockctl/acquire.c \
	cmd/lockctl/acquire.h \
	cmd/lockctl/acquire_keeper.c \
	cmd/lockctl/ask.c \
	cmd/lockctl/class_lint.c \
	cmd/lockctl/class_ls.c \
	cmd/lockctl/class_show.c \
	cmd/lockctl/class_text.c \
	cmd/lockctl/class_text.h \
	cmd/lockctl/cluster_move.c \
	cmd/lockctl/commands.def \
	cmd/lockctl/complete.c \
	cmd/lockctl/config.c \
	cmd/lockctl/epoch.h \
	cmd/lockctl/epoch_advance.c \
	cmd/lockctl/epoch_show.c \
	cmd/lockctl/force.c \
	cmd/lockctl/freeze.c \
	cmd/lockctl/freeze.h \
	cmd/lockctl/held.c \
	cmd/lockctl/history.c \
	cmd/lockctl/hold.c \
	cmd/lockctl/hold.h \
	cmd/lockctl/jobs.c \
	cmd/lockctl/line.h \
	cmd/lockctl/line_plain.c \
	cmd/lockctl/list.c \
	cmd/lockctl/list.h \
	cmd/lockctl/lockctl.h \
	cmd/lockctl/login.c \
	cmd/lockctl/ls.c \
	cmd/lockctl/main.c \
	cmd/lockctl/operand.c \
	cmd/lockctl/operand.h \
	cmd/lockctl/options.def \
	cmd/lockctl/others.c \
	cmd/lockctl/others.h \
	cmd/lockctl/past.c \
	cmd/lockctl/past.h \
	cmd/lockctl/process.c \
	cmd/lockctl/process.h \
	cmd/lockctl/queue.c \
	cmd/lockctl/quota.c \
	cmd/lockctl/refused.c \
	cmd/lockctl/refused.h \
	cmd/lockctl/release.c \
	cmd/lockctl/report.c \
	cmd/lockctl/report.h \
	cmd/lockctl/report_html.c \
	cmd/lockctl/report_json.c \
	cmd/lockctl/report_risk.c \
	cmd/lockctl/report_sum.c \
	cmd/lockctl/report_text.c \
	cmd/lockctl/screen.c \
	cmd/lockctl/screen.h \
	cmd/lockctl/shell.c \
	cmd/lockctl/shell_history.c \
	cmd/lockctl/shell_history.h \
	cmd/lockctl/shell_offer.c \
	cmd/lockctl/shell_offer.h \
	cmd/lockctl/shell_words.c \
	cmd/lockctl/shell_words.h \
	cmd/lockctl/show.c \
	cmd/lockctl/table.c \
	cmd/lockctl/table.h \
	cmd/lockctl/tool.c \
	cmd/lockctl/top.c \
	cmd/lockctl/waiters.c \
	cmd/lockctl/waiters.h \
	cmd/lockctl/trail.c \
	cmd/lockctl/trail.h \
	cmd/lockctl/watch.c \
	cmd/lockctl/why.c \
	cmd/lockctl/why.h
# Snapshots, restores and witnesses.
lockctl_SOURCES += \
	cmd/lockctl/child.c \
	cmd/lockctl/child.h \
	cmd/lockctl/drill.c \
	cmd/lockctl/drill_cluster.c \
	cmd/lockctl/drill_cluster.h \
	cmd/lockctl/place.c \
	cmd/lockctl/place.h \
	cmd/lockctl/restore.c \
	cmd/lockctl/restore.h \
	cmd/lockctl/site.c \
	cmd/lockctl/site.h \
	cmd/lockctl/snapshot.c \
	cmd/lockctl/snapshot.h \
	cmd/lockctl/witness.c \
	cmd/lockctl/witness.h
lockctl_child = cmd/lockctl/child.$(OBJEXT)
$(lockctl_child): private AM_CPPFLAGS += $(HELPER_CPPFLAGS)
# `lockctl shell` uses a line editor library if configure found one.
if HAVE_LINE_EDITOR
lockctl_SOURCES += cmd/lockctl/line_edit.c
else
lockctl_SOURCES += cmd/lockctl/line_none.c
endif
lockctl_LDADD = src/audit/libhf_audit.a \
	$(HF_LOCAL_LIBS) $(HF_EXTERN_LIBS) $(LINE_EDITOR_LIBS)
if HAVE_CURL
helper_PROGRAMS += lockctl-https lockctl-s3
lockctl_s3_SOURCES = cmd/lockctl/s3_main.c
lockctl_s3_LDADD = src/fence/libhf_s3.a $(HF_FENCE_LIBS) $(CURL_LIBS)
lockctl_https_SOURCES = $(lockctl_SOURCES)
lockctl_https_LDADD = src/audit/libhf_audit.a \
	$(HF_HTTPS_LIBS) $(HF_EXTERN_LIBS) $(LINE_EDITOR_LIBS)
endif

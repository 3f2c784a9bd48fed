# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables.
bin_PROGRAMS += lockctl
lockctl_SOURCES = \
	cmd/lockctl/call.c \
	cmd/lockctl/class/apply.c \
	cmd/lockctl/class/lint.c \
	cmd/lockctl/class/ls.c \
	cmd/lockctl/class/show.c \
	cmd/lockctl/class/text.c \
	cmd/lockctl/class/text.h \
	cmd/lockctl/cluster/epoch.h \
	cmd/lockctl/cluster/epoch_advance.c \
	cmd/lockctl/cluster/epoch_show.c \
	cmd/lockctl/cluster/move.c \
	cmd/lockctl/commands.def \
	cmd/lockctl/complete.c \
	cmd/lockctl/config.c \
	cmd/lockctl/doctor.c \
	cmd/lockctl/lockctl.h \
	cmd/lockctl/locks/acquire.c \
	cmd/lockctl/locks/acquire.h \
	cmd/lockctl/locks/acquire_keeper.c \
	cmd/lockctl/locks/force.c \
	cmd/lockctl/locks/freeze.c \
	cmd/lockctl/locks/freeze.h \
	cmd/lockctl/locks/held.c \
	cmd/lockctl/locks/hold.c \
	cmd/lockctl/locks/hold.h \
	cmd/lockctl/locks/list.c \
	cmd/lockctl/locks/list.h \
	cmd/lockctl/locks/ls.c \
	cmd/lockctl/locks/other_users.c \
	cmd/lockctl/locks/other_users.h \
	cmd/lockctl/locks/process.c \
	cmd/lockctl/locks/process.h \
	cmd/lockctl/locks/queue.c \
	cmd/lockctl/locks/quota.c \
	cmd/lockctl/locks/release.c \
	cmd/lockctl/locks/screen.c \
	cmd/lockctl/locks/screen.h \
	cmd/lockctl/locks/show.c \
	cmd/lockctl/locks/top.c \
	cmd/lockctl/locks/waiters.c \
	cmd/lockctl/locks/waiters.h \
	cmd/lockctl/locks/watch.c \
	cmd/lockctl/locks/why.c \
	cmd/lockctl/locks/why.h \
	cmd/lockctl/login.c \
	cmd/lockctl/main.c \
	cmd/lockctl/operand.c \
	cmd/lockctl/operand.h \
	cmd/lockctl/options.def \
	cmd/lockctl/report/history.c \
	cmd/lockctl/report/history_reader.c \
	cmd/lockctl/report/history_reader.h \
	cmd/lockctl/report/html.c \
	cmd/lockctl/report/jobs.c \
	cmd/lockctl/report/json.c \
	cmd/lockctl/report/refused.c \
	cmd/lockctl/report/refused.h \
	cmd/lockctl/report/report.c \
	cmd/lockctl/report/report.h \
	cmd/lockctl/report/risk.c \
	cmd/lockctl/report/sum.c \
	cmd/lockctl/report/text.c \
	cmd/lockctl/shell/completion.c \
	cmd/lockctl/shell/completion.h \
	cmd/lockctl/shell/history.c \
	cmd/lockctl/shell/history.h \
	cmd/lockctl/shell/line.h \
	cmd/lockctl/shell/line_plain.c \
	cmd/lockctl/shell/shell.c \
	cmd/lockctl/shell/words.c \
	cmd/lockctl/shell/words.h \
	cmd/lockctl/options.c
# Snapshots, restores and witnesses.
lockctl_SOURCES += \
	cmd/lockctl/cluster/child.c \
	cmd/lockctl/cluster/child.h \
	cmd/lockctl/cluster/drill.c \
	cmd/lockctl/cluster/drill_cluster.c \
	cmd/lockctl/cluster/drill_cluster.h \
	cmd/lockctl/cluster/blob.c \
	cmd/lockctl/cluster/blob.h \
	cmd/lockctl/cluster/restore.c \
	cmd/lockctl/cluster/restore.h \
	cmd/lockctl/cluster/config.c \
	cmd/lockctl/cluster/config.h \
	cmd/lockctl/cluster/snapshot.c \
	cmd/lockctl/cluster/snapshot.h \
	cmd/lockctl/cluster/witness.c \
	cmd/lockctl/cluster/witness.h
# `lockctl shell` uses a line editor library if configure found one.
if HAVE_LINE_EDITOR
lockctl_SOURCES += cmd/lockctl/shell/line_edit.c
else
lockctl_SOURCES += cmd/lockctl/shell/line_none.c
endif
lockctl_LDADD = src/audit/libhf_audit.a src/blob/libhf_blob.a \
	$(HF_CLIENT_LIBS) $(HF_EXTERN_LIBS) $(LINE_EDITOR_LIBS)

# SPDX-License-Identifier: Apache-2.0
# List new files of this directory below, including headers and tables. lockrun is
# linked statically, which makes it start fast (docs/decisions.md); configure can
# change that.
bin_PROGRAMS += lockrun
lockrun_shared = \
	cmd/lockrun/supervise.c \
	cmd/lockrun/busy.c \
	cmd/lockrun/busy.h \
	cmd/lockrun/dry_run.c \
	cmd/lockrun/dry_run.h \
	cmd/lockrun/environment.c \
	cmd/lockrun/environment.h \
	cmd/lockrun/event.c \
	cmd/lockrun/event.def \
	cmd/lockrun/event.h \
	cmd/lockrun/explain.c \
	cmd/lockrun/explain.h \
	cmd/lockrun/get_key.c \
	cmd/lockrun/hook.c \
	cmd/lockrun/hook.h \
	cmd/lockrun/hooks.c \
	cmd/lockrun/hooks.h \
	cmd/lockrun/job.c \
	cmd/lockrun/job.h \
	cmd/lockrun/job_start.c \
	cmd/lockrun/job_messages.c \
	cmd/lockrun/job_messages.h \
	cmd/lockrun/state_writer.c \
	cmd/lockrun/state_writer.h \
	cmd/lockrun/leftover.h \
	cmd/lockrun/limits.c \
	cmd/lockrun/limits.h \
	cmd/lockrun/main.c \
	cmd/lockrun/oom.c \
	cmd/lockrun/oom.h \
	cmd/lockrun/naming.c \
	cmd/lockrun/naming.h \
	cmd/lockrun/nested.c \
	cmd/lockrun/nested.h \
	cmd/lockrun/not_started.c \
	cmd/lockrun/options.c \
	cmd/lockrun/options.def \
	cmd/lockrun/options.h \
	cmd/lockrun/output.c \
	cmd/lockrun/output.h \
	cmd/lockrun/write_line.c \
	cmd/lockrun/write_line.h \
	cmd/lockrun/restart.c \
	cmd/lockrun/restart.h \
	cmd/lockrun/report.c \
	cmd/lockrun/report.h \
	cmd/lockrun/run.c \
	cmd/lockrun/run.h \
	cmd/lockrun/run_event.c \
	cmd/lockrun/run_event.h \
	cmd/lockrun/say.c \
	cmd/lockrun/say.h \
	cmd/lockrun/slots.c \
	cmd/lockrun/slots.h \
	cmd/lockrun/unlocked.c \
	cmd/lockrun/unlocked.h \
	cmd/lockrun/watch.c \
	cmd/lockrun/watch.h
lockrun_SOURCES = $(lockrun_shared)
if STATIC_LOCKRUN
lockrun_SOURCES += \
	cmd/lockrun/noload.c
endif
lockrun_LDFLAGS = $(HF_LOCKRUN_LDFLAGS)
lockrun_LDADD = src/job/libhf_job.a $(HF_LOCAL_LIBS) $(HF_EXTERN_LIBS)

if HAVE_CURL
helper_PROGRAMS += lockrun-https
lockrun_https_SOURCES = $(lockrun_shared)
lockrun_https_LDADD = src/job/libhf_job.a $(HF_HTTPS_LIBS) $(HF_EXTERN_LIBS)
endif

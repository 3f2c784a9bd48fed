# SPDX-License-Identifier: Apache-2.0
# Add each new file of this directory below, including headers.
noinst_LIBRARIES += src/job/libhf_job.a
src_job_libhf_job_a_SOURCES = \
	src/job/cgroup.c \
	src/job/cgroup.h \
	src/job/descriptors.c \
	src/job/descriptors.h \
	src/job/guardian.c \
	src/job/guardian.h \
	src/job/guardian_page.h \
	src/job/guardian_watch.c \
	src/job/guardian_watch.h \
	src/job/pids.c \
	src/job/pids.h \
	src/job/proc.c \
	src/job/proc.h \
	src/job/program.c \
	src/job/program.h \
	src/job/received_signals.c \
	src/job/received_signals.h \
	src/job/signal_sentinel.c \
	src/job/signal_sentinel.h \
	src/job/signals.c \
	src/job/signals.h \
	src/job/socket_activation.c \
	src/job/socket_activation.h \
	src/job/spawn.c \
	src/job/spawn.h \
	src/job/tree.c \
	src/job/tree.h

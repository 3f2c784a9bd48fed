# SPDX-License-Identifier: Apache-2.0
# The suite "schedule" compares our reading of crontabs with cronsim and with the real crons.
SUITES += schedule
suite_schedule = tests/schedule/compare tests/schedule/crons
needs_schedule = tests/schedule/times tests/schedule/lines
check_PROGRAMS += tests/schedule/times
tests_schedule_times_SOURCES = tests/schedule/times.c
tests_schedule_times_LDADD = src/client/libhf_client.a $(HF_API_LIBS) $(HF_BASE_LIBS)
check_PROGRAMS += tests/schedule/lines
tests_schedule_lines_SOURCES = tests/schedule/lines.c
tests_schedule_lines_LDADD = $(call objects,cmd/lockctl/crontab/account.c cmd/lockctl/crontab/crontab.c \
	cmd/lockctl/crontab/daemon.c cmd/lockctl/crontab/file_rules.c cmd/lockctl/crontab/host.c \
	cmd/lockctl/crontab/variable.c) src/subprocess/libhf_subprocess.a \
	src/cli/libhf_cli.a src/client/libhf_client.a $(HF_API_LIBS) $(HF_BASE_LIBS)
EXTRA_DIST += tests/schedule/compare tests/schedule/crons

# SPDX-License-Identifier: Apache-2.0
# The suite "schedule" compares the times of cron expressions with those of another implementation.
SUITES += schedule
suite_schedule = tests/schedule/compare
needs_schedule = tests/schedule/times
check_PROGRAMS += tests/schedule/times
tests_schedule_times_SOURCES = tests/schedule/times.c
tests_schedule_times_LDADD = src/client/libhf_client.a $(HF_API_LIBS) $(HF_BASE_LIBS)
EXTRA_DIST += tests/schedule/compare

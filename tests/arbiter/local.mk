# SPDX-License-Identifier: Apache-2.0
# The suite "arbiter" tests the daemon as operators and clients see it, with one subject per
# .bats file.
EXTRA_DIST += tests/arbiter
if BUILD_ARBITER
SUITES += arbiter
suite_arbiter = tests/arbiter $(patsubst %,tests/cli/through-arbiter:tests/cli/%.bats,\
	lockrun_environment lockrun_exit lockctl_ls lockctl_queue) \
	tests/arbiter/as-team:tests/arbiter/job_names.bats
SLOW_SUITES += as_team through
suite_as_team = $(patsubst %,tests/arbiter/as-team:tests/arbiter/%.bats,job_schedules outage)
THROUGH_FILES = cli/lockrun_* cli/lockctl_* cli/completion cli/examples \
	cases/cgroups cases/crowd cases/late cases/screen
suite_through = $(patsubst $(top_srcdir)/%,tests/cli/through-arbiter:%,\
	$(wildcard $(THROUGH_FILES:%=$(top_srcdir)/tests/%.bats)))
needs_through = $(needs_cli)
endif

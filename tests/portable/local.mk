# SPDX-License-Identifier: Apache-2.0
# The suite "platforms" runs the portable programs on other systems, and builds the source for
# other systems. The suite "portable" repeats tests of other suites with the portable programs.
EXTRA_DIST += tests/portable
if BUILD_ARBITER
SLOW_SUITES += platforms portable
suite_platforms = tests/portable

PORTABLE_FILES = cli/* cases/* guardian/* fence/file fence/pg_tool fence/s3 oidc/tokens
suite_portable = $(patsubst $(top_srcdir)/%,tests/portable/repeat:%,\
	$(wildcard $(PORTABLE_FILES:%=$(top_srcdir)/tests/%.bats)))
endif

# SPDX-License-Identifier: Apache-2.0
# The arbiter as people operate it and as clients see it, one subject per .bats file.
EXTRA_DIST += tests/arbiter
if HAVE_OPENSSL
SUITES += arbiter
jobs_arbiter = waits
suite_arbiter = tests/arbiter tests/cli/through-arbiter-sample
RELEASE_SUITES += through
suite_through = tests/cli/through-arbiter
needs_through = $(needs_cli)
endif

# SPDX-License-Identifier: Apache-2.0
# The suite "arbiter" tests the daemon as operators and clients see it, with one subject per
# .bats file.
EXTRA_DIST += tests/arbiter
if HAVE_OPENSSL
SUITES += arbiter
jobs_arbiter = waits
suite_arbiter = tests/arbiter tests/cli/through-arbiter-sample
RELEASE_SUITES += through
suite_through = tests/cli/through-arbiter
needs_through = $(needs_cli)
endif

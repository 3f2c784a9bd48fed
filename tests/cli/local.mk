# SPDX-License-Identifier: Apache-2.0
# The tools as users run them, one subject per .bats file. tests/cases has problems
# that users had with similar tools, numbered as in docs/internals/cases.md.
EXTRA_DIST += tests/cli tests/cases
SUITES += cli
jobs_cli = waits
suite_cli = tests/cli tests/cases
needs_cli = tests/guardian/in_vfork

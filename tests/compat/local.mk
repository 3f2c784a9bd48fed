# SPDX-License-Identifier: Apache-2.0
# The suite "compat" tests the promises of docs/stability.md against samples of each release.
EXTRA_DIST += tests/compat
if BUILD_ARBITER
SUITES += compat
suite_compat = tests/compat
endif

# SPDX-License-Identifier: Apache-2.0
# The suite "compat" tests the promises of docs/stability.md against samples of each release.
EXTRA_DIST += tests/compat
if HAVE_ETCD
SUITES += compat
suite_compat = tests/compat
endif

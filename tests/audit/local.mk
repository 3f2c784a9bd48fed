# SPDX-License-Identifier: Apache-2.0
# The suite "audit" tests the record of who held which lock (the audit trail) with real
# stores, and its copies in real ClickHouse servers of two versions.
EXTRA_DIST += tests/audit
if BUILD_ARBITER
SUITES += audit
suite_audit = tests/audit
needs_audit = tests/bench/cycles
endif

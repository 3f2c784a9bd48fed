# SPDX-License-Identifier: Apache-2.0
# Audit trails of real stores, in real ClickHouse servers of two versions.
EXTRA_DIST += tests/audit
if HAVE_ETCD
if HAVE_CURL
SUITES += audit
suite_audit = tests/audit
needs_audit = tests/bench/cycles
endif
endif

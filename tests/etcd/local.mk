# SPDX-License-Identifier: Apache-2.0
# The store on etcd with real clusters, which tests/peers/etcd/build gets. Tests that
# need none are in tests/unit.
EXTRA_DIST += tests/etcd
if HAVE_ETCD
SUITES += etcd
jobs_etcd = waits
suite_etcd = tests/etcd/conform tests/etcd
needs_etcd = tests/store/conform_etcd tests/store/timekeeper
RELEASE_SUITES += etcd_versions
suite_etcd_versions = tests/etcd/release/conform tests/etcd/release
needs_etcd_versions = tests/store/conform_etcd
endif

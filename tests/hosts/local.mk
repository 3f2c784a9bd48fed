# SPDX-License-Identifier: Apache-2.0
SUITES += hosts
suite_hosts = tests/hosts
EXTRA_DIST += tests/hosts

# SPDX-License-Identifier: Apache-2.0
# The suite "hosts" follows the guides on whole machines under systemd-nspawn.
SUITES += hosts
suite_hosts = tests/hosts
EXTRA_DIST += tests/hosts

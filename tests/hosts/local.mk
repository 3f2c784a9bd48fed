# SPDX-License-Identifier: Apache-2.0
# The suite "hosts" follows the guides on whole machines under systemd-nspawn.
SUITES += hosts
suite_hosts = tests/hosts
SLOW_SUITES += hosts_schedules
suite_hosts_schedules = tests/hosts/slow/schedules.bats
EXTRA_DIST += tests/hosts

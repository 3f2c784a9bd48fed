# SPDX-License-Identifier: Apache-2.0
# The suite "hosts" follows the guides on whole machines under systemd-nspawn.
SUITES += hosts
suite_hosts = tests/hosts
SUITES += hosts_schedules
suite_hosts_schedules = tests/hosts/slow/schedules.bats tests/hosts/slow/outage.bats \
	tests/arbiter/slow/outage_crowd.bats
EXTRA_DIST += tests/hosts

# The suite "chat" waits in real time for each kind of problem to reach a webhook.
SUITES += chat
suite_chat = tests/hosts/slow/chat_jobs.bats tests/hosts/slow/chat_servers.bats \
	tests/hosts/slow/chat_month.bats tests/hosts/slow/deploy.bats

# SPDX-License-Identifier: Apache-2.0
# Tells the arbiters which jobs this host's crontabs have; see holdfast-cron(7). Errors go to the
# system log, because an outage would otherwise cause a mail from each host every five minutes.
*/5 * * * * root test ! -x /usr/bin/lockctl || /usr/bin/lockctl cron sync 2>&1 | logger -t holdfast

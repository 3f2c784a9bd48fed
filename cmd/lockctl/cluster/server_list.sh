#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Tells the arbiter of this server that the cluster now consists of SERVERS, whose names are
# separated by commas. An arbiter believes a restored cluster only if it finds that cluster on most
# of the servers that it knows, which a single survivor is not.
# usage: server_list.sh SERVERS
set -eu
printf %s "$1" | setpriv --reuid=holdfast-arbiter --regid=holdfast-arbiter --clear-groups \
    tee /var/lib/holdfast-arbiter/servers >/dev/null
systemctl try-restart holdfast-arbiter

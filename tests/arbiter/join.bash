# SPDX-License-Identifier: Apache-2.0
# Hosts that enroll with a join token. Each has the folder $D/NAME for its /etc/holdfast.
# Load it after arbiter.bash.

# at HOST COMMAND...
at() { env -u HOLDFAST_STORE HOLDFAST_CONFIG="$D/$1/holdfast.yaml" "${@:2}"; }

# joins HOST TOKEN [OPTION...]: a later --name wins.
joins() { at "$1" lockctl host enroll "$2" --name="$1" "${@:3}"; }

# token_at TOKEN ADDRESSES: the same token for other addresses.
token_at() { echo "${1%@*}@$2"; }

# dates HOST: when its certificate begins and ends.
dates() { openssl x509 -in "$D/$1/$1.pem" -noout -dates; }

# SPDX-License-Identifier: Apache-2.0
# Helpers for hosts that enroll with a join token. The folder $D/NAME stands for the
# /etc/holdfast of the host NAME. Load this file after arbiter.bash.

# at HOST COMMAND...: run COMMAND with the settings of HOST.
at() { env -u HOLDFAST_STORE HOLDFAST_CONFIG="$D/$1/holdfast.yaml" "${@:2}"; }

# joins HOST TOKEN [OPTION...]: enroll HOST with TOKEN. A --name among the options overrides
# the name HOST.
joins() { at "$1" lockctl host enroll "$2" --name="$1" "${@:3}"; }

# token_at TOKEN ADDRESSES: print TOKEN with its arbiter addresses replaced by ADDRESSES.
token_at() { echo "${1%@*}@$2"; }

# dates HOST: print the start and the end of the validity of the certificate of HOST.
dates() { openssl x509 -in "$D/$1/$1.pem" -noout -dates; }

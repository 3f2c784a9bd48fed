#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# Creates a report and uploads it to S3. Run it under lockrun:
#   lockrun --key=site/report/publish -- s3-publish.sh s3://BUCKET/KEY.json.gz
set -eu
url=$1

directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT

# Write a file first, so that a report that fails half way is not uploaded. In a
# pipeline the shell would not notice the failure.
printf '{"host":"%s","made":"%s"}\n' "$(uname -n)" "$(date -u +%FT%TZ)" \
    >"$directory/report.json"
gzip -n "$directory/report.json"

# Do not start the upload if the lock may be lost within 5 seconds. This check alone is
# not enough, because the script can be suspended right after it.
lockfence held --margin 5s

# If a newer run has uploaded its report meanwhile, S3 refuses this one and lockfence
# exits with 80. --stamp makes the bytes of each upload different, even if the report has
# not changed. That is needed because S3 tells versions apart by a hash of their content.
lockfence s3 put "$url" "$directory/report.json.gz" --stamp=gzip \
    --content-type application/json --header Content-Encoding=gzip

# SPDX-License-Identifier: Apache-2.0
# The scripts debian/build-* source this file, so that their results do not depend on the
# caller's umask, locale or clock. The date in debian/changelog stands in for the present time.
umask 022
SOURCE_DATE_EPOCH=$(dpkg-parsechangelog -l "${BASH_SOURCE[0]%/*}/changelog" -S Timestamp)
export SOURCE_DATE_EPOCH LC_ALL=C.UTF-8 TZ=UTC

# reproducible_tar ARGUMENT...: write a tar archive to standard output, with a fixed order of
# files and with fixed times, owners and modes.
reproducible_tar() {
    tar --create --file=- --format=ustar --sort=name --mtime="@$SOURCE_DATE_EPOCH" \
        --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX,a-s "$@"
}

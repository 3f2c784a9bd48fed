# SPDX-License-Identifier: Apache-2.0
# Helpers for tests of periods.

# stay_in_period SECONDS NEEDED: wait, if necessary, until the current period of that length
# in UTC lasts for another NEEDED seconds.
stay_in_period() {
    while ((EPOCHSECONDS % $1 >= $1 - $2)); do sleep 0.5; done
}

with_clock=$HF_SRC/tests/lib/with-clock

# at_noon: export a time zone in which it is now between 12:00 and 13:00. A test that uses
# --once-per=day then stays within one period, whenever it runs.
at_noon() { export TZ=NOON$(($(date -u +%-H) - 12)); }

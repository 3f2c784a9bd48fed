# SPDX-License-Identifier: Apache-2.0
# Helpers for tests of periods.

# stay_in_period SECONDS NEEDED: wait, if necessary, until the current period of that length
# in UTC lasts for another NEEDED seconds.
stay_in_period() {
    while ((EPOCHSECONDS % $1 >= $1 - $2)); do sleep 0.5; done
}

with_clock=$HF_SRC/tests/lib/with-clock

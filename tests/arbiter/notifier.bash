# SPDX-License-Identifier: Apache-2.0
# Helpers for tests of lockctl notify that run in $D, and collect the messages in $D/posted.
load "$HF_SRC/tests/lib/period"

# The daily summary at 09:00 would disturb the tests, so in the notifier's zone it is noon.
notifier_zone=$(at_noon; echo "$TZ")

# Starts a notifier whose clock runs five times as fast as the real one, and sets $notifier.
notifier_start() {
    LD_PRELOAD=$("$HF_SRC/tests/lib/with-clock" +0 printenv LD_PRELOAD) FAKETIME='+0 x5' \
        TZ=$notifier_zone STATE_DIRECTORY=$D lockctl notify 2>>notify.log 3>&- &
    notifier=$!
    pids=("$notifier" "${pids[@]}")
}
told() { within 60 grep -E -- "$1" posted; }

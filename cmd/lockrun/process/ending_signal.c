/* SPDX-License-Identifier: Apache-2.0 */
/* Signals before and after the job; see ending_signal.h. */
#include "cmd/lockrun/process/ending_signal.h"

#include "process/tree.h"

int take_ending_signal(struct signals *signals)
{
    struct arrived arrived;

    while (signals->fd >= 0 && signals_next(signals, &arrived)) {
        if (arrived.number == SIGCHLD)
            tree_reap_children();
        if (signal_ends(arrived.number))
            return arrived.number;
        if (signal_stops(arrived.number))
            signals_stop_self();
    }
    return 0;
}

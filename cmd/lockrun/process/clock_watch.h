/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Notices when the wall clock is set. A hypervisor's pause can stop all clocks
 * of a guest, and often the only sign of it is that the time is then corrected.
 */
#ifndef LOCKRUN_CLOCK_WATCH_H
#define LOCKRUN_CLOCK_WATCH_H

/* Returns a descriptor that becomes readable when the wall clock is set, or -1
 * if the kernel gives none. The caller closes it. */
int clock_watch_open(void);
/* Makes the descriptor unreadable until the clock is set again. */
void clock_watch_reset(int fd);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl ls --live` shows the held keys on a full screen and keeps them up to
 * date. With --batch it instead prints the list as plain text at intervals, for
 * programs and logs.
 */
#ifndef LOCKCTL_LOCKS_LIVE_H
#define LOCKCTL_LOCKS_LIVE_H

#include "cmd/lockctl/lockctl.h"

/*
 * Shows the keys that start with `prefix` in the open store, until the user
 * quits or the list has been printed as many times as --count says. Prints any
 * error, and returns the exit status.
 */
int live_show(struct lockctl *ctl, const char *prefix);

#endif

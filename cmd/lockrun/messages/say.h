/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints messages for people on standard error, one line per call. lockrun must
 * renew its lease on time, so this module never blocks on a slow reader and
 * never dies of SIGPIPE. A line that cannot be written immediately is dropped,
 * so these messages are not a reliable log.
 */
#ifndef LOCKRUN_SAY_H
#define LOCKRUN_SAY_H

#include <stdbool.h>

struct events;

struct say {
    bool verbose;
    struct events *events; /* the output of --json (event.h), or NULL */
};

/* Prints "lockrun: TEXT" and a newline; control characters are escaped. */
void say(const struct say *say, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Like say, but prints only with --verbose. Use this for the steps of a run. */
void say_step(const struct say *say, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif

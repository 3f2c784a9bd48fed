/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes a service manager's sockets and watchdog on to the command; see
 * socket_activation.h.
 */
#include "process/socket_activation.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static const char *const names[ACTIVATION_MAX] = {"LISTEN_PID=",
                                                  "WATCHDOG_PID="};

static void remove_variable(char **environment, const char *name)
{
    char **to = environment;

    for (char **from = environment; *from; from++) {
        if (strncmp(*from, name, strlen(name)) != 0)
            *to++ = *from;
    }
    *to = NULL;
}

void activation_find(struct activation *activation, char **environment,
                     pid_t lockrun)
{
    bool has_sockets = false;

    activation->count = 0;
    for (int i = 0; i < ACTIVATION_MAX; i++) {
        char *text = activation->list[activation->count].text;
        char **entry = environment;

        snprintf(text, ACTIVATION_BYTES, "%s%d", names[i], (int)lockrun);
        while (*entry && strcmp(*entry, text) != 0)
            entry++;
        if (!*entry)
            continue;
        *entry = text;
        activation->list[activation->count].number = text + strlen(names[i]);
        activation->count++;
        has_sockets = has_sockets || i == 0;
    }
    if (has_sockets)
        remove_variable(environment, "LISTEN_PIDFDID=");
}

void activation_set_pid(struct activation *activation, pid_t pid)
{
    char digits[16];
    int size = 0;

    for (; pid > 0; pid /= 10)
        digits[size++] = (char)('0' + pid % 10);
    for (int i = 0; i < activation->count; i++) {
        char *to = activation->list[i].number;

        for (int position = size; position > 0; position--)
            *to++ = digits[position - 1];
        *to = '\0';
    }
}

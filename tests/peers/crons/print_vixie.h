/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Becomes a part of cron.c of Debian's cron and of cronie. It prints each line
 * that the daemon has loaded, as tests/schedule/crons reads it, and exits.
 */
static void print_bits(bitstr_t *bits, int first, int last)
{
    for (int value = first; value <= last; value++) {
        if (bit_test(bits, value - first))
            printf("%d ", value);
    }
    putchar('\1');
}

static void print_variable(char *name, char **variables)
{
    const char *value = env_get(name, variables);

    printf("%s\1", value ? value : "");
}

static void print_loaded(cron_db *database)
{
    for (user *file = database->head; file; file = file->next) {
        for (entry *line = file->crontab; line; line = line->next) {
            print_bits(line->minute, 0, 59);
            print_bits(line->hour, 0, 23);
            print_bits(line->dom, 1, 31);
            print_bits(line->month, 1, 12);
            print_bits(line->dow, 0, 6);
            printf("%s\1", line->flags & (DOM_STAR | DOW_STAR) ? "and" : "or");
            print_variable("SHELL", line->envp);
            print_variable("LOCKRUN_OPTIONS", line->envp);
            printf("%s\n", line->cmd);
        }
    }
    exit(0);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Like print_vixie.h, for crond.c of BusyBox. */
static void print_bits(const char *bits, int count, int first)
{
    for (int i = 0; i < count; i++) {
        if (bits[i])
            printf("%d ", first + i);
    }
    putchar('\1');
}

static void print_loaded(void)
{
    for (CronFile *file = G.cron_files; file; file = file->cf_next) {
        for (CronLine *line = file->cf_lines; line; line = line->cl_next) {
            print_bits(line->cl_Mins, 60, 0);
            print_bits(line->cl_Hrs, 24, 0);
            print_bits(line->cl_Days, 32, 0);
            print_bits(line->cl_Mons, 12, 1);
            print_bits(line->cl_Dow, 7, 0);
            printf("or\1%s\1\1%s\n",
                   line->cl_shell ? line->cl_shell : "/bin/sh", line->cl_cmd);
        }
    }
    exit(0);
}

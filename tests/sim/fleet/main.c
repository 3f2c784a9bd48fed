/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The program that runs whole fleets in simulated time; see
 * docs/internals/simulator.md. It has two modes:
 *
 * `simulate --seeds A-B [--first] [--jobs N]` searches for failing seeds.
 *
 * `simulate --seed N [--parts HEX] [--verbose]` prints the log of one seed.
 *
 * Each simulation is a child process, so a crash is reported like a failed
 * check.
 *
 * Each seed generates a scenario, called its plan (plan.h). The "parts" of a
 * plan are its jobs and its faults. --parts is a bit mask that selects which of
 * them are used.
 *
 * In both modes, further arguments narrow the plans down. NAME=VALUE pins a
 * choice of choice.def, and KIND=COUNT pins the faults of a kind in fault.def.
 */
#include <dirent.h>
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/sim/fleet/choice.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/verdict.h"

enum { JOBS_MAX = 64, FAILURES_SHRUNK = 3, RUN_LIMIT_S = 120 };

/* A place for one child process. With --jobs N, N slots are in use. */
struct slot {
    pid_t pid; /* 0 while the slot is free. */
    uint64_t seed;
    struct verdict *verdict;
};

struct totals {
    uint64_t seeds;
    uint64_t failures;
    uint64_t jobs;
    int64_t simulated_s;
};

static const char *program;
static char **pins; /* The arguments after the options. Ends with NULL. */
static char folder[PATH_MAX / 2];

static _Noreturn void die(const char *what)
{
    fprintf(stderr, "simulate: %s: %s\n", what, strerror(errno));
    exit(2);
}

/* ---- one run ------------------------------------------------------------- */

/*
 * Create the directory for the trails. Prefer a file system in memory, because
 * the trails are synced after each change.
 */
static void make_folder(void)
{
    const char *parent = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : P_tmpdir;

    snprintf(folder, sizeof(folder), "%s/holdfast-sim.XXXXXX", parent);
    if (!mkdtemp(folder))
        die(folder);
}

static void folder_of(pid_t pid, char to[PATH_MAX])
{
    snprintf(to, PATH_MAX, "%s/%ld", folder, (long)pid);
}

static void remove_folder_of(pid_t pid)
{
    char path[PATH_MAX];
    const struct dirent *entry;
    DIR *dir;

    folder_of(pid, path);
    dir = opendir(path);
    if (!dir)
        return;
    while ((entry = readdir(dir)))
        (void)unlinkat(dirfd(dir), entry->d_name, 0);
    (void)closedir(dir);
    (void)rmdir(path);
}

static void start_run(struct slot *slot, uint64_t seed, uint64_t parts,
                      enum detail detail)
{
    char path[PATH_MAX];

    if (!slot->verdict)
        slot->verdict =
            mmap(NULL, sizeof(*slot->verdict), PROT_READ | PROT_WRITE,
                 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (slot->verdict == MAP_FAILED)
        die("mmap");
    *slot->verdict = (struct verdict){.check = ""};
    slot->seed = seed;
    (void)fflush(stdout);
    slot->pid = fork();
    if (slot->pid < 0)
        die("fork");
    if (slot->pid)
        return;
    verdict = slot->verdict;
    folder_of(getpid(), path);
    if (mkdir(path, 0700) != 0)
        die(path);
    if (detail)
        (void)setvbuf(stdout, NULL, _IOLBF, 0);
    /*
     * Limit processor time, not real time, so that a busy machine does not make
     * a seed fail.
     */
    (void)setrlimit(RLIMIT_CPU, &(struct rlimit){RUN_LIMIT_S, RUN_LIMIT_S});
    world_begin(seed, detail);
    fleet_run(parts, path);
    exit(0);
}

static void finish_run(struct slot *slot, int status)
{
    struct verdict *outcome = slot->verdict;

    remove_folder_of(slot->pid);
    slot->pid = 0;
    if (status == 0 || outcome->check[0])
        return;
    snprintf(outcome->check, sizeof(outcome->check), "crash");
    if (WIFSIGNALED(status))
        snprintf(outcome->text, sizeof(outcome->text), "%s",
                 strsignal(WTERMSIG(status)));
    else
        snprintf(outcome->text, sizeof(outcome->text), "exit status %d",
                 WEXITSTATUS(status));
}

static const struct verdict *run_alone(uint64_t seed, uint64_t parts,
                                       enum detail detail)
{
    static struct slot slot;
    int status;

    start_run(&slot, seed, parts, detail);
    if (waitpid(slot.pid, &status, 0) < 0)
        die("waitpid");
    finish_run(&slot, status);
    return slot.verdict;
}

/* ---- searching ----------------------------------------------------------- */

/*
 * Shrink a failing plan. Try to omit each part in turn, and leave the part out
 * if the same check still fails without it. Repeat until no part can be
 * omitted. Returns the set of the parts that remain.
 */
static uint64_t shrink(uint64_t seed, const char *check)
{
    struct plan plan;
    uint64_t parts, before;

    world_begin(seed, DETAIL_NONE);
    plan_draw(&plan, ALL_PARTS);
    parts = plan_parts(&plan);
    do {
        before = parts;
        for (int part = PARTS_MAX - 1; part >= 0; part--) {
            uint64_t fewer = parts & ~(UINT64_C(1) << part);

            if (fewer != parts &&
                strcmp(run_alone(seed, fewer, DETAIL_NONE)->check, check) == 0)
                parts = fewer;
        }
    } while (parts != before);
    return parts;
}

static void report_failure(const struct slot *slot, bool shrinks)
{
    uint64_t parts;
    struct plan plan;

    printf("seed %" PRIu64 " fails the check %s: %s\n", slot->seed,
           slot->verdict->check, slot->verdict->text);
    (void)fflush(stdout);
    if (!shrinks)
        return;
    parts = shrink(slot->seed, slot->verdict->check);
    plan_draw(&plan, parts);
    plan_print(&plan);
    printf("For the story: %s --seed %" PRIu64 " --parts %" PRIx64, program,
           slot->seed, parts);
    for (char **pin = pins; *pin; pin++)
        printf(" %s", *pin);
    puts("\n");
}

/* Wait for any child. Returns its slot, or NULL if there is no child. */
static struct slot *reap(struct slot *slots)
{
    int status;
    pid_t pid = wait(&status);

    if (pid < 0)
        return NULL;
    while (slots->pid != pid)
        slots++;
    finish_run(slots, status);
    return slots;
}

struct search {
    uint64_t first;
    uint64_t last;
    uint64_t jobs;
    bool stops_at_failure;
    uint64_t shrunk_max;
    /* Only seeds whose plans contain all of these kinds of fault are run. */
    bool needs[FAULT_KINDS];
};

static bool is_wanted(const struct search *search, uint64_t seed)
{
    struct plan plan;

    world_begin(seed, DETAIL_NONE);
    plan_draw(&plan, ALL_PARTS);
    for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++) {
        if (search->needs[kind] && !plan_has(&plan, kind))
            return false;
    }
    return true;
}

static void start_next(const struct search *search, struct slot *slot,
                       uint64_t *next)
{
    while (*next <= search->last && !is_wanted(search, *next))
        ++*next;
    if (*next <= search->last)
        start_run(slot, (*next)++, ALL_PARTS, DETAIL_NONE);
}

static struct totals run_search(const struct search *search)
{
    static struct slot slots[JOBS_MAX];
    struct totals totals = {0};
    uint64_t next = search->first;
    struct slot *slot;

    for (size_t i = 0; i < search->jobs; i++)
        start_next(search, &slots[i], &next);
    while ((slot = reap(slots))) {
        totals.seeds++;
        totals.jobs += slot->verdict->jobs;
        totals.simulated_s += slot->verdict->simulated / SECOND;
        if (slot->verdict->check[0])
            report_failure(slot, totals.failures++ < search->shrunk_max);
        if (!totals.failures || !search->stops_at_failure)
            start_next(search, slot, &next);
    }
    return totals;
}

static int search_and_report(const struct search *search)
{
    time_t began = time(NULL);
    struct totals totals = run_search(search);

    printf("%" PRIu64 " seeds, %" PRIu64
           " failed: %.1f simulated hours with %" PRIu64 " jobs, in %.0f s\n",
           totals.seeds, totals.failures, (double)totals.simulated_s / 3600,
           totals.jobs, difftime(time(NULL), began));
    return totals.failures != 0;
}

static int print_story(uint64_t seed, uint64_t parts, enum detail detail)
{
    const struct verdict *outcome = run_alone(seed, parts, detail);

    if (strcmp(outcome->check, "crash") == 0)
        printf("FAILED: crash: %s\n", outcome->text);
    return outcome->check[0] != '\0';
}

/* ---- the command line ---------------------------------------------------- */

static _Noreturn void usage(void)
{
    fprintf(stderr,
            "usage: %s --seeds A-B [--first] [--jobs N] [--shrink N] [--with "
            "FAULT]... [PIN]...\n"
            "       %s --seed N [--parts HEX] [--verbose] [PIN]...\n",
            program, program);
    exit(2);
}

/* Parse a number that must be followed by the character `end`. */
static uint64_t number(const char *text, int base, char end)
{
    char *rest;
    uint64_t value = strtoull(text, &rest, base);

    if (rest == text || *rest != end)
        usage();
    return value;
}

static void apply_pin(const char *pin)
{
    const char *equals = strchr(pin, '=');
    enum fault_kind kind;
    char name[32];

    if (!equals)
        usage();
    snprintf(name, sizeof(name), "%.*s", (int)(equals - pin), pin);
    kind = plan_kind_named(name);
    if (kind == FAULT_KINDS
            ? choice_pin(pin)
            : plan_pin_faults(kind, number(equals + 1, 10, '\0')))
        return;
    fprintf(stderr,
            "simulate: no plan has %s; see choice.def and fault.def in "
            "tests/sim/fleet\n",
            pin);
    exit(2);
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
        {"seeds", required_argument, NULL, 'S'},
        {"first", no_argument, NULL, 'f'},
        {"jobs", required_argument, NULL, 'j'},
        {"shrink", required_argument, NULL, 'k'},
        {"seed", required_argument, NULL, 's'},
        {"parts", required_argument, NULL, 'p'},
        {"verbose", no_argument, NULL, 'v'},
        {"with", required_argument, NULL, 'w'},
        {NULL, 0, NULL, 0},
    };
    struct search search = {.jobs = 1, .shrunk_max = FAILURES_SHRUNK};
    uint64_t seed = 0, parts = ALL_PARTS;
    enum detail detail = DETAIL_STORY;
    int option, status;

    program = argv[0];
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        switch (option) {
        case 'S':
            search.first = number(optarg, 10, '-');
            search.last = number(strchr(optarg, '-') + 1, 10, '\0');
            break;
        case 'f':
            search.stops_at_failure = true;
            break;
        case 'j':
            search.jobs = number(optarg, 10, '\0');
            break;
        case 'k':
            search.shrunk_max = number(optarg, 10, '\0');
            break;
        case 'w':
            if (plan_kind_named(optarg) == FAULT_KINDS)
                usage();
            search.needs[plan_kind_named(optarg)] = true;
            break;
        case 's':
            seed = number(optarg, 10, '\0');
            break;
        case 'p':
            parts = number(optarg, 16, '\0');
            break;
        case 'v':
            detail = DETAIL_VERBOSE;
            break;
        default:
            usage();
        }
    }
    if (!seed == !search.last || search.first > search.last || !search.jobs ||
        search.jobs > JOBS_MAX)
        usage();
    pins = argv + optind;
    for (char **pin = pins; *pin; pin++)
        apply_pin(*pin);
    make_folder();
    status =
        seed ? print_story(seed, parts, detail) : search_and_report(&search);
    (void)rmdir(folder);
    return status;
}

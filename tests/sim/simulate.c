/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The simulator: runs the real service, session and deadline code over a
 * simulated store, once for each seed. The oracle (oracle.h) checks that no run
 * violates the guarantees of locks.
 *
 *   simulate --seeds A-B [--jobs N]   print only the seeds that fail
 *   simulate --seed N                 one run, with its whole history
 *   --faults LIST   allow only these: all, none, or words of fault.def
 *   --kind KIND     embedded, shared or server; by default random
 *   --verbose       with --seed: also print the store requests and answers
 *   --first         stop at the first seed that fails
 *   --counts        print how often things happened
 *
 * Exit status: 0 if all runs passed, 1 if an invariant was violated, 64 for
 * usage errors.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/sim/run.h"

/*
 * A run takes milliseconds, so a run that uses HANG_S seconds of processor time
 * counts as hung.
 */
enum { JOBS_MAX = 64, PRINTED_MAX = 5, HANG_S = 60 };

struct arguments {
    struct sim_choices choices;
    uint64_t first;
    uint64_t last;
    int jobs;
    bool stop_at_first;
    bool counts;
    bool verbose;
};

struct result {
    uint64_t runs;
    uint64_t broken;
    uint64_t first_broken;
    struct sim_counts counts;
};

static int usage(const char *what)
{
    fprintf(stderr,
            "simulate: %s\n"
            "usage: simulate --seed N | --seeds A-B [--jobs N] [--faults LIST] "
            "[--kind KIND] [--verbose] [--first] [--counts]\n",
            what);
    return 64;
}

static bool parse_number(const char *text, uint64_t *number, const char **end)
{
    char *behind;

    if (*text < '0' || *text > '9')
        return false;
    errno = 0;
    *number = strtoull(text, &behind, 10);
    *end = behind;
    return errno == 0;
}

static bool parse_seeds(const char *text, struct arguments *arguments)
{
    const char *end;

    if (!parse_number(text, &arguments->first, &end))
        return false;
    arguments->last = arguments->first;
    if (*end == '\0')
        return true;
    return *end == '-' && parse_number(end + 1, &arguments->last, &end) &&
           *end == '\0' && arguments->first <= arguments->last;
}

static bool parse_kind(const char *text, int *kind)
{
    for (*kind = 0; sim_kind_names[*kind]; ++*kind) {
        if (strcmp(sim_kind_names[*kind], text) == 0)
            return true;
    }
    return false;
}

/*
 * Parse the command line. Returns NULL, or a message that says what is wrong.
 */
static const char *parse(int argc, char **argv, struct arguments *arguments)
{
    for (int i = 1; i < argc; i++) {
        const char *value = i + 1 < argc ? argv[i + 1] : "";
        const char *end;
        uint64_t number;

        if (strcmp(argv[i], "--first") == 0) {
            arguments->stop_at_first = true;
            continue;
        }
        if (strcmp(argv[i], "--verbose") == 0) {
            arguments->verbose = true;
            continue;
        }
        if (strcmp(argv[i], "--counts") == 0) {
            arguments->counts = true;
            continue;
        }
        i++;
        if (strcmp(argv[i - 1], "--seed") == 0 ||
            strcmp(argv[i - 1], "--seeds") == 0) {
            if (!parse_seeds(value, arguments))
                return "seeds must be N or A-B";
        } else if (strcmp(argv[i - 1], "--jobs") == 0) {
            if (!parse_number(value, &number, &end) || *end || number < 1 ||
                number > JOBS_MAX)
                return "jobs must be 1 to 64";
            arguments->jobs = (int)number;
        } else if (strcmp(argv[i - 1], "--faults") == 0) {
            if (!sim_faults_parse(value, &arguments->choices.faults))
                return "unknown fault; see fault.def";
        } else if (strcmp(argv[i - 1], "--kind") == 0) {
            if (!parse_kind(value, &arguments->choices.kind))
                return "kind must be embedded, shared or server";
        } else {
            return "unknown option";
        }
    }
    return arguments->last ? NULL : "give --seed or --seeds";
}

static void add_counts(struct sim_counts *to, const struct sim_counts *from)
{
    const uint64_t *add = (const uint64_t *)from;
    uint64_t *sum = (uint64_t *)to;

    for (size_t i = 0; i < sizeof(*to) / sizeof(*sum); i++)
        sum[i] += add[i];
}

static void print_counts(const struct sim_counts *counts)
{
    const struct {
        const char *name;
        uint64_t count;
    } rows[] = {
        {"steps", counts->steps},
        {"commits", counts->commits},
        {"processes", counts->processes},
        {"grants", counts->grants},
        {"  after a wait", counts->grants_after_wait},
        {"  handed on", counts->hand_offs},
        {"busy", counts->busy},
        {"failed", counts->failed},
        {"renewals", counts->renewals},
        {"doubts", counts->doubts},
        {"kills", counts->kills},
        {"places lost", counts->places_lost},
        {"lapses of holds", counts->lapses},
        {"crashes", counts->crashes},
        {"pauses", counts->pauses},
        {"cancelled waits", counts->cancels},
        {"restores", counts->restores},
        {"epoch advances", counts->advances},
        {"audited changes", counts->audits},
        {"  reported as missed", counts->audits_missed},
        {"writes", counts->writes},
        {"  refused", counts->writes_refused},
    };

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        printf("%-20s %12" PRIu64 "\n", rows[i].name, rows[i].count);
}

static int run_one(const struct arguments *arguments)
{
    struct sim_choices choices = arguments->choices;
    static struct sim_run run;

    choices.seed = arguments->first;
    run.history = stdout;
    run.verbose = arguments->verbose;
    sim_run_plan(&choices, &run);
    printf("seed %" PRIu64 " (%s): %s\n", choices.seed,
           sim_kind_names[run.plan.kind],
           run.broken ? run.what : "no invariant was violated");
    if (arguments->counts)
        print_counts(&run.counts);
    return run.broken ? 1 : 0;
}

/* For the signal handler that prints the seed when a run crashes or hangs. */
static volatile sig_atomic_t has_died;
static uint64_t present_seed;

/*
 * Limit processor time rather than real time, because this suite runs with low
 * priority and may have to wait long for a processor.
 */
static void limit_cpu_time(time_t seconds)
{
    const struct itimerval limit = {.it_value.tv_sec = seconds};

    (void)setitimer(ITIMER_PROF, &limit, NULL);
}

static void print_seed(int number)
{
    char text[64];
    int size = snprintf(text, sizeof(text), "seed %" PRIu64 " %s\n",
                        present_seed, number == SIGPROF ? "hangs" : "died");

    signal(number, SIG_DFL);
    if (!has_died && size > 0 && write(1, text, (size_t)size) == size)
        has_died = 1;
    raise(number);
}

/* Run every `stride`th seed, starting with `first`. */
static void run_share(const struct arguments *arguments, uint64_t first,
                      uint64_t stride, struct result *result)
{
    static struct sim_run run;

    for (uint64_t seed = first; seed <= arguments->last; seed += stride) {
        struct sim_choices choices = arguments->choices;

        choices.seed = seed;
        present_seed = seed;
        limit_cpu_time(HANG_S);
        result->runs++;
        if (!sim_run_plan(&choices, &run)) {
            if (!result->broken++)
                result->first_broken = seed;
            if (result->broken <= PRINTED_MAX) {
                printf("seed %" PRIu64 " (%s): %s\n", seed,
                       sim_kind_names[run.plan.kind], run.what);
                fflush(stdout);
            }
        }
        add_counts(&result->counts, &run.counts);
        if (result->broken && arguments->stop_at_first)
            break;
        if (seed > UINT64_MAX - stride)
            break;
    }
}

static void start_share(const struct arguments *arguments, int job, int *from,
                        pid_t *pid)
{
    int ends[2];
    struct result result = {0};

    if (pipe(ends)) {
        perror("simulate: pipe");
        exit(1);
    }
    *pid = fork();
    if (*pid < 0) {
        perror("simulate: fork");
        exit(1);
    }
    if (*pid > 0) {
        close(ends[1]);
        *from = ends[0];
        return;
    }
    close(ends[0]);
    signal(SIGABRT, print_seed);
    signal(SIGSEGV, print_seed);
    signal(SIGPROF, print_seed);
    run_share(arguments, arguments->first + (uint64_t)job,
              (uint64_t)arguments->jobs, &result);
    _exit(write(ends[1], &result, sizeof(result)) == sizeof(result) ? 0 : 1);
}

static int run_many(const struct arguments *arguments)
{
    struct result sum = {0};
    int from[JOBS_MAX];
    pid_t pids[JOBS_MAX];
    bool whole = true;

    fflush(stdout);
    for (int i = 0; i < arguments->jobs; i++)
        start_share(arguments, i, &from[i], &pids[i]);
    for (int i = 0; i < arguments->jobs; i++) {
        struct result part;
        int status;

        if (read(from[i], &part, sizeof(part)) == sizeof(part)) {
            sum.runs += part.runs;
            sum.broken += part.broken;
            if (part.broken &&
                (!sum.first_broken || part.first_broken < sum.first_broken))
                sum.first_broken = part.first_broken;
            add_counts(&sum.counts, &part.counts);
        } else {
            whole = false;
        }
        close(from[i]);
        whole &= waitpid(pids[i], &status, 0) == pids[i] && status == 0;
    }
    if (arguments->counts)
        print_counts(&sum.counts);
    printf("%" PRIu64 " runs, %" PRIu64 " broken", sum.runs, sum.broken);
    if (sum.broken)
        printf(", first seed %" PRIu64 " (simulate --seed %" PRIu64
               " prints its history)",
               sum.first_broken, sum.first_broken);
    printf("%s\n", whole ? "" : "; some processes crashed");
    return sum.broken || !whole ? 1 : 0;
}

int main(int argc, char **argv)
{
    struct arguments arguments = {
        .choices = {.kind = -1, .faults = SIM_FAULTS_ALL},
        .jobs = (int)sysconf(_SC_NPROCESSORS_ONLN)};
    const char *wrong = parse(argc, argv, &arguments);

    if (wrong)
        return usage(wrong);
    if (arguments.jobs < 1 || arguments.jobs > JOBS_MAX)
        arguments.jobs = 1;
    if (arguments.first == arguments.last)
        return run_one(&arguments);
    return run_many(&arguments);
}

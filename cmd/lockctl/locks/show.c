/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `lockctl show KEY` shows who holds a key, who waits for it, and why it is
 * stuck.
 *
 * The *records* of a key are the store's entries for it, such as its holds and
 * waiters. With lockrun --slots, several jobs can run under one key at once.
 * Each of them then holds a *slot*, which is the separate key KEY/slot-N.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "api/token.h"
#include "base/escape.h"
#include "base/host_name.h"
#include "cli/phrase.h"
#include "cli/table.h"
#include "cli/terminal.h"
#include "cli/user.h"
#include "client/session/deadline.h"
#include "cmd/lockctl/context/call.h"
#include "cmd/lockctl/context/lockctl.h"
#include "cmd/lockctl/context/operand.h"
#include "cmd/lockctl/context/output.h"
#include "cmd/lockctl/context/process.h"
#include "cmd/lockctl/locks/freeze.h"
#include "cmd/lockctl/locks/queue.h"
#include "cmd/lockctl/locks/why.h"
#include "cmd/lockctl/print/hold.h"
#include "cmd/lockctl/read/history.h"
#include "cmd/lockctl/read/job_name.h"
#include "cmd/lockctl/read/jobs.h"
#include "cmd/lockctl/read/list.h"
#include "cmd/lockctl/read/other_users.h"
#include "cmd/lockctl/read/refused.h"

/* Everything that is shown about the key. */
struct shown {
    struct lockctl *ctl;
    struct hf_request show;
    struct hf_request epoch;
    /*
     * `list`, `below` and `history` are read only if the key has no records.
     * `list` has all keys, so that we can suggest similar keys.
     */
    struct list list;
    struct list below;      /* the keys below this one, among them its slots */
    struct history history; /* the past holds of this key */
    /*
     * The keys that begin with the requested key, in the stores of all users.
     * This list is filled only if root runs lockctl on its default store.
     */
    struct list all;
    struct history refused;
    struct hf_job_info job; /* all zeros unless the key is a job that runs */
    struct hf_wall wall;
    struct hf_buf why;
    struct process_tree tree; /* the exclusive holder's processes */
};

/*
 * Estimates the time until the holder's lockrun kills the job if the lease is
 * not renewed. The real deadline is slightly earlier, because lockrun counts
 * the lease from the moment at which it sent the request for the grant or
 * renewal.
 */
static int64_t deadline_ms(const struct hf_hold_info *info)
{
    struct hf_deadline deadline = {.ttl = hf_duration_ms(info->lease_ttl_ms)};
    int64_t gone_ms = info->lease_ttl_ms - info->lease_remaining_ms;

    return hf_deadline_kill_at(&deadline).ns / 1000000 - gone_ms;
}

static void add_deadline(struct hf_buf *to, const struct hf_hold_info *info)
{
    int64_t left_ms = deadline_ms(info);
    const char *bound = info->is_upper_bound ? "at most " : "";

    if (!hold_is_valid(hold_state_of(info)))
        return;
    if (left_ms < 0)
        (void)hf_buf_printf(to, "%-9s passed %s%s ago\n", "deadline", bound,
                            age_print(-left_ms).text);
    else
        (void)hf_buf_printf(to, "%-9s in %s%s, unless the lease is renewed\n",
                            "deadline", bound, age_print(left_ms).text);
}

static void deadline_json(struct hf_json *json, const struct hf_hold_info *info)
{
    if (hold_is_valid(hold_state_of(info)))
        hf_json_i64(json, "deadline_in_ms", deadline_ms(info));
    else
        hf_json_null(json, "deadline_in_ms");
}

/* Returns the processes of a holder. Those of the exclusive holder have been
 * read already; those of a shared holder are read into `own`. */
static const struct process_tree *tree_of(const struct shown *shown,
                                          const struct hf_hold_info *info,
                                          struct process_tree *own)
{
    if (info->kind == HF_HOLD)
        return &shown->tree;
    process_tree_read(info, own);
    return own;
}

static void add_processes(struct hf_buf *to, const struct process_tree *tree)
{
    if (tree->is_hidden)
        line_add(to, "processes",
                 "cannot be seen from here: /proc hides those of other users");
    if (tree->count == 0)
        return;
    (void)hf_buf_printf(to, "%-9s ", "processes");
    for (size_t i = 0; i < tree->count; i++) {
        const struct process *process = &tree->list[i];

        (void)hf_buf_printf(to, "%s%" PRIu32 " ", i ? ", " : "", process->pid);
        (void)hf_escape_add(to, process->name, strlen(process->name));
        if (process->state == 'T' || process->state == 't')
            (void)hf_buf_add_str(to, " (stopped)");
        else if (process->state == 'D')
            (void)hf_buf_add_str(to, " (uninterruptible)");
        else if (process->state == 'Z')
            (void)hf_buf_add_str(to, " (zombie)");
    }
    (void)hf_buf_add_str(to, tree->more ? ", ...\n" : "\n");
}

/* The same uid may be another person on another host. `is_foreign` does not
 * cover that for the clients on the Unix sockets of two arbiters. */
static const char *relation_to_caller(const struct hf_hold_info *info)
{
    if (info->who.uid != geteuid() || info->is_foreign)
        return "not you";
    if (!hf_host_name_is_ours(info->who.host))
        return "on another host";
    return "which is you";
}

static struct phrase describe_user(const struct shown *shown,
                                   const struct hf_holder *who)
{
    const char *name = jobs_listed_user(&shown->job, who);

    if (hf_holder_is_workload(who))
        return phrase_of("%" PRIu32, who->uid);
    if (name)
        return phrase_of("%s (%" PRIu32 ")", name, who->uid);
    return phrase_of("%s", user_print(who->uid, who->host).text);
}

/* What somebody on call needs to know about a job that runs. */
static void add_running_job(const struct shown *shown,
                            const struct hf_hold_info *info)
{
    struct hf_buf *to = &shown->ctl->out;
    const struct hf_job_info *job = &shown->job;
    const char *host = hf_holder_host(&info->who);

    if (info->kind != HF_HOLD || !job->running_since_ms)
        return;
    line_add(to, "running", "on %s for %s; %s%s%s", host,
             age_print(info->age_ms).text,
             job->state == HF_JOB_SLOW ? "that is slow, and " : "",
             job->usual_ms ? "it usually takes " : "it has had no success yet",
             job->usual_ms ? history_duration(job->usual_ms).text : "");
    if (!hf_holder_is_workload(&info->who))
        line_add(to, "to stop", "on %s: kill %" PRIu32, host, info->who.pid);
    if (hf_supports(shown->ctl->transport, HF_FEATURE_MANY_HOSTS))
        line_add(to, "to force",
                 "two operators: lockctl force-release %s --token %" PRIu64
                 " --reason TEXT",
                 info->key, info->token);
}

static void add_holder(const struct shown *shown,
                       const struct hf_hold_info *info)
{
    struct hf_buf *to = &shown->ctl->out;
    const struct hf_holder *who = &info->who;
    struct process_tree own;

    (void)hf_buf_add(to, "\n", 1);
    line_add(to, "holder", "%s, pid %" PRIu32 ", user %s, %s",
             hf_holder_where(who), who->pid, describe_user(shown, who).text,
             relation_to_caller(info));
    if (hf_holder_where(who) != who->host)
        line_add(to, "host", "%s", who->host);
    line_add(to, "program", "%s", who->program);
    if (who->note[0])
        line_add(to, "note", "%s", who->note);
    line_add(to, "class", "%s, %s", who->class_name, hf_mode_names[who->mode]);
    line_add(to, "since", "%s, %s ago",
             time_print(info->who.since_wall_ms).text,
             age_print(info->age_ms).text);
    line_add(to, "lease", "%s (%s)", lease_print(info).text,
             hold_state_name(hold_state_of(info)));
    add_deadline(to, info);
    line_add(to, "token",
             "%" PRIu64 " (epoch %" PRIu32 ", revision %" PRIu64 ")",
             info->token, hf_token_epoch(info->token),
             hf_token_revision(info->token));
    line_add(to, "session", "%s", who->session);
    add_processes(to, tree_of(shown, info, &own));
}

static void add_queue(const struct shown *shown)
{
    struct hf_buf *to = &shown->ctl->out;
    struct table table;
    uint64_t position = 0;

    if (shown->show.out.records.waiting == 0)
        return;
    table_init(&table, waiters_columns);
    for (size_t i = 0; i < shown->show.out.records.info_count; i++) {
        if (shown->show.out.records.infos[i].kind == HF_WAITER)
            waiters_add(&table, &shown->show.out.records.infos[i], ++position,
                        "");
    }
    (void)hf_buf_printf(to, "\nqueue     %" PRIu64 "\n",
                        shown->show.out.records.waiting);
    table_finish(&table, terminal_width(), to);
    if (position < shown->show.out.records.waiting)
        (void)hf_buf_printf(to, "... and %" PRIu64 " more\n",
                            shown->show.out.records.waiting - position);
}

/*
 * Whether `path` is the holder's program, or the script that this program runs.
 * For a script, who.program has both paths, as in "/usr/bin/python3
 * /srv/job.py".
 */
static bool runs_program(const struct hf_hold_info *info, const char *path)
{
    const char *program = info->who.program;
    size_t size = strcspn(program, " ");

    return path[0] == '/' &&
           ((strlen(path) == size && memcmp(program, path, size) == 0) ||
            (program[size] && strcmp(program + size + 1, path) == 0));
}

/*
 * Whether `key` ends with the same path segment as `asked`. If the last segment
 * of `key` is the hash of a command's arguments, that segment is ignored.
 */
static bool has_name(const char *key, const char *asked)
{
    const char *name = strrchr(asked, '/');
    size_t size = hf_key_command_size(key);
    size_t name_size = strlen(name);

    return size >= name_size &&
           memcmp(key + size - name_size, name, name_size) == 0;
}

/*
 * Whether the key in entry `i` of shown->list is one that the user may have
 * meant. There are three cases. The key may end with the same name as the
 * requested key. It may begin with the requested key and a slash, as the key of
 * a command with arguments begins with the key of the bare command. Or its
 * holder may run the program whose path the user gave.
 */
static bool is_alike(const struct shown *shown, size_t i)
{
    const struct list_line *lines = shown->list.lines;
    const char *asked = shown->show.key;
    const char *key = lines[i].info->key;
    size_t size = strlen(asked);

    /* The list has one entry per hold, so a key with several shared holds is
     * repeated; count it only once. */
    if (i > 0 && strcmp(key, lines[i - 1].info->key) == 0)
        return false;
    return has_name(key, asked) ||
           (strncmp(key, asked, size) == 0 && key[size] == '/') ||
           runs_program(lines[i].info, shown->ctl->opts.operands[0]);
}

/* Returns the record in entry `i` of shown->below if that record holds one of
 * the slots of the requested key. Otherwise returns NULL. */
static const struct hf_hold_info *slot_of(const struct shown *shown, size_t i)
{
    const struct hf_hold_info *info = shown->below.lines[i].info;

    return info->kind != HF_WAITER && hf_key_slot_of(info->key, shown->show.key)
               ? info
               : NULL;
}

static void add_slots(const struct shown *shown)
{
    for (size_t i = 0; i < shown->below.count; i++) {
        const struct hf_hold_info *info = slot_of(shown, i);

        if (!info)
            continue;
        line_add(
            &shown->ctl->out, phrase_of("slot %u", hf_key_slot(info->key)).text,
            "%s, pid %" PRIu32 ", %s, for %s (%s)", hf_holder_where(&info->who),
            info->who.pid, info->who.program, age_print(info->age_ms).text,
            hold_state_name(hold_state_of(info)));
    }
}

/* Adds the member "slots", but only if a slot is in use. */
static void slots_json(const struct shown *shown, struct hf_json *json)
{
    size_t count = 0;

    for (size_t i = 0; i < shown->below.count; i++) {
        const struct hf_hold_info *info = slot_of(shown, i);

        if (!info)
            continue;
        if (count++ == 0)
            hf_json_array(json, "slots");
        hf_json_object(json, NULL);
        hf_json_u64(json, "slot", hf_key_slot(info->key));
        hold_json(json, info, 0);
        hf_json_object_end(json);
    }
    if (count)
        hf_json_array_end(json);
}

/*
 * For a key that has slots, writes the sentence that says why the key is or is
 * not stuck. If no slot is taken, writes nothing and returns false.
 */
static bool explain_slots(struct shown *shown)
{
    size_t taken = 0;

    for (size_t i = 0; i < shown->below.count; i++) {
        const struct list_line *line = &shown->below.lines[i];
        enum hold_state state = hold_state_of(line->info);

        taken += slot_of(shown, i) && hold_is_valid(state);
    }
    if (taken)
        (void)hf_buf_printf(&shown->why, "it has slots: %zu taken", taken);
    return taken && !shown->why.failed;
}

static void add_alike(const struct shown *shown)
{
    for (size_t i = 0; i < shown->list.count; i++) {
        if (is_alike(shown, i))
            line_add(&shown->ctl->out, "see also", "%s",
                     shown->list.lines[i].info->key);
    }
}

static void alike_json(const struct shown *shown, struct hf_json *json)
{
    hf_json_array(json, "see_also");
    for (size_t i = 0; i < shown->list.count; i++) {
        if (is_alike(shown, i))
            hf_json_text(json, NULL, shown->list.lines[i].info->key);
    }
    hf_json_array_end(json);
}

/* Returns the last finished hold of the key, or NULL. The history is read only
 * for a key that has no records now. */
static const struct history_run *last_of(const struct shown *shown)
{
    size_t i = shown->history.runs.count;

    while (i-- > 0) {
        if (history_is_hold(&shown->history.runs.list[i].run) &&
            shown->history.runs.list[i].run.ended_by)
            return &shown->history.runs.list[i];
    }
    return NULL;
}

static void add_last(const struct shown *shown)
{
    const struct history_run *last = last_of(shown);
    char took[128] = "";

    if (!last)
        return;
    if (last->run.result.ending)
        snprintf(took, sizeof(took), ", ran %s, waited %s",
                 history_run_time(last).text, history_waited(last).text);
    line_add(&shown->ctl->out, last->run.token ? "last held" : "last try",
             "%s; %s%s", history_describe(&last->run.who).text,
             history_outcome(last).text, took);
}

static void add_refused(const struct shown *shown)
{
    const struct hf_hold_info *info =
        refused_find(&shown->refused, shown->show.key, 0);

    if (info->refused)
        (void)hf_buf_printf(
            &shown->ctl->out, "%-9s %" PRIu32 " in the past day, last at %s\n",
            "refused", info->refused, time_print(info->who.since_wall_ms).text);
}

/* Returns the record in entry `i` of shown->all if it is another user's hold of
 * the requested key, or of the key of the same command with arguments.
 * Otherwise returns NULL. */
static const struct hf_hold_info *other_of(const struct shown *shown, size_t i)
{
    const struct hf_hold_info *info = shown->all.lines[i].info;
    size_t size = strlen(shown->show.key);

    return info->who.uid != 0 && hf_is_hold(info) &&
                   (!info->key[size] || hf_key_command_size(info->key) == size)
               ? info
               : NULL;
}

static void add_others(const struct shown *shown)
{
    for (size_t i = 0; i < shown->all.count; i++) {
        const struct hf_hold_info *info = other_of(shown, i);

        if (!info)
            continue;
        (void)hf_buf_add(&shown->ctl->out, "\n", 1);
        line_add(&shown->ctl->out, "user",
                 "%s holds a separate lock of this name (%s)",
                 hf_user_name(info->who.uid).text,
                 hold_state_name(hold_state_of(info)));
        line_add(&shown->ctl->out, "program", "%s, pid %" PRIu32 ", for %s",
                 info->who.program, info->who.pid,
                 age_print(info->age_ms).text);
        line_add(&shown->ctl->out, "details",
                 "sudo -u '#%" PRIu32 "' lockctl show %s", info->who.uid,
                 info->key);
    }
}

static void others_json(const struct shown *shown, struct hf_json *json)
{
    hf_json_array(json, "other_users");
    for (size_t i = 0; i < shown->all.count; i++) {
        const struct hf_hold_info *info = other_of(shown, i);

        if (!info)
            continue;
        hf_json_object(json, NULL);
        hold_json(json, info, 0);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

static void print_text(const struct shown *shown)
{
    struct hf_buf *to = &shown->ctl->out;

    line_add(to, "key", "%s", shown->show.key);
    line_add(to, "why", "%s", shown->why.data);
    for (size_t i = 0; i < shown->show.out.records.info_count; i++)
        add_running_job(shown, &shown->show.out.records.infos[i]);
    if (!shown->job.schedule[0] || shown->job.listing_hosts < 2)
        add_refused(shown);
    for (size_t i = 0; i < shown->show.out.records.info_count; i++) {
        const struct hf_hold_info *info = &shown->show.out.records.infos[i];

        if (hf_is_hold(info))
            add_holder(shown, info);
    }
    add_queue(shown);
    add_slots(shown);
    add_last(shown);
    add_alike(shown);
    add_others(shown);
}

static void processes_json(struct hf_json *json,
                           const struct process_tree *tree)
{
    hf_json_array(json, "processes");
    for (size_t i = 0; i < tree->count; i++) {
        char state[2] = {tree->list[i].state, '\0'};

        hf_json_object(json, NULL);
        hf_json_u64(json, "pid", tree->list[i].pid);
        hf_json_text(json, "state", state);
        hf_json_text(json, "name", tree->list[i].name);
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

static bool is_of_kind(enum hf_hold_kind kind, const struct hf_hold_info *info)
{
    return kind == info->kind || (kind == HF_HOLD && info->kind == HF_SHARE);
}

static void infos_json(const struct shown *shown, struct hf_json *json,
                       enum hf_hold_kind kind, const char *name)
{
    struct process_tree own;
    uint64_t position = 0;

    hf_json_array(json, name);
    for (size_t i = 0; i < shown->show.out.records.info_count; i++) {
        const struct hf_hold_info *info = &shown->show.out.records.infos[i];

        if (!is_of_kind(kind, info))
            continue;
        hf_json_object(json, NULL);
        hold_json(json, info, ++position);
        if (kind == HF_HOLD) {
            deadline_json(json, info);
            processes_json(json, tree_of(shown, info, &own));
        }
        hf_json_object_end(json);
    }
    hf_json_array_end(json);
}

static void print_json(const struct shown *shown)
{
    struct hf_json json;

    lockctl_begin_json(shown->ctl, &json);
    hf_json_bool(&json, "sealed", shown->epoch.out.epoch.sealed);
    hf_json_text(&json, "key", shown->show.key);
    hf_json_text(&json, "why", shown->why.data);
    refused_json(&json, refused_find(&shown->refused, shown->show.key, 0));
    if (shown->job.usual_ms)
        hf_json_i64(&json, "usual_ms", shown->job.usual_ms);
    infos_json(shown, &json, HF_HOLD, "holders");
    infos_json(shown, &json, HF_WAITER, "waiters");
    hf_json_u64(&json, "waiting", shown->show.out.records.waiting);
    hf_json_bool(&json, "more", shown->show.out.records.more);
    if (last_of(shown))
        history_json(&json, "last", last_of(shown));
    else
        hf_json_null(&json, "last");
    slots_json(shown, &json);
    alike_json(shown, &json);
    if (others_are_included(shown->ctl))
        others_json(shown, &json);
    hf_json_end_line(&json);
}

/* For a key that has no records, reads what else may help the user: similar
 * keys, the key's slots, and who held it last. */
static enum hf_err read_related(struct shown *shown, struct hf_error *error)
{
    enum hf_err err = list_read(shown->ctl, "", &shown->list, error);

    if (!err)
        err = list_read(shown->ctl, shown->show.key, &shown->below, error);
    if (err)
        return err;
    shown->history.key = shown->show.key;
    shown->history.is_exact_key = true;
    shown->history.wants_sums = true;
    if (!history_read_all(shown->ctl, &shown->history, error))
        return HF_ERR_OK;
    if (!hf_supports(shown->ctl->transport, HF_FEATURE_TRAIL))
        return error->code;
    /* The arbiter's trail may be unavailable. That must not keep us from
     * showing the present state. */
    lockctl_note("the last run is not known: %s", error->text);
    return HF_ERR_OK;
}

/* Reads the holder's processes, and writes the sentence that says why the key
 * is or is not stuck into shown->why. */
static void explain_key(struct shown *shown)
{
    const struct hf_request *show = &shown->show;
    struct why why = {
        .infos = show->out.records.infos,
        .info_count = show->out.records.info_count,
        .waiting = show->out.records.waiting,
        .wall = shown->wall,
        .is_sealed = shown->epoch.out.epoch.sealed,
        .has_arbiter =
            hf_supports(shown->ctl->transport, HF_FEATURE_MANY_HOSTS),
    };

    for (size_t i = 0; i < show->out.records.info_count; i++) {
        const struct hf_hold_info *info = &show->out.records.infos[i];

        if (info->kind != HF_HOLD)
            continue;
        process_tree_read(info, &shown->tree);
        if (shown->tree.has_lost_holder)
            why.gone_pid = info->who.pid;
    }
    if (!why.gone_pid && shown->tree.count &&
        (shown->tree.list[0].state == 'T' || shown->tree.list[0].state == 't'))
        why.stopped_pid = shown->tree.list[0].pid;
    for (size_t i = 0; i < shown->list.count; i++) {
        const struct hf_hold_info *info = shown->list.lines[i].info;

        if (!is_alike(shown, i) || !hf_is_hold(info) ||
            !hold_is_valid(hold_state_of(info)))
            continue;
        why.alike_count++;
        why.alike_key = info->key;
    }
    hf_buf_init(&shown->why, 4096);
    for (size_t i = 0; i < shown->all.count && !shown->why.size; i++) {
        if (other_of(shown, i))
            (void)hf_buf_add_str(&shown->why,
                                 "held by another user; root's own lock is ");
    }
    if (freeze_explain(shown->ctl, show->key, &shown->why))
        (void)hf_buf_add_str(&shown->why, "without the freeze: ");
    if ((why.is_sealed || !explain_slots(shown)) &&
        why_print(&why, &shown->why))
        shown->ctl->out.failed = HF_ERR_NOMEM;
}

/*
 * Asks whether the etcd cluster that serves the key is sealed, as it is after a
 * loss of data. That state is part of the answer to EPOCH_SHOW.
 */
static enum hf_err fetch_epoch(struct shown *shown, struct hf_error *error)
{
    memcpy(shown->epoch.key, shown->show.key, sizeof(shown->epoch.key));
    shown->epoch.exact_key = true;
    return lockctl_call(shown->ctl, &shown->epoch, error);
}

int lockctl_show(struct lockctl *ctl)
{
    struct shown shown = {.ctl = ctl,
                          .show = {.kind = HF_REQUEST_SHOW},
                          .epoch = {.kind = HF_REQUEST_EPOCH_SHOW}};
    const char *what = ctl->opts.operands[0];
    struct hf_error error;

    ctl->accepts_partial = true;
    if (job_operand_key(ctl, what, shown.show.key, &error) ||
        lockctl_open(ctl, true, &error) ||
        list_find_command_line(ctl, what, shown.show.key, &error) ||
        fetch_epoch(&shown, &error) || lockctl_call(ctl, &shown.show, &error) ||
        (others_are_included(ctl) &&
         list_read_all(ctl, shown.show.key, &shown.all, &error)) ||
        (shown.show.out.records.info_count == 0 &&
         read_related(&shown, &error)))
        return lockctl_fail(&error);
    shown.refused.key = shown.show.key;
    refused_read(ctl, &shown.refused);
    if (shown.show.out.records.info_count)
        (void)jobs_read_one(ctl, shown.show.key, &shown.job);
    shown.wall = ctl->sys.wall(&ctl->sys);
    explain_key(&shown);
    if (shown.show.out.records.info_count)
        ctl->missing[0] = '\0';
    if (!ctl->out.failed) {
        if (ctl->options.is_json)
            print_json(&shown);
        else
            print_text(&shown);
    }
    hf_buf_clear(&shown.why);
    hf_request_clear(&shown.show);
    hf_request_clear(&shown.epoch);
    list_clear(&shown.list);
    list_clear(&shown.all);
    list_clear(&shown.below);
    history_clear(&shown.history);
    history_clear(&shown.refused);
    return 0;
}

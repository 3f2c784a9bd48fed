/* SPDX-License-Identifier: Apache-2.0 */
/* Parses one crontab; see crontab.h. */
#include "cmd/lockctl/crontab/crontab.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/fnv.h"
#include "base/words.h"
#include "cli/shell_line.h"
#include "cmd/lockctl/crontab/variable.h"

#define BLANKS " \t"
enum { TIME_FIELDS = 5 };

/* Ends the field at *rest with a NUL, returns it, and moves *rest to the next.
 */
static char *take_field(char **rest)
{
    char *field = *rest;
    char *end = field + strcspn(field, BLANKS);

    *rest = end + strspn(end, BLANKS);
    *end = '\0';
    return field;
}

static void apply_variable(struct crontab_settings *settings, const char *name,
                           const char *value)
{
    const struct {
        const char *name;
        const char **member;
    } members[] = {
        {"SHELL", &settings->shell},
        {"LOCKRUN_SHELL", &settings->real_shell},
        {"LOCKRUN_OPTIONS", &settings->options},
        {"HOME", &settings->home},
        {"HOLDFAST_STORE", &settings->store},
        {"HOLDFAST_CONFIG", &settings->config},
        {"HOLDFAST_CLASSES", &settings->classes},
        {"CRON_TZ", &settings->cron_tz},
        {"RANDOM_DELAY", &settings->random_delay},
    };

    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        if (strcmp(name, members[i].name) == 0)
            *members[i].member = value;
    }
    if (strcmp(name, "LOCKRUN_OPTIONS") == 0)
        settings->has_had_namespace |= strstr(value, "--namespace") != NULL;
    else if (hf_word_index("HOME LOCKRUN_SHELL MAILFROM MAILTO PATH SHELL", " ",
                           name) < 0)
        settings->variables_digest =
            hf_fnv_text(hf_fnv_text(settings->variables_digest, name), value);
    if (strcmp(name, "SHELL") != 0)
        return;
    settings->has_lockrun_as_shell = strcmp(basename(value), "lockrun") == 0;
    if (!settings->has_lockrun_as_shell)
        settings->replaced_shell = value;
}

static bool is_for_lockrun(const struct crontab_line *line)
{
    return hf_begins_with(line->variable, "LOCKRUN_") ||
           (strcmp(line->variable, "SHELL") == 0 &&
            strstr(line->value, "lockrun"));
}

/* If a flaw spoils the whole file, the variable counts as it was meant. So the
 * jobs of that file are still expected. */
static void take_variable(struct crontab *crontab, struct crontab_line *line)
{
    line->end = (size_t)(line->value - crontab->text) + strlen(line->value);
    if (!line->flaw || crontab->daemon.kind->is_all_or_nothing) {
        apply_variable(&line->settings, line->variable, line->value);
        return;
    }
    line->settings.has_lost_lockrun |= is_for_lockrun(line);
    if (!crontab->why_dropped[0] &&
        (is_for_lockrun(line) || hf_begins_with(line->variable, "HOLDFAST_")))
        snprintf(crontab->why_dropped, sizeof(crontab->why_dropped),
                 "line %u %s", line->number, line->flaw);
}

/* Takes the time fields, and joins them in place with single blanks. */
static const char *take_schedule(char **rest)
{
    char *schedule = take_field(rest);

    for (int i = 1; *schedule != '@' && i < TIME_FIELDS && **rest; i++) {
        char *end = schedule + strlen(schedule);
        const char *field = take_field(rest);

        *end = ' ';
        memmove(end + 1, field, strlen(field) + 1);
    }
    return schedule;
}

/* Cuts off what cron sends to the command's standard input, and replaces each
 * \% by %. */
static void split_command(char *text, struct crontab_line *line)
{
    char *to = text;

    line->command = text;
    while (*text && *text != '%') {
        if (text[0] == '\\' &&
            (text[1] == '%' ||
             (text[1] == '\\' &&
              line->crontab->daemon.kind->halves_backslashes)))
            text++;
        else if (text[0] == '\\' && text[1])
            *to++ = *text++;
        *to++ = *text++;
    }
    line->end = (size_t)(text - line->crontab->text);
    line->input = *text ? text + 1 : "";
    *to = '\0';
}

/* BusyBox takes the command after a word such as @daily as it is. */
static void cut_at_comment(char *text, struct crontab_line *line)
{
    char *end = text + strcspn(text, "#");

    line->command = text;
    line->input = "";
    if (end == text)
        line->flaw = "has no command";
    if (*line->schedule == '@')
        return;
    line->is_cut = *end && end != shell_line_comment(text);
    while (end > text && strchr(BLANKS, end[-1]))
        end--;
    *end = '\0';
}

/* Returns the command after cronie's -n. */
static char *take_flag(char *text, struct crontab_line *line)
{
    line->has_flag =
        hf_begins_with(text, "-n ") || hf_begins_with(text, "-n\t");
    if (line->has_flag)
        (void)take_field(&text);
    if (*text == '-')
        line->flaw = "has an option that cron does not know";
    else if (!*text)
        line->flaw = "has no command";
    return text;
}

static void read_job(char *text, struct crontab_line *line)
{
    const struct hf_cron_kind *kind = line->crontab->daemon.kind;
    const char *owner = line->crontab->user;
    const char *end = text + strlen(text);
    const char *counted; /* where the command begins for cron's limit */

    /* This keeps the line out of the log, which only root may ask for. */
    if (kind->has_flags && (!*owner || strcmp(owner, "root") == 0))
        text += *text == '-';
    line->schedule = take_schedule(&text);
    if (*text == '*' && !kind->has_config_syntax)
        line->flaw = "has more than five time fields";
    line->user = *owner ? owner : take_field(&text);
    counted = *owner ? text : line->user + strlen(line->user) + 1;
    if (counted > end)
        line->flaw = "has no command";
    else if (kind->command_bytes_max && end - counted > kind->command_bytes_max)
        line->flaw = "has too long a command";
    if (kind->has_flags)
        text = take_flag(text, line);
    if (kind->has_config_syntax)
        cut_at_comment(text, line);
    else
        split_command(text, line);
    if (!crontab_times_of(line).is_valid)
        line->flaw = strstr(line->schedule, "\u00a0")
                         ? "has a no-break space in its schedule"
                         : "has no valid schedule";
}

/* Ends the line at *rest with a NUL, and returns it. Moves *rest to the next,
 * or to NULL, and adds the lines that it has passed to *number. */
static char *take_line(const struct hf_cron_kind *kind, char **rest,
                       unsigned *number)
{
    char *text = strsep(rest, "\n");
    char *end = text + strlen(text);

    ++*number;
    while (kind->has_config_syntax && end > text && end[-1] == '\\') {
        const char *more = *rest ? strsep(rest, "\n") : "";
        size_t size = strlen(more);

        memmove(--end, more, size + 1);
        end += size;
        ++*number;
    }
    return text;
}

static void read_line(struct crontab *crontab, char *text, bool has_newline,
                      struct crontab_line *line)
{
    const struct hf_cron_kind *kind = crontab->daemon.kind;
    struct variable variable = variable_read(kind, text);

    line->variable = variable.name;
    line->value = variable.value;
    line->flaw = variable.flaw;
    if (line->variable)
        take_variable(crontab, line);
    else
        read_job(text, line);
    if (!has_newline && !kind->has_config_syntax)
        line->flaw = "does not end with a newline";
    else if (kind->user_lines_max && crontab->count >= kind->user_lines_max &&
             strcmp(crontab->user, "root") != 0)
        line->flaw = "is beyond the lines that this cron reads";
    if (line->flaw && kind->is_all_or_nothing)
        crontab_ignore_for(crontab, line, line->flaw);
}

bool crontab_parse(struct crontab *crontab)
{
    struct crontab_settings settings = {
        .shell = "/bin/sh",
        .replaced_shell = "/bin/sh",
        .real_shell = "",
        .options = "",
        .home = "",
        .store = "",
        .config = "",
        .classes = "",
        .cron_tz = "",
        .random_delay = "",
    };
    const struct hf_cron_kind *kind = crontab->daemon.kind;
    char *rest = crontab->text;
    unsigned passed = 0;

    crontab->has_byte_order_mark =
        hf_begins_with(rest, CRONTAB_BYTE_ORDER_MARK);
    while (rest) {
        struct crontab_line line = {.crontab = crontab,
                                    .number = passed + 1,
                                    .start = (size_t)(rest - crontab->text),
                                    .settings = settings};
        char *text = take_line(kind, &rest, &passed);

        if (rest && kind->file_lines_max && passed > kind->file_lines_max)
            crontab_ignore_for(crontab, &line, "is one too many");
        text += strspn(text, BLANKS);
        if (!*text || *text == '#')
            continue;
        crontab->has_carriage_returns |= text[strlen(text) - 1] == '\r';
        read_line(crontab, text, rest != NULL, &line);
        settings = line.settings;
        if (settings.has_lockrun_as_shell && !crontab->lockrun_number)
            crontab->lockrun_number = line.number;
        if (!HF_ARRAY_RESERVE(crontab->lines, crontab->count,
                              crontab->capacity))
            return false;
        crontab->lines[crontab->count++] = line;
    }
    return true;
}

void crontab_clear(struct crontab *crontab)
{
    free(crontab->text);
    free(crontab->lines);
}

struct phrase crontab_where(const struct crontab_line *line)
{
    return phrase_of("%s:%u", line->crontab->name, line->number);
}

void crontab_ignore_for(struct crontab *crontab,
                        const struct crontab_line *line, const char *flaw)
{
    if (!crontab->why_ignored[0])
        snprintf(crontab->why_ignored, sizeof(crontab->why_ignored),
                 "line %u %s", line->number, flaw);
}

struct crontab_times crontab_times_of(const struct crontab_line *line)
{
    struct hf_buf text = HF_BUF_INIT(HF_SCHEDULE_SIZE - 1);
    struct crontab_times times = {.schedule = ""};

    times.is_valid =
        crontab_is_at_reboot(line) ||
        hf_expression_translate(&line->crontab->daemon.kind->times,
                                line->schedule, &text, &times.spread_minutes);
    if (!text.failed && text.size)
        snprintf(times.schedule, sizeof(times.schedule), "%s", text.data);
    hf_buf_clear(&text);
    return times;
}

bool crontab_is_sound(const struct crontab_line *line)
{
    if (line->crontab->daemon.kind->is_all_or_nothing)
        return !line->flaw || crontab_times_of(line).is_valid;
    return !line->flaw && !line->is_cut;
}

const char *crontab_zone_of(const struct crontab_line *line)
{
    return line->crontab->daemon.kind->obeys_cron_tz ? line->settings.cron_tz
                                                     : "";
}

bool crontab_is_at_reboot(const struct crontab_line *line)
{
    return line->command && strcmp(line->schedule, "@reboot") == 0;
}

bool crontab_mentions_lockrun(const struct crontab_line *line)
{
    return line->command &&
           (line->settings.has_lockrun_as_shell ||
            line->settings.has_lost_lockrun ||
            (line->settings.options[0] && !crontab_is_at_reboot(line)) ||
            strstr(line->command, "lockrun") ||
            strcmp(basename(line->user), "lockrun") == 0);
}

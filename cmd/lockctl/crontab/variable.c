/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the variables of a crontab; see variable.h. */
#include "cmd/lockctl/crontab/variable.h"

#include <string.h>

#include "base/words.h"

#define SPACES " \t\r\v\f"

static bool is_quote(char c)
{
    return c == '"' || c == '\'';
}

static size_t trim_end(char *text)
{
    size_t size = strlen(text);

    while (size && strchr(SPACES, text[size - 1]))
        text[--size] = '\0';
    return size;
}

/* Removes the blanks at the end, and then a pair of quotes. */
static char *trim_again(char *value)
{
    size_t size = trim_end(value);

    if (size < 2 || !is_quote(*value) || value[size - 1] != *value)
        return value;
    value[size - 1] = '\0';
    return value + 1;
}

static void read_value(const struct hf_cron_kind *kind, struct variable *to)
{
    char *value = to->value + strspn(to->value, SPACES);

    if (!trim_end(value) && kind->needs_value)
        to->flaw = "has an empty value without quotes";
    if (is_quote(*value)) {
        char *end = strchr(value + 1, *value);

        if (!end || end[1])
            to->flaw = "does not end where its quotes do";
        if (end) {
            *end = '\0';
            value++;
        }
    }
    to->value = kind->trims_twice ? trim_again(value) : value;
}

struct variable variable_read(const struct hf_cron_kind *kind, char *text)
{
    bool is_quoted = is_quote(*text);
    char *name = text + is_quoted;
    char *end = is_quoted ? name + strcspn(name, (char[]){*text, '=', '\0'})
                          : name + strcspn(name, SPACES "=");
    char *sign = end + (is_quoted && *end == *text);
    struct variable variable = {.name = NULL};

    sign += strspn(sign, SPACES);
    if (*sign != '=' || (is_quoted && *end != *text))
        return variable;
    *end = '\0';
    variable = (struct variable){.name = name, .value = sign + 1};
    if (kind->has_config_syntax)
        variable.value[strcspn(variable.value, " \t#")] = '\0';
    else
        read_value(kind, &variable);
    if (kind->variables && !hf_is_among(name, kind->variables))
        variable.flaw = "sets a variable that this cron does not pass on";
    else if (kind->has_config_syntax && sign != end)
        variable.flaw = "has a blank or quote before its =";
    return variable;
}

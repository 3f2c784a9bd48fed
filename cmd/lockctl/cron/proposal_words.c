/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the words that may be in a name; see proposal_words.h. */
#include "cmd/lockctl/cron/proposal_words.h"

#include <ctype.h>
#include <string.h>

#include "base/words.h"
#include "cli/phrase.h"
#include "cli/shell_line.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"
/* The commands whose arguments only prepare the work. */
#define PREPARATIONS                                                           \
    ". [ [[ cd command date exit export rvm set sleep source test umask"
/* The words that many lines have. */
#define FILLERS                                                                \
    "artisan bin bundle cd console do done etc exec fi flock home local log "  \
    "logs manage null opt python2 rails rake run run-one run-with-lockfile "   \
    "runner sbin setlock srv true usr var www"
/* The word after one of these is a task, and no password. */
#define RUNNERS                                                                \
    "artisan bundle composer console drush exec magento make manage.py "       \
    "mix npm occ rails rake run runner systemctl wp yarn yii"
/* What follows these options is not their value. */
#define FLAGS "-- --quiet --silent --verbose -q -v"

enum { DEPTH_MAX = 3 };

static bool consists_of(const char *text, const char *bytes)
{
    return *text && !text[strspn(text, bytes)];
}

static bool has_word(const struct proposal *line, const char *text)
{
    for (size_t i = 0; i < line->word_count; i++) {
        if (strcmp(line->words[i].text, text) == 0)
            return true;
    }
    return false;
}

/* Adds `text` in lower case, with a hyphen for each run of other characters. */
static void add_word(struct proposal *line, const char *text, enum rank rank)
{
    struct proposal_word word = {.rank = (int)rank};
    size_t size = 0;

    for (; *text && size + 2 < sizeof(word.text); text++) {
        if (!isalnum((unsigned char)*text))
            continue;
        if (size && !isalnum((unsigned char)text[-1]))
            word.text[size++] = '-';
        word.text[size++] = (char)tolower((unsigned char)*text);
    }
    if (hf_word_index(FILLERS, " ", word.text) >= 0 ||
        shell_is_generic_program(word.text))
        word.rank = CONTEXT;
    for (size_t i = 0; i < line->word_count; i++) {
        if (strcmp(line->words[i].text, word.text) == 0 &&
            word.rank < line->words[i].rank)
            line->words[i].rank = word.rank;
    }
    if (size && !has_word(line, word.text) &&
        line->word_count < PROPOSAL_WORDS_MAX)
        line->words[line->word_count++] = word;
}

/* Whether the word is like db:backup or Report.send_all. */
static bool is_task(const char *text)
{
    return consists_of(text, LOWER UPPER DIGITS "_:.-");
}

static void cut_extension(char *name)
{
    char *dot = strrchr(name, '.');

    if (dot && dot > name && strlen(dot) <= strlen(".bash") &&
        consists_of(dot + 1, LOWER))
        *dot = '\0';
}

/* Adds the file's name without its extension, and its nearest directories. */
static void add_path(struct proposal *line, char *path, enum rank rank)
{
    for (int i = 0; i < 4 && path; i++) {
        char *slash = strrchr(path, '/');
        char *name = slash ? slash + 1 : path;

        if (i == 0)
            cut_extension(name);
        if (consists_of(name, LOWER UPPER DIGITS "._+-")) {
            add_word(line, name, rank);
            rank = CONTEXT;
        }
        if (slash)
            *slash = '\0';
        else
            path = NULL;
    }
}

/* All of an address but its host may be secret. */
static void add_address(struct proposal *line, char *address)
{
    char *user_end = strrchr(address, '@');

    /* A password may have any character, so the host is then not certain. */
    if (user_end && user_end > address + strcspn(address, "/?#"))
        return;
    if (user_end)
        address = user_end + 1;
    address[strcspn(address, ":/?#")] = '\0';
    if (consists_of(address, LOWER UPPER DIGITS ".-"))
        add_word(line, address, MAIN);
}

static bool is_script(const char *word)
{
    const char *dot = strrchr(word, '.');

    return dot &&
           hf_word_index("bash jar js php pl py R rb sh", " ", dot + 1) >= 0;
}

static bool takes_value(const char *word)
{
    bool has_number = strlen(word) > 2 && consists_of(word + 2, DIGITS);

    return *word == '-' && !strchr(word, '=') && !has_number &&
           hf_word_index(FLAGS, " ", word) < 0;
}

/* Any plain word may be a password, unless it is a task or one of `programs`.
 */
static void add_argument(struct proposal *line, char *word, const char *before,
                         const char *programs, enum rank rank)
{
    size_t scheme = strspn(word, LOWER);
    bool may_be_value = takes_value(before);

    if (hf_begins_with(word + scheme, "://")) {
        add_address(line, word + scheme + strlen("://"));
    } else if (hf_begins_with(word, "--")) {
        word[strcspn(word, "=")] = '\0';
        add_word(line, word, DETAIL);
    } else if (*word == '-') {
        /* More letters could be a value, as in -pSECRET. */
        if (strlen(word) == 2)
            add_word(line, word, CONTEXT);
    } else if (strchr(word, '=') || (may_be_value && !is_script(word))) {
        return;
    } else if (is_script(word) && !strchr(word, '@')) {
        add_path(line, word, rank);
    } else if (strchr("/.~$", *word) && strchr(word, '/')) {
        add_path(line, word, strstr(word, "lock") ? CONTEXT : rank);
    } else if (is_task(word) &&
               (hf_word_index(RUNNERS, " ", basename(before)) >= 0 ||
                hf_word_index(programs, ", ", word) >= 0)) {
        add_word(line, word, rank);
    }
}

/* Returns the current token without the quotes around it. */
static struct phrase unquote(const struct shell_scan *scan)
{
    bool is_quoted = scan->size >= 2 && strchr("'\"", *scan->text) &&
                     scan->text[scan->size - 1] == *scan->text;

    return phrase_of("%.*s", (int)scan->size - 2 * is_quoted,
                     scan->text + is_quoted);
}

static void add_words(struct proposal *line, const char *command, int depth)
{
    struct shell_scan scan = {.rest = command};
    struct phrase before = {""};
    bool has_shell = false, prints = false;
    enum rank rank = MAIN;
    char programs[256];

    shell_line_programs(command, programs, sizeof(programs));
    while (shell_scan_next(&scan)) {
        struct phrase word = unquote(&scan);
        bool is_inner_line =
            (has_shell && hf_word_index("-c -lc", " ", before.text) >= 0) ||
            (*word.text == '/' && strchr(word.text, ' ') &&
             !takes_value(before.text));

        if (scan.kind == SHELL_PROGRAM && !strchr(word.text, '=')) {
            prints = shell_scan_is(&scan, "echo printf");
            has_shell = false;
            rank = MAIN;
            if (prints || shell_scan_is(&scan, PREPARATIONS))
                rank = CONTEXT;
            else if (strchr(before.text, '|'))
                rank = DETAIL;
            add_path(line, word.text, rank);
        } else if (scan.kind == SHELL_TARGET &&
                   !hf_begins_with(word.text, "/dev/") &&
                   !consists_of(word.text, DIGITS)) {
            add_path(line, word.text, DETAIL);
        } else if (scan.kind == SHELL_WORD && is_inner_line &&
                   depth < DEPTH_MAX) {
            add_words(line, word.text, depth + 1);
        } else if (scan.kind == SHELL_WORD && scan.has_program && !prints) {
            add_argument(line, word.text, before.text, programs, rank);
        }
        has_shell |= shell_scan_is(&scan, "bash flock sh su zsh");
        before = unquote(&scan);
    }
}

void proposal_find_words(struct proposal *line)
{
    add_words(line, line->command, 0);
}

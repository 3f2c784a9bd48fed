/* SPDX-License-Identifier: Apache-2.0 */
/* Escapes untrusted text for terminals and logs; see base/escape.h. */
#include "base/escape.h"

#include <stdio.h>
#include <string.h>

#include "base/utf8.h"

/*
 * How one character is shown: as itself, or as an escape. The longest escape
 * has the form "\u202e".
 */
struct shown {
    char text[8];
    size_t size;
    size_t read; /* the number of input bytes that it stands for */
};

static struct shown show_next(const char *text, size_t size)
{
    struct shown shown;
    uint32_t code;

    shown.read = hf_utf8_read(text, size, &code);
    if (shown.read > 0 && !hf_utf8_is_unsafe(code) && code != '\\') {
        memcpy(shown.text, text, shown.read);
        shown.size = shown.read;
        return shown;
    }
    if (shown.read == 0) {
        /*
         * An invalid byte is shown as \x80 to \xff. That is unambiguous,
         * because a valid character above 0x7f is shown as itself or with \u,
         * never with \x.
         */
        code = (uint8_t)text[0];
        shown.read = 1;
    } else if (code >= 0x80) {
        shown.size = (size_t)snprintf(shown.text, sizeof(shown.text), "\\u%04x",
                                      (unsigned int)(code & 0xFFFF));
        return shown;
    }
    if (code == '\n')
        shown.size = (size_t)snprintf(shown.text, sizeof(shown.text), "\\n");
    else if (code == '\t')
        shown.size = (size_t)snprintf(shown.text, sizeof(shown.text), "\\t");
    else if (code == '\\')
        shown.size = (size_t)snprintf(shown.text, sizeof(shown.text), "\\\\");
    else
        shown.size = (size_t)snprintf(shown.text, sizeof(shown.text), "\\x%02x",
                                      (unsigned int)(code & 0xFF));
    return shown;
}

enum hf_err hf_escape_add(struct hf_buf *to, const char *text, size_t size)
{
    size_t plain = 0; /* start of the text that was not appended yet */
    size_t at = 0;

    while (at < size) {
        struct shown shown;

        if (text[at] >= ' ' && text[at] <= '~' && text[at] != '\\') {
            at++;
            continue;
        }
        shown = show_next(text + at, size - at);
        hf_buf_add(to, text + plain, at - plain);
        hf_buf_add(to, shown.text, shown.size);
        at += shown.read;
        plain = at;
    }
    return hf_buf_add(to, size ? text + plain : "", size - plain);
}

void hf_escape_line(struct hf_buf *to, const char *format, ...)
{
    struct hf_buf text = HF_BUF_INIT(to->limit);
    va_list args;

    va_start(args, format);
    if (hf_buf_vprintf(&text, format, args))
        to->failed = text.failed;
    va_end(args);
    hf_escape_add(to, text.data, text.size);
    hf_buf_add_str(to, "\n");
    hf_buf_clear(&text);
}

const char *hf_escape_cut(char *to, size_t room, const char *text, size_t size)
{
    size_t used = 0;
    size_t cut_at = 0; /* the last position where "..." still fits */
    size_t at = 0;

    hf_assert(room >= 4);
    while (at < size) {
        struct shown shown = show_next(text + at, size - at);

        if (used + shown.size >= room) {
            memcpy(to + cut_at, "...", 4);
            return to;
        }
        memcpy(to + used, shown.text, shown.size);
        used += shown.size;
        at += shown.read;
        if (used + 4 <= room)
            cut_at = used;
    }
    to[used] = '\0';
    return to;
}

static struct shown show_next_of_output(const char *text, size_t size)
{
    if (*text == '\n' || *text == '\t' || *text == '\\')
        return (struct shown){.text = {*text}, .size = 1, .read = 1};
    return show_next(text, size);
}

void hf_escape_tail(char *to, size_t room, const char *text, size_t size)
{
    struct shown shown;
    size_t left = 0;

    for (size_t at = 0; at < size; at += shown.read) {
        shown = show_next_of_output(text + at, size - at);
        left += shown.size;
    }
    for (size_t at = 0; at < size; at += shown.read) {
        shown = show_next_of_output(text + at, size - at);
        if (left < room)
            to = mempcpy(to, shown.text, shown.size);
        left -= shown.size;
    }
    *to = '\0';
}

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads UTF-8 character by character, and knows which characters are safe to
 * show. This is not a text library: it knows no widths, cases or normal forms.
 */
#ifndef HF_BASE_UTF8_H
#define HF_BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Read the character at the start of `text`, which has `size` bytes (at least
 * 1). Returns its length in bytes, 1 to 4, and stores its code point in *code.
 * Returns 0 if these bytes are not valid UTF-8 (overlong forms, surrogates,
 * above U+10FFFF, incomplete).
 */
size_t hf_utf8_read(const char *text, size_t size, uint32_t *code);

/*
 * Return whether `code` must be escaped before it is sent to a terminal or a
 * log. That is so for C0, DEL and C1 control characters, the line and paragraph
 * separators, and marks that change the direction of writing.
 */
bool hf_utf8_is_unsafe(uint32_t code);

/*
 * Replace each byte that is not valid UTF-8 with '?', in place, since JSON must
 * be valid UTF-8.
 */
void hf_utf8_replace_invalid(char *text);

/* Return whether the text begins with a byte order mark of UTF-16, which
 * PowerShell and Notepad may write. */
bool hf_is_utf16(const char *bytes, size_t size);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keys name what is locked: `tenant/namespace/name...`. This is the only place
 * that checks, completes and derives them. An invalid key is refused, never
 * changed. Pure. Clients may use this header.
 *
 * Grammar: two or more segments, separated by '/', at most 512 bytes in all.
 * A segment is 1 to 128 of [A-Za-z0-9._@:+=%-], but not "." or "..".
 */
#ifndef HF_API_KEY_H
#define HF_API_KEY_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

enum { HF_KEY_BYTES_MAX = 512, HF_KEY_SEGMENT_MAX = 128 };
/* Size of any key with its NUL. */
enum { HF_KEY_SIZE = HF_KEY_BYTES_MAX + 1 };

/* Tenant and namespace of a name that has no slash. */
#define HF_KEY_DEFAULT_HOME "local/default"

/* Check a key. Errors: USAGE, with the position. */
enum hf_err hf_key_check(const char *text, struct hf_error *error);

/*
 * Complete a key as a user types it: a name without a slash gets
 * HF_KEY_DEFAULT_HOME in front. Errors: USAGE.
 */
enum hf_err hf_key_complete(const char *text, char key[HF_KEY_SIZE],
                            struct hf_error *error);

/* Does the key begin with these whole segments? "a/b" covers a/b and a/b/c, but
 * not a/bc; "a/b/" only a/b/c; "" all keys. */
bool hf_key_is_below(const char *key, const char *prefix);

/* The values of the {words} in a template; NULL: unknown. */
struct hf_key_words {
    const char *command_path; /* {command path}: a path, or the bare name */
    const char *line_hash;    /* hash of the rest of the command line, or NULL;
                                 the path gets one more segment, "line-HASH" */
    const char *user;         /* {user}: the numeric user id */
    const char *host;         /* {host}: the host name, which may change */
    const char *machine;      /* {machine}: see client/machine.h */
};

/* Check a template. Errors: USAGE, with the position. */
enum hf_err hf_key_check_template(const char *template, struct hf_error *error);

/* Does each host get a key of its own from this template? */
bool hf_key_template_is_per_host(const char *template);

/*
 * Expand a template. The values are percent-encoded, except for '/' in a path.
 * If the key would be too long, it is cut and gets a hash of the whole.
 * Errors: USAGE (unknown word, or the result is not a key).
 */
enum hf_err hf_key_expand(const char *template,
                          const struct hf_key_words *words,
                          char key[HF_KEY_SIZE], struct hf_error *error);

/*
 * A key below local/IDENTITY/ belongs to that identity of an arbiter. All
 * identities have a colon. The first function changes a template that begins
 * with "local/" so that its keys are those of one identity, machine and user.
 * False: that needs more than `room` bytes, and nothing was changed.
 */
bool hf_key_template_for(char *template, size_t room, const char *identity);
bool hf_key_is_of_other(const char *key, const char *identity);

/* The size of a key without the segment that stands for the rest of a command
 * line: what remains names its command. */
size_t hf_key_command_size(const char *key);
/* The size of its namespace: the first two segments, but never the last one. */
size_t hf_key_namespace_size(const char *key);

/*
 * The slots of KEY are ordinary keys: KEY/slot-1, KEY/slot-2 and so on. Jobs
 * queue for them at KEY/next-slot, and those of one host at KEY/next-slot@HOST.
 */
#define HF_KEY_SLOT "/slot-"
#define HF_KEY_SLOT_QUEUE "/next-slot"
enum { HF_SLOTS_MAX = 256 };
/* Which slot is this: 1 to HF_SLOTS_MAX, or 0 for any other key. */
unsigned hf_key_slot(const char *key);
/* The same, but 0 also for a slot of another key than `of`. */
unsigned hf_key_slot_of(const char *key, const char *of);
/* Does `key` begin with `name`? A whole name covers only itself, its command
 * lines, and the slots of both. */
bool hf_key_matches(const char *key, const char *name, bool is_whole);
bool hf_key_is_slot_queue(const char *key);

/* 64-bit FNV-1a as 16 hex digits; for short names, not for security. */
enum { HF_KEY_HASH_SIZE = 17 };
void hf_key_hash(const void *bytes, size_t size, char to[HF_KEY_HASH_SIZE]);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jansson 2.14 collects each token in a buffer. If it cannot enlarge that
 * buffer, it drops the character and goes on (lex_save in its load.c). Without
 * a digit, a value is wrong. Without its closing quote, a string is copied past
 * the end of its allocation. Every other failed allocation ends the parse.
 *
 * We cannot replace the allocator, which belongs to the program that links
 * libholdfast. But the buffer never shrinks. So we give the object a first
 * member whose name, the padding, is longer than any token of the text. If
 * memory runs out within the padding, we end the input there, which is safe.
 * Otherwise the buffer never has to grow again.
 */
#include "base/json_parse.h"

#include <errno.h>
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/param.h>

struct shape {
    unsigned int depth;
    /* The most bytes from one separator to the next. No token is longer, even
     * with the character that ends it. */
    size_t longest;
};

static struct shape measure(const char *text, size_t size)
{
    struct shape shape = {0};
    unsigned int depth = 0;
    size_t start = 0;
    bool in_string = false;

    for (size_t i = 0; i < size; i++) {
        char c = text[i];

        if (in_string && c == '\\')
            i++;
        else if (c == '"')
            in_string = !in_string;
        else if (!in_string && (c == '{' || c == '['))
            depth++;
        else if (!in_string && (c == '}' || c == ']') && depth > 0)
            depth--;
        else if (!in_string && (c == ',' || c == ':'))
            start = i;
        shape.depth = MAX(shape.depth, depth);
        shape.longest = MAX(shape.longest, i - start + 1);
    }
    return shape;
}

/* Return the offset of the first byte from `at` on that is no white space. */
static size_t skip_space(const char *text, size_t size, size_t at)
{
    while (at < size && text[at] && strchr(" \t\r\n", text[at]))
        at++;
    return at;
}

/*
 * Give the parser's hash tables an unpredictable seed. By itself the parser
 * would read /dev/urandom; the 16 random bytes that the kernel gives each
 * process at its start are cheaper. libc uses those bytes as secrets too, so
 * they are combined into one word that does not reveal them. The parser ignores
 * every seed after the first, and chooses its own seed if it is given 0.
 */
static void seed_parser(void)
{
    const void *random = (const void *)(uintptr_t)getauxval(AT_RANDOM);
    uint32_t words[4] = {0};

    if (random)
        memcpy(words, random, sizeof(words));
    json_object_seed(words[0] ^ words[1] ^ words[2] ^ words[3]);
}

enum { BEFORE_PADDING, PADDING, AFTER_PADDING, MEMBERS, PARTS };

/* What the parser has not read yet. */
struct input {
    struct part {
        const char *text; /* NULL stands for spaces */
        size_t size;
    } parts[PARTS];
    size_t current;
};

static size_t read_part(void *to, size_t room, void *data)
{
    struct input *input = data;
    struct part *part = input->parts + input->current;
    size_t size;

    if (input->current == PARTS ||
        (input->current == AFTER_PADDING && errno == ENOMEM))
        return 0;
    size = MIN(room, part->size);
    if (part->text) {
        memcpy(to, part->text, size);
        part->text += size;
    } else {
        memset(to, ' ', size);
    }
    part->size -= size;
    if (!part->size)
        input->current++;
    return size;
}

static json_t *load(const struct input *whole, json_error_t *why)
{
    json_t *root = NULL;

    /* The padding gets a second chance, because malloc also sets errno when it
     * cannot extend the heap and succeeds with mmap instead. */
    for (int chance = 0; chance < 2; chance++) {
        struct input input = *whole;

        errno = 0;
        root =
            json_load_callback(read_part, &input, JSON_REJECT_DUPLICATES, why);
        if (input.current != AFTER_PADDING)
            break;
    }
    return root;
}

enum hf_err hf_json_parse(const char *text, size_t size, unsigned int depth_max,
                          json_t **root, struct hf_error *error)
{
    struct shape shape = measure(text, size);
    size_t brace = skip_space(text, size, 0);
    size_t first = skip_space(text, size, brace + 1);
    const char *before = "{\"";
    const char *after =
        first < size && text[first] == '}' ? "\":null" : "\":null,";
    /* The buffer has an even size and ends with a NUL, so with an odd padding
     * it does not grow for the closing quote. */
    size_t padding = shape.longest | 1;
    size_t added = strlen(before) + padding + strlen(after);
    struct input input;
    json_error_t why = {.text = ""};

    *root = NULL;
    /* The parser is recursive, so the depth is checked before parsing. */
    if (shape.depth > depth_max)
        return hf_error_set(error, HF_ERR_USAGE,
                            "nested more than %u levels deep", depth_max);
    if (brace == size || text[brace] != '{')
        return hf_error_set(error, HF_ERR_USAGE,
                            "must be a JSON object: '{' expected at byte %zu",
                            brace + 1);
    input = (struct input){
        .parts[BEFORE_PADDING] = {before, strlen(before)},
        .parts[PADDING] = {NULL, padding},
        .parts[AFTER_PADDING] = {after, strlen(after)},
        .parts[MEMBERS] = {text + first, size - first},
    };
    seed_parser();
    *root = load(&input, &why);
    /* jansson reports some failed allocations as syntax errors. */
    if (!*root && errno == ENOMEM)
        return hf_error_set(error, HF_ERR_NOMEM, "out of memory");
    if (!*root)
        return hf_error_set(error, HF_ERR_USAGE, "at byte %zu: %s",
                            first + (size_t)why.position - added, why.text);
    (void)json_object_del(*root, json_object_iter_key(json_object_iter(*root)));
    return HF_ERR_OK;
}

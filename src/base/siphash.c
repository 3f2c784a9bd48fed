/* SPDX-License-Identifier: Apache-2.0 */
/* SipHash-2-4; see base/siphash.h. */
#include "base/siphash.h"

#include <endian.h>
#include <string.h>

struct state {
    uint64_t a, b, c, d;
};

static uint64_t rotate_left(uint64_t word, int bits)
{
    return word << bits | word >> (64 - bits);
}

/* Read up to eight bytes as a little-endian number. */
static uint64_t word_at(const uint8_t *bytes, size_t size)
{
    uint64_t word = 0;

    if (size)
        memcpy(&word, bytes, size);
    return le64toh(word);
}

static inline void sip_rounds(struct state *s, int rounds)
{
#pragma GCC unroll 4
    while (rounds-- > 0) {
        s->a += s->b;
        s->c += s->d;
        s->b = rotate_left(s->b, 13) ^ s->a;
        s->d = rotate_left(s->d, 16) ^ s->c;
        s->a = rotate_left(s->a, 32) + s->d;
        s->c += s->b;
        s->d = rotate_left(s->d, 21) ^ s->a;
        s->b = rotate_left(s->b, 17) ^ s->c;
        s->c = rotate_left(s->c, 32);
    }
}

static inline void absorb(struct state *s, uint64_t word)
{
    s->d ^= word;
    sip_rounds(s, 2);
    s->a ^= word;
}

uint64_t hf_siphash(const uint8_t key[HF_SIPHASH_KEY_SIZE], const void *text,
                    size_t size)
{
    const uint8_t *bytes = text;
    uint64_t low = word_at(key, 8);
    uint64_t high = word_at(key + 8, 8);
    struct state s = {
        .a = low ^ UINT64_C(0x736f6d6570736575),
        .b = high ^ UINT64_C(0x646f72616e646f6d),
        .c = low ^ UINT64_C(0x6c7967656e657261),
        .d = high ^ UINT64_C(0x7465646279746573),
    };
    size_t i;

    for (i = 0; i + 8 <= size; i += 8)
        absorb(&s, word_at(bytes + i, 8));
    absorb(&s, word_at(bytes + i, size - i) | (uint64_t)(size & 0xff) << 56);
    s.c ^= 0xff;
    sip_rounds(&s, 4);
    return s.a ^ s.b ^ s.c ^ s.d;
}

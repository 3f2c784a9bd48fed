/* SPDX-License-Identifier: Apache-2.0 */
/* Converts to and from hexadecimal; see base/hex.h. */
#include "base/hex.h"

void hf_hex(const uint8_t *bytes, size_t size, char *to)
{
    *to = '\0';
    for (size_t i = 0; i < size; i++)
        hf_hex_number(bytes[i], 2, to + 2 * i);
}

void hf_hex_number(uint64_t number, size_t digits, char *to)
{
    for (to[digits] = '\0'; digits--; number >>= 4)
        to[digits] = "0123456789abcdef"[number & 15];
}

int hf_hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

int hf_hex_any_case(char c)
{
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : hf_hex_digit(c);
}

bool hf_unhex(const char *text, size_t size, uint8_t *to)
{
    for (size_t i = 0; i < size; i++) {
        int high = hf_hex_digit(text[2 * i]);
        int low = high < 0 ? -1 : hf_hex_digit(text[2 * i + 1]);

        if (low < 0)
            return false;
        to[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

bool hf_hex_u64(const char *text, uint64_t *number)
{
    uint8_t bytes[8];

    *number = 0;
    if (!hf_unhex(text, sizeof(bytes), bytes))
        return false;
    for (size_t i = 0; i < sizeof(bytes); i++)
        *number = *number << 8 | bytes[i];
    return true;
}

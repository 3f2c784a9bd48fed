/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts bytes and numbers to and from lower-case hexadecimal, as used for
 * ids in records, files and JSON.
 */
#ifndef HF_BASE_HEX_H
#define HF_BASE_HEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Write `size` bytes as 2 * size hex digits and a NUL. */
void hf_hex(const uint8_t *bytes, size_t size, char *to);

/*
 * Write the lowest `digits` hex digits of a number, with leading zeros, and a
 * NUL.
 */
void hf_hex_number(uint64_t number, size_t digits, char *to);

/* Return the value of a lower-case hex digit, or -1 for any other character. */
int hf_hex_digit(char c);

/* Like hf_hex_digit, but accept A to F too. */
int hf_hex_any_case(char c);

/*
 * Parse the first 16 characters of `text` as a number. Returns false unless
 * they are all lower-case hex digits.
 */
bool hf_hex_u64(const char *text, uint64_t *number);

/*
 * Parse 2 * size characters into `size` bytes. Returns false unless they are
 * all lower-case hex digits.
 */
bool hf_unhex(const char *text, size_t size, uint8_t *to);

#endif

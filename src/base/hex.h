/* SPDX-License-Identifier: Apache-2.0 */
/* Bytes as lower-case hexadecimal: ids in records, files and JSON. */
#ifndef HF_BASE_HEX_H
#define HF_BASE_HEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* `to` needs room for 2 * size digits and a NUL. */
void hf_hex(const uint8_t *bytes, size_t size, char *to);
/* The last `digits` digits of a number, with leading zeros, and a NUL. */
void hf_hex_number(uint64_t number, size_t digits, char *to);
/* The value of a digit, 0 to 15; -1 for anything else. */
int hf_hex_digit(char c);
/* The same, but A to F count too. */
int hf_hex_any_case(char c);
/* The number in the 16 digits at `text`. False: they are not all digits. */
bool hf_hex_u64(const char *text, uint64_t *number);
/* Read 2 * size digits. False if one of them is not a lower-case digit. */
bool hf_unhex(const char *text, size_t size, uint8_t *to);

#endif

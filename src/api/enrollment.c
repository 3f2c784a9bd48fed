/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The JSON of hosts and join tokens, and the text of a join token; see
 * api/enrollment.h.
 */
#include "api/enrollment.h"

#include <stdio.h>
#include <string.h>

#include "base/hex.h"

#define LINE_VERSION "hf1."
#define LOWER "abcdefghijklmnopqrstuvwxyz0123456789.-"
#define UPPER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

const char *const hf_enrollment_state_names[] = {
    [HF_ENROLLMENT_VALID] = "valid",     [HF_ENROLLMENT_EXPIRED] = "expired",
    [HF_ENROLLMENT_REVOKED] = "revoked", [HF_ENROLLMENT_USED_UP] = "used-up",
    [HF_ENROLLMENT_VOID] = "void",       NULL,
};

const struct hf_field hf_host_fields[] = {
    HF_FIELD(struct hf_host, name, TEXT, ALWAYS),
    HF_FIELD(struct hf_host, public_key, HEX, ALWAYS),
    HF_FIELD(struct hf_host, issued_ms, I64, ALWAYS),
    HF_FIELD(struct hf_host, expires_ms, I64, ALWAYS),
    HF_FIELD_AS("join_token", struct hf_host, token, TEXT, OPTIONAL),
    HF_FIELD_AS("ephemeral", struct hf_host, is_ephemeral, BOOL, OPTIONAL),
    HF_FIELD_NAMES(struct hf_host, state, ALWAYS, hf_enrollment_state_names),
    HF_FIELD_IGNORE_OTHERS,
};

const struct hf_field hf_join_token_fields[] = {HF_JOIN_TOKEN_FIELDS,
                                                HF_FIELD_IGNORE_OTHERS};

bool hf_join_line_print(const struct hf_join_line *line,
                        char to[HF_JOIN_LINE_SIZE])
{
    char secret[2 * HF_JOIN_SECRET_SIZE + 1];
    char fingerprint[2 * HF_SHA256_SIZE + 1];

    hf_hex(line->secret, sizeof(line->secret), secret);
    hf_hex(line->ca_fingerprint, sizeof(line->ca_fingerprint), fingerprint);
    return snprintf(to, HF_JOIN_LINE_SIZE, LINE_VERSION "%s.%s@%s", secret,
                    fingerprint, line->addresses) < HF_JOIN_LINE_SIZE;
}

/*
 * Parse `size` bytes written in hex, and the separator after them, and advance
 * *text past both.
 */
static bool take_hex(const char **text, uint8_t *to, size_t size,
                     char separator)
{
    if (strlen(*text) <= 2 * size || (*text)[2 * size] != separator ||
        !hf_unhex(*text, size, to))
        return false;
    *text += 2 * size + 1;
    return true;
}

bool hf_join_line_parse(const char *text, struct hf_join_line *to)
{
    if (strlen(text) >= HF_JOIN_LINE_SIZE ||
        strncmp(text, LINE_VERSION, strlen(LINE_VERSION)) != 0)
        return false;
    text += strlen(LINE_VERSION);
    if (!take_hex(&text, to->secret, sizeof(to->secret), '.') ||
        !take_hex(&text, to->ca_fingerprint, sizeof(to->ca_fingerprint), '@'))
        return false;
    to->addresses = text;
    /* Allow only harmless characters, because the addresses are later put into
     * URLs and into a YAML file. */
    return *text && !text[strspn(text, LOWER UPPER "_:,[]")];
}

void hf_store_of_addresses(const char *addresses, struct hf_buf *to)
{
    while (*addresses) {
        int size = (int)strcspn(addresses, ",");

        (void)hf_buf_printf(to, "https://%.*s%s", size, addresses,
                            addresses[size] ? "," : "");
        addresses += size + (addresses[size] == ',');
    }
}

bool hf_is_host_name(const char *name)
{
    size_t size = strlen(name);

    return size > 0 && size < HF_HOST_NAME_SIZE && name[0] != '-' &&
           name[0] != '.' && strspn(name, LOWER UPPER) == size;
}

bool hf_is_lower_host_name(const char *name)
{
    return hf_is_host_name(name) && !strpbrk(name, UPPER);
}

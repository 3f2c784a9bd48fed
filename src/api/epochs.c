/* SPDX-License-Identifier: Apache-2.0 */
/* The epochs that a host has seen; see epochs.h. */
#include "api/epochs.h"

#include <stdio.h>
#include <string.h>

#include "api/token.h"
#include "base/hex.h"

enum { ID_DIGITS = 2 * HF_EPOCHS_ID_SIZE };

static size_t index_of(const struct hf_epochs *epochs, const uint8_t *store_id)
{
    size_t at = 0;

    while (at < epochs->count &&
           memcmp(epochs->at[at].store_id, store_id, HF_EPOCHS_ID_SIZE) != 0)
        at++;
    return at;
}

uint32_t hf_epochs_find(const struct hf_epochs *epochs,
                        const uint8_t store_id[HF_EPOCHS_ID_SIZE])
{
    size_t at = index_of(epochs, store_id);

    return at < epochs->count ? epochs->at[at].epoch : 0;
}

bool hf_epochs_raise(struct hf_epochs *epochs,
                     const uint8_t store_id[HF_EPOCHS_ID_SIZE], uint32_t epoch)
{
    size_t at = index_of(epochs, store_id);

    if (epoch > HF_EPOCH_MAX || epoch <= hf_epochs_find(epochs, store_id))
        return false;
    if (at == HF_EPOCHS_MAX)
        at--;
    else if (at == epochs->count)
        epochs->count++;
    memmove(&epochs->at[1], &epochs->at[0], at * sizeof(*epochs->at));
    memcpy(epochs->at[0].store_id, store_id, HF_EPOCHS_ID_SIZE);
    epochs->at[0].epoch = epoch;
    return true;
}

static void parse_entry(struct hf_epochs *epochs, const char *text, size_t size)
{
    uint8_t store_id[HF_EPOCHS_ID_SIZE];
    uint32_t epoch = 0;

    if (size <= ID_DIGITS || text[ID_DIGITS] != '=' ||
        !hf_unhex(text, sizeof(store_id), store_id))
        return;
    for (size_t i = ID_DIGITS + 1; i < size; i++) {
        if (text[i] < '0' || text[i] > '9' || epoch > HF_EPOCH_MAX)
            return;
        epoch = 10 * epoch + (uint32_t)(text[i] - '0');
    }
    (void)hf_epochs_raise(epochs, store_id, epoch);
}

/* The entries are read from the last to the first, which keeps their order. */
void hf_epochs_parse(struct hf_epochs *epochs, const char *text, size_t size)
{
    for (size_t at = size; at > 0; at--) {
        if (text[at - 1] == ',') {
            parse_entry(epochs, text + at, size - at);
            size = at - 1;
        }
    }
    parse_entry(epochs, text, size);
}

void hf_epochs_print(const struct hf_epochs *epochs,
                     char to[HF_EPOCHS_TEXT_SIZE])
{
    size_t size = 0;

    to[0] = '\0';
    for (size_t i = 0; i < epochs->count; i++) {
        char store_id[ID_DIGITS + 1];

        hf_hex(epochs->at[i].store_id, HF_EPOCHS_ID_SIZE, store_id);
        size += (size_t)snprintf(to + size, HF_EPOCHS_TEXT_SIZE - size,
                                 "%s%s=%u", i ? "," : "", store_id,
                                 (unsigned)epochs->at[i].epoch);
    }
}

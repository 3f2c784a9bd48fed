/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The highest epoch that a host has seen of each store (rule S13 of
 * docs/protocol.md). As text, that is "STORE=EPOCH,...", where STORE is the id
 * of the store in hexadecimal.
 */
#ifndef HF_API_EPOCHS_H
#define HF_API_EPOCHS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HF_EPOCHS_HEADER "Holdfast-Epochs"

enum {
    HF_EPOCHS_MAX = 32,
    HF_EPOCHS_ID_SIZE = 16,
    HF_EPOCHS_TEXT_SIZE =
        HF_EPOCHS_MAX * (2 * HF_EPOCHS_ID_SIZE + sizeof("=32767"))
};

/* All zero is an empty list. The store that was raised last comes first. */
struct hf_epochs {
    struct hf_store_epoch {
        uint8_t store_id[HF_EPOCHS_ID_SIZE];
        uint32_t epoch; /* 1 to HF_EPOCH_MAX */
    } at[HF_EPOCHS_MAX];
    size_t count;
};

/* Return the epoch of a store, or 0 if it is not listed. */
uint32_t hf_epochs_find(const struct hf_epochs *epochs,
                        const uint8_t store_id[HF_EPOCHS_ID_SIZE]);
/* Raise the epoch of a store, and return whether it was lower. A full list
 * drops its last store. */
bool hf_epochs_raise(struct hf_epochs *epochs,
                     const uint8_t store_id[HF_EPOCHS_ID_SIZE], uint32_t epoch);
/* Raise the epochs to those in the `size` bytes of `text`. Damaged entries are
 * skipped. */
void hf_epochs_parse(struct hf_epochs *epochs, const char *text, size_t size);
/* Write the list as text, which is "" for an empty one. */
void hf_epochs_print(const struct hf_epochs *epochs,
                     char to[HF_EPOCHS_TEXT_SIZE]);

#endif

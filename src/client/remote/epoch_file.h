/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Saves the epochs that this host has seen (api/epochs.h), for later processes.
 * The host's file is beside the settings. A user who may not write there has a
 * file in the folder of hf_rules_folder. A file that cannot be read or written
 * is no error, because it must not keep a job from running.
 */
#ifndef HF_CLIENT_EPOCH_FILE_H
#define HF_CLIENT_EPOCH_FILE_H

#include "api/epochs.h"
#include "base/sys.h"

/* Raise `epochs` to those in both files. A file counts only if it belongs to
 * root or to this user. */
void hf_epoch_file_load(struct hf_sys *sys, struct hf_epochs *epochs);
/* Replace the host's file, or else the user's. Does not wait for the disk. */
void hf_epoch_file_save(struct hf_sys *sys, const struct hf_epochs *epochs);

#endif

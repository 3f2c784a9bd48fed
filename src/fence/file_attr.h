/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies the owner, mode and extended attributes (including ACLs and labels) of
 * a file to the file that replaces it. Internal to the file fence.
 */
#ifndef HF_FENCE_FILE_ATTR_H
#define HF_FENCE_FILE_ATTR_H

#include "base/err.h"
#include "base/sys.h"
#include "fence/file_path.h"

/*
 * Give `to` the attributes of the file at `location`. Errors: DENIED,
 * UNAVAILABLE, NOSPACE, with a message that says which attribute could not be
 * kept; NOMEM.
 */
enum hf_err hf_fence_attr_copy(const struct hf_fence_path *location,
                               struct hf_sys *sys, int to,
                               struct hf_error *error);

#endif

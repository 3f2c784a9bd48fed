/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gives the new contents of a fenced file the attributes of the file that they
 * replace. Internal to the file fence.
 */
#ifndef HF_FENCE_FILE_ATTR_H
#define HF_FENCE_FILE_ATTR_H

#include "fence/file_path.h"

/*
 * Give the open file `to` the owner, mode and extended attributes (including
 * ACLs and security labels) of the file at `location`. Errors: DENIED,
 * UNAVAILABLE or NOSPACE, with a message that names the attribute that could
 * not be kept; NOMEM.
 */
enum hf_err hf_fence_attr_copy(const struct hf_fence_path *location,
                               struct hf_sys *sys, int to,
                               struct hf_error *error);

#endif

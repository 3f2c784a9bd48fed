/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes our own host name in the record of a client. */
#ifndef HF_BASE_HOST_NAME_H
#define HF_BASE_HOST_NAME_H

#include <stdbool.h>

/* A client on an arbiter's socket may have a host name of its own, as in a
 * container. Unless it is root, it is recorded as SERVER+NAME. */
#define HF_HOST_SEPARATOR '+'

/* Returns whether `host` is our host name, alone or after that of a server.
 * Check `is_foreign` of the record too, which says if that is another server.
 */
bool hf_host_name_is_ours(const char *host);

#endif

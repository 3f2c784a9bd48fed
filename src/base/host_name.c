/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes our own host name; see host_name.h. */
#include "base/host_name.h"

#include <string.h>
#include <sys/utsname.h>

bool hf_host_name_is_ours(const char *host)
{
    const char *separator = strchr(host, HF_HOST_SEPARATOR);
    struct utsname here;

    return !uname(&here) &&
           (strcmp(host, here.nodename) == 0 ||
            (separator && strcmp(separator + 1, here.nodename) == 0));
}

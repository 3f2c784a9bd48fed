/* SPDX-License-Identifier: Apache-2.0 */
/* Prints metrics in the text format of Prometheus; see exposition.h. */
#include "arbiter/node/exposition.h"

#include <inttypes.h>

void metrics_head(struct hf_buf *to, const char *name, const char *type,
                  const char *help)
{
    (void)hf_buf_printf(to, "# HELP holdfast_%s %s\n# TYPE holdfast_%s %s\n",
                        name, help, name, type);
}

void metrics_one(struct hf_buf *to, const char *name, const char *type,
                 const char *help, uint64_t value)
{
    metrics_head(to, name, type, help);
    (void)hf_buf_printf(to, "holdfast_%s %" PRIu64 "\n", name, value);
}

/* SPDX-License-Identifier: Apache-2.0 */
/* Times for people. Programs get UTC (base/utc.h). */
#ifndef HF_CLI_DATE_H
#define HF_CLI_DATE_H

#include "base/utc.h"

/* Local time with its offset, as in RFC 3339: "2026-06-01T14:00:00+02:00".
 * The first call reads the time zone file, so keep it off fast paths. */
struct hf_utc_text hf_date_print(int64_t wall_ms);

#endif

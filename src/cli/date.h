/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats times for people. Output for programs uses UTC instead (base/utc.h).
 */
#ifndef HF_CLI_DATE_H
#define HF_CLI_DATE_H

#include "base/utc.h"

/*
 * Formats a time, given in milliseconds since 1970, as local time with its
 * offset, as in RFC 3339: "2026-06-01T14:00:00+02:00". The first call reads the
 * time zone file, so avoid this function where speed matters.
 */
struct hf_utc_text hf_date_print(int64_t wall_ms);

#endif

/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when etcd's history is too large; see retention.h. */
#include "store/etcd/retention.h"

#include <stdbool.h>
#include <string.h>
#include <sys/param.h>

#include "store/etcd/watch/watch.h"
#include "store/store.h"

enum {
    MARK_EVERY = 10000, /* changes */
    /* A reader that comes back begins this many revisions before the place
     * where it stopped, at most. */
    OVERLAP = HF_STORE_CHECKPOINT_REVISIONS + HF_ETCD_LOOK_BACK
};

static const struct hf_retention_mark *
newest_mark(const struct hf_retention *retention)
{
    return retention->kept_count ? &retention->kept[retention->kept_count - 1]
                                 : &retention->expired;
}

static bool has_expired(struct hf_retention_mark mark,
                        struct hf_retention_mark now)
{
    return now.changes - mark.changes >= HF_RETENTION_CHANGES &&
           hf_time_reached(
               hf_time_add(mark.at, hf_duration_ms(HF_RETENTION_MS)), now.at);
}

static void update_marks(struct hf_retention *retention,
                         struct hf_retention_mark now)
{
    struct hf_retention_mark *kept = retention->kept;

    /* After a restore, the same revisions stand for other changes. */
    if (now.revision < newest_mark(retention)->revision)
        *retention = (struct hf_retention){.expired.changes = now.changes,
                                           .compacted_changes = now.changes};
    while (retention->kept_count && has_expired(kept[0], now)) {
        retention->expired = kept[0];
        memmove(kept, kept + 1, --retention->kept_count * sizeof(*kept));
    }
    if (retention->kept_count < HF_RETENTION_MARKS &&
        now.changes - newest_mark(retention)->changes >= MARK_EVERY)
        kept[retention->kept_count++] = now;
}

uint64_t hf_retention_step(struct hf_retention *retention,
                           struct hf_retention_mark now, uint64_t needed,
                           uint64_t keys)
{
    const struct hf_retention_mark *expired = &retention->expired;
    /* Each compaction visits all keys, so with many keys it must be rarer. */
    uint64_t step = MAX(keys, HF_RETENTION_STEP);

    update_marks(retention, now);
    if (expired->changes - retention->compacted_changes < step ||
        expired->revision > needed || expired->revision <= OVERLAP)
        return 0;
    retention->compacted_changes = expired->changes;
    return expired->revision - OVERLAP;
}

/* split_clip.h — clips a gradient of which each rank holds a part: a pipeline stage, a
 * shard of the optimizer, or a shard of a stage. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_SPLIT_CLIP_H
#define TALLY_TRAIN_COMMON_LEARNER_SPLIT_CLIP_H

#include "tally/exchange.h"
#include "tally/schedule.h"

#include "comm/collective/butterfly/merge.h"

typedef struct split_clip {
    const tally_clip *clip;       /* borrowed; NULL: not open */
    const tally_exchange *shards; /* borrowed; NULL: g is not sharded */
    tally_merge of_shards, of_stages;
    bool has_begun;
} split_clip;

/* shards: the exchange whose slices this rank holds.  stages: one rank of each stage.
 * Either may be NULL.  Close s also after a failure.  Local. */
tally_status split_clip_open(split_clip *s, const tally_clip *clip,
                             const tally_exchange *shards, tally_comm *stages);
void split_clip_close(split_clip *s);

/* Optional, with stages: measures g, which must not change any more, and sends that to
 * the other stages without waiting for theirs.  Collective. */
tally_status split_clip_begin(split_clip *s, const tally_real *g, size_t length);

/* Clips this rank's part of g by the size of the whole gradient.  Collective. */
tally_status split_clip_bound(split_clip *s, tally_real *g, size_t length,
                              double *norm);

#endif

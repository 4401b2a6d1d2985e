/* backup.c — synchronous with spare workers: the first n gradients of a step count.
 *
 *     step t:   w <- w moved by M/n (sum of the first n of M gradients of step t)
 *     a gradient of an earlier step is dropped
 *
 * Chen, Pan, Monga, Bengio, Jozefowicz, Revisiting Distributed Synchronous SGD, 2016,
 * arXiv:1604.00981, algorithms 3 and 4.  No gradient is stale, and the M - n slowest of
 * a step hold nobody up; their rows of that step are not seen. */

#include "train/server/store/store.h"

#include <stddef.h>

typedef struct backup {
    uint64_t need;
} backup;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, backup, need, "0", NULL,
                 "gradients needed per step, at most the number of workers; 0: all "
                 "but one"),
    TALLY_END,
};

static int need(const tally_store *s)
{
    const backup *o = s->job->consistency_options;
    uint64_t most = (uint64_t)s->count;

    if (o->need == 0) return s->count > 1 ? s->count - 1 : 1;
    return (int)(o->need < most ? o->need : most);
}

const tally_consistency_ops tally_consistency_backup = {
    .about =
        {.name = "backup",
                .brief =
             "backup workers: a step uses the first n gradients and drops the rest", .paper = "Chen et al. 2016, arXiv:1604.00981",
                .options = options,
                .options_size = sizeof(backup)},
    .need = need,
    .arrive = tally_store_gather,
    .may_start = tally_store_has_part,
};

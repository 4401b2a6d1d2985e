/* rank_buffers.h — the buffers of a rank, and their mean over ranks.
 *
 * Each rank owns the buffers of its objective, and only its training changes them.  What
 * is evaluated and exported is their mean, which is kept apart from them, so that no
 * result depends on when a run is evaluated or saved. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_RANK_BUFFERS_H
#define TALLY_TRAIN_COMMON_LEARNER_RANK_BUFFERS_H

#include "tally/objective.h"

#include "train/common/learner/batch_statistics.h"

typedef struct rank_buffers {
    tally_objective *f; /* borrowed */
    tally_real *mean;   /* owned: as of the last rank_buffers_average */
    /* Borrowed, set by a mix: what this rank counts in a snapshot.  NULL is 0. */
    const double *weight;
    /* f->buffers as one private slot, for checkpoints; it points at the next two. */
    tally_state state;
    void *at;
    size_t bytes;
} rank_buffers;

/* b must stay where it is.  Local. */
tally_status rank_buffers_open(rank_buffers *b, tally_objective *f);
void rank_buffers_close(rank_buffers *b);

/* b->mean <- the statistics of the peers, averaged by `weight` (at least 0), and the loss
 * scale of their rank 0.  Values that all ranks agree on keep their bits; where all
 * weights are 0, ranks count equally.  Collective over the peers. */
tally_status rank_buffers_average(rank_buffers *b, learner_peers *peers, double weight);

/* This rank's statistics <- b->mean.  Its loss scale stays.  Local. */
void rank_buffers_adopt(rank_buffers *b);

/* Exchanges f->buffers and b->mean: once before an evaluation and once after.  Local. */
void rank_buffers_swap(rank_buffers *b);

/* Whether this rank's buffers differ from b->mean in any bit.  Local. */
bool rank_buffers_differ(const rank_buffers *b);

#endif

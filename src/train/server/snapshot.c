/* snapshot.c — the weights as they are, for evaluation and checkpoints.
 *
 * A lone server copies them.  Several exchange their slices, of the weights, of the
 * rule's state and of the trainer's: collective over the servers, and the workers go on
 * meanwhile. */

#include "train/server/serve.h"

#include <string.h>

/* The weights of all slices to all holders, and what the rule keeps for them. */
static tally_status spread(tally_store *s, tally_real *v)
{
    for (int r = 0; r < s->servers; r++)
        TALLY_TRY(tally_broadcast(s->group, r, v + s->slices[r].first,
                                  s->slices[r].count * sizeof *v));
    return TALLY_OK;
}

static tally_status spread_bits(tally_store *s, uint64_t *bits)
{
    for (int r = 0; r < s->servers; r++)
        TALLY_TRY(tally_broadcast(s->group, r, bits + s->slices[r].first / 64,
                                  (s->slices[r].count + 63) / 64 * sizeof *bits));
    return TALLY_OK;
}

static tally_status spread_state(tally_store *s, const tally_state *state)
{
    for (size_t k = 0; k < state->count; k++) {
        if (state->slots[k].extent == TALLY_EACH_WEIGHT)
            TALLY_TRY(spread(s, state->at[k]));
        if (state->slots[k].extent == TALLY_EACH_BIT)
            TALLY_TRY(spread_bits(s, state->at[k]));
    }
    return TALLY_OK;
}

tally_status tally_store_snapshot(tally_store *s)
{
    const server_job *job = s->job;

    tally_recall_keep(s);
    TALLY_TRY(tally_store_publish_buffers(s));
    memcpy(job->learner->w + s->slice.first, s->live + s->slice.first,
           s->slice.count * sizeof *job->learner->w);
    if (s->servers == 1) return TALLY_OK;
    TALLY_TRY(spread(s, job->learner->w));
    TALLY_TRY(spread_state(s, &job->learner->rule->state));
    return spread_state(s, s->state);
}

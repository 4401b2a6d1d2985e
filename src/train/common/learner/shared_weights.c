/* shared_weights.c — the learners of one process share their weights and shared state.
 *
 *     every rank        computes its gradient at w, proposes, and reports the step
 *     the first rank    has all reports, so w is not being read: updates it, and notifies
 *     the other ranks   wait for that notification
 *
 * Every rank would compute the same bits, so the result does not depend on which ranks
 * share a process.  Gradients, private state and exchange state stay with each rank. */

#include "train/common/learner/shared_weights.h"

#include "comm/collective/blocking.h"
#include "comm/tags.h"
#include "comm/transport/virtual/pool.h"

tally_status shared_weights_join(tally_learner *l, tally_comm *c)
{
    tally_state *state = &l->rule->state;
    void *w = l->w;

    l->sharing_comm = c;
    TALLY_TRY(tally_pool_join(c, 0, &w));
    l->w = w;
    for (size_t i = 0; i < state->count; i++)
        if (state->slots[i].sharing == TALLY_SHARED)
            TALLY_TRY(tally_pool_join(c, 1 + i, &state->at[i]));
    return TALLY_OK;
}

void shared_weights_leave(tally_learner *l)
{
    if (!l->sharing_comm) return;
    tally_state *state = &l->rule->state;

    tally_pool_leave(l->sharing_comm, l->w);
    l->w = NULL;
    for (size_t i = 0; i < state->count; i++) {
        tally_pool_leave(l->sharing_comm, state->at[i]);
        state->at[i] = NULL;
    }
}

bool shared_weights_is_reader(const tally_learner *l)
{
    const tally_comm *c = l->sharing_comm;

    return c && tally_pool_ranks(c).first != (size_t)c->rank;
}

tally_status shared_weights_wait(const tally_learner *l)
{
    const int tag = SHARED_WEIGHTS_TAG;
    tally_comm *c = l->sharing_comm;

    if (!c) return TALLY_OK;
    tally_span ranks = tally_pool_ranks(c);
    if (shared_weights_is_reader(l))
        return tally_receive(c, (int)ranks.first, tag, NULL, 0);
    for (size_t i = 1; i < ranks.count; i++)
        TALLY_TRY(tally_send(c, (int)(ranks.first + i), tag, NULL, 0));
    return TALLY_OK;
}

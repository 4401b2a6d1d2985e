/* subset.c — work on the first hosts of a communicator, while its other ranks sleep. */

#include "comm/subset.h"

#include "base/declaration.h"
#include "comm/collective/blocking.h"
#include "comm/nodes.h"
#include "comm/tags.h"

#include <stdio.h>
#include <time.h>

static const double poll_seconds = 0.02;

int subset_count_ranks(const tally_comm *c, int hosts)
{
    return c->nodes > 1 ? c->topology->first[hosts] : hosts;
}

bool subset_contains(const tally_comm *c, int ranks, int rank)
{
    return tally_nodes_position(c->topology, rank) < ranks;
}

tally_status subset_receive_asleep(tally_comm *c, int from, int tag, void *p, size_t n,
                                   double interval, subset_idle_work work)
{
    const struct timespec pause = {.tv_nsec = (long)(1e9 * interval)};
    tally_request r = {0};
    bool done = false;

    if (c->ops->spend || tally_provides(&c->ops->about, NULL, "virtual_ranks"))
        return tally_receive(c, from, tag, p, n);
    TALLY_TRY(tally_irecv(c, from, tag, p, n, &r));
    while (!done) {
        nanosleep(&pause, NULL);
        const tally_status status = work.call ? work.call(work.context) : TALLY_OK;

        if (status) tally_abandon(c, &r);
        TALLY_TRY(status);
        TALLY_TRY(tally_test(c, &r, &done, NULL));
    }
    return TALLY_OK;
}

tally_status subset_share_status(tally_comm *c, int ranks, const bool *is_idle,
                                 tally_status status, subset_idle_work work)
{
    struct {
        tally_status status;
        bool is_ragged;
        char message[TALLY_SENTENCE_MOST];
    } o = {status, c->ragged};

    if (status) snprintf(o.message, sizeof o.message, "%s", tally_error_sentence());
    if (is_idle ? is_idle[c->rank] : !subset_contains(c, ranks, c->rank))
        TALLY_TRY(
            subset_receive_asleep(c, 0, SUBSET_TAG, &o, sizeof o, poll_seconds, work));
    for (int r = 1; c->rank == 0 && r < c->size; r++)
        if (is_idle ? is_idle[r] : !subset_contains(c, ranks, r))
            TALLY_TRY(tally_send(c, r, SUBSET_TAG, &o, sizeof o));
    c->ragged |= o.is_ragged;
    return o.status ? tally_error_adopt(o.status, o.message) : TALLY_OK;
}

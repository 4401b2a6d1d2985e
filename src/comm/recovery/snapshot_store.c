/* snapshot_store.c — what a process keeps of a run in memory, to go on with when others are gone. */

#include "comm/recovery/snapshot_store.h"

#include <stdlib.h>

static void discard(tally_snapshot **at)
{
    tally_snapshot *d = *at;

    *at = d->next;
    free(d->bytes);
    free(d);
}

/* How many steps are kept of a rank that are later than this one. */
static int count_later(const tally_snapshot_store *v, const tally_snapshot *than)
{
    int count = 0;

    for (const tally_snapshot *d = v->all; d; d = d->next)
        count += d->rank == than->rank && d->step > than->step;
    return count;
}

bool tally_snapshot_store_put(tally_snapshot_store *v, uint64_t step, int rank,
                              void *bytes, size_t size)
{
    tally_snapshot *fresh = malloc(sizeof *fresh);

    if (!fresh) {
        free(bytes);
        return false;
    }
    for (tally_snapshot **at = &v->all; *at;)
        if ((*at)->rank == rank && (*at)->step == step)
            discard(at);
        else
            at = &(*at)->next;
    *fresh = (tally_snapshot){v->all, step, rank, bytes, size};
    v->all = fresh;
    for (tally_snapshot **at = &v->all; *at;)
        if (count_later(v, *at) >= TALLY_SNAPSHOT_STEPS)
            discard(at);
        else
            at = &(*at)->next;
    return true;
}

const tally_snapshot *tally_snapshot_store_find(const tally_snapshot_store *v,
                                                uint64_t step, int rank)
{
    const tally_snapshot *d = v->all;

    while (d && (d->step != step || d->rank != rank))
        d = d->next;
    return d;
}

void tally_snapshot_store_steps(const tally_snapshot_store *v,
                                uint64_t steps[TALLY_SNAPSHOT_STEPS])
{
    for (int i = 0; i < TALLY_SNAPSHOT_STEPS; i++)
        steps[i] = 0;
    for (const tally_snapshot *d = v->all; d; d = d->next)
        if (d->rank == TALLY_SNAPSHOT_SHARED) steps[count_later(v, d)] = d->step;
}

void tally_snapshot_store_keep_only(tally_snapshot_store *v, uint64_t step)
{
    for (tally_snapshot **at = &v->all; *at;)
        if ((*at)->step != step)
            discard(at);
        else
            at = &(*at)->next;
}

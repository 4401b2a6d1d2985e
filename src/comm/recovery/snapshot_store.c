/* snapshot_store.c — what a process keeps of a run in memory, to go on with when others are gone. */

#include "comm/recovery/snapshot_store.h"

#include <stdlib.h>

static void discard(tally_deposit **at)
{
    tally_deposit *d = *at;

    *at = d->next;
    free(d->bytes);
    free(d);
}

/* How many steps are kept of a rank that are later than this one. */
static int count_later(const tally_vault *v, const tally_deposit *than)
{
    int count = 0;

    for (const tally_deposit *d = v->all; d; d = d->next)
        count += d->rank == than->rank && d->step > than->step;
    return count;
}

bool tally_vault_put(tally_vault *v, uint64_t step, int rank, void *bytes, size_t size)
{
    tally_deposit *fresh = malloc(sizeof *fresh);

    if (!fresh) {
        free(bytes);
        return false;
    }
    for (tally_deposit **at = &v->all; *at;)
        if ((*at)->rank == rank && (*at)->step == step)
            discard(at);
        else
            at = &(*at)->next;
    *fresh = (tally_deposit){v->all, step, rank, bytes, size};
    v->all = fresh;
    for (tally_deposit **at = &v->all; *at;)
        if (count_later(v, *at) >= TALLY_VAULT_STEPS)
            discard(at);
        else
            at = &(*at)->next;
    return true;
}

const tally_deposit *tally_vault_find(const tally_vault *v, uint64_t step, int rank)
{
    const tally_deposit *d = v->all;

    while (d && (d->step != step || d->rank != rank))
        d = d->next;
    return d;
}

void tally_vault_steps(const tally_vault *v, uint64_t steps[TALLY_VAULT_STEPS])
{
    for (int i = 0; i < TALLY_VAULT_STEPS; i++)
        steps[i] = 0;
    for (const tally_deposit *d = v->all; d; d = d->next)
        if (d->rank == TALLY_OF_ALL) steps[count_later(v, d)] = d->step;
}

void tally_vault_keep_only(tally_vault *v, uint64_t step)
{
    for (tally_deposit **at = &v->all; *at;)
        if ((*at)->step != step)
            discard(at);
        else
            at = &(*at)->next;
}

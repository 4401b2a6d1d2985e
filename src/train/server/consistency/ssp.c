/* ssp.c — stale synchronous parallel: nobody runs ahead by more than a bound.
 *
 *     clock c_m    pushes of worker m so far
 *     on a push    w <- w moved by g_m
 *     m may start  gradient k when k - min over workers of c <= bound, where k is c_m
 *                  plus the batches that m still holds
 *
 * So what m reads for gradient k holds every update of clocks below k - bound, and at most
 * (M - 1) (2 bound + 1) updates come between; m takes another batch only if that still holds.
 * Ho et al., More
 * Effective Distributed ML via a Stale Synchronous Parallel Parameter Server, NIPS
 * 2013, section 3.  bound=0 is a barrier each step; its gradients are then taken at the
 * same weights, and are added and applied as one: that is bsp.  Departure: a worker reads all
 * weights at once, and has no cache. */

#include "train/server/store/store.h"

#include <stddef.h>

typedef struct ssp {
    uint64_t bound;
} ssp;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, ssp, bound, "2", "[0, 1e9]",
                 "staleness bound: clocks that a worker may be ahead of the slowest; "
                 "0: bsp"),
    TALLY_END,
};

static const tally_consistency_ops *becomes(const void *chosen)
{
    const ssp *o = chosen;

    return o->bound == 0 ? &tally_consistency_bsp : &tally_consistency_ssp;
}

/* Each other worker that is not at the bound will make fewer updates meanwhile, which leaves
 * those to p's own batches in flight.  A lone worker has the bound itself. */
static bool may_start(const tally_store *s, const tally_client *p)
{
    const ssp *o = s->job->consistency_options;
    const uint64_t clock = tally_client_next_clock(p);
    uint64_t slack = 0;

    if (clock - tally_store_slowest(s) > o->bound) return false;
    if (p->pending == 0 || tally_store_present(s) == 1) return true;
    for (const tally_client *other = s->clients; other < s->clients + s->count; other++)
        if (other != p && other->presence != LOST)
            slack += other->clock + o->bound - clock;
    return slack >= (uint64_t)p->pending;
}

const tally_consistency_ops tally_consistency_ssp = {
    .about =
        {.name = "ssp",
                .brief = "stale synchronous parallel: a bounded lead over the slowest worker",
                .paper = "Ho et al. 2013, Stale Synchronous Parallel Parameter Server",
                .options = options,
                .options_size = sizeof(ssp),
                .brings =
             "if !bound=0 provides overlapped_pushes\n"
             "rejects balance: the bound keeps all workers at the pace of the slowest"},
    .becomes = becomes,
    .overlaps_by_default = true,
    .arrive = tally_store_apply,
    .may_start = may_start,
};

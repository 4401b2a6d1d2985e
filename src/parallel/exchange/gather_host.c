/* gather_host.c — the steps of exchange gather within a host, for levels=2.
 *
 * The owner of a slice compresses the host's sum, so it keeps the error feedback of that slice.  What
 * remains to be sent is the sum of all ranks' residuals, wherever they lie.  A rank that has a
 * residual outside its slice adds it to its vector, which takes it to the owner.  A checkpoint
 * therefore suits every placement of its ranks, and the flat form. */

#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/exchange/gather.h"

#include <math.h>

/* ---- error feedback ---- */

typedef struct handover {
    tally_real factor, *memory, *v;
} handover;

/* Adding a zero could change the sign of a zero, and with it the bits of a resumed run. */
static void move_range(const void *context, size_t first, size_t end)
{
    const handover h = *(const handover *)context;

    for (size_t i = first; i < end; i++) {
        if (h.memory[i] == 0) continue;
        h.v[i] += h.factor * h.memory[i];
        h.memory[i] = 0;
    }
}

static void move_outside(handover h, tally_span bucket, tally_span kept)
{
    const size_t end = kept.first + kept.count;
    const tally_span before = {bucket.first, kept.first - bucket.first},
                     after = {end, bucket.first + bucket.count - end};
    const tally_span sides[] = {before, after};

    for (const tally_span *s = sides; h.memory && s < sides + 2; s++)
        tally_share_range(s->count, 1, move_range,
                          &(handover){h.factor, h.memory + s->first, h.v + s->first});
}

/* The owner's momentum correction multiplies what it gets by 1 / (1 - beta) over time. */
void gather_hand_over_memory(const gather_bucket *p)
{
    const gather_state *o = p->x->inner;
    const gather *g = p->x->options;
    const double factor = (o->velocity ? 1 - g->beta : 1) / p->rate;
    const double decay = isnan(g->decay) ? 1 : g->decay;
    tally_real *v = p->v - p->s.first;
    tally_span answered = mine(p->x, p->s.count);

    answered.first += p->s.first;
    move_outside((handover){(tally_real)(decay * factor), o->error, v}, p->whole, p->s);
    move_outside((handover){(tally_real)g->beta, o->velocity, v}, p->whole, p->s);
    if (o->owner == o->error) return;
    move_outside((handover){(tally_real)factor, o->owner, v}, p->whole, answered);
}

tally_status gather_share_residual(gather_bucket *p)
{
    const gather_state *o = p->x->inner;
    tally_real *slice = o->error + p->s.first;

    tally_vector_scale(1 / (tally_real)o->levels.host.size, slice, p->s.count, slice);
    return shard_transfer_start(&p->residual, o->error + p->whole.first);
}

/* ---- a step ---- */

static tally_real *bucket_values(const gather_bucket *p)
{
    return p->v - (p->s.first - p->whole.first);
}

tally_status gather_start_host_sum(gather_bucket *p)
{
    gather_state *o = p->x->inner;

    return shard_inboxes_start(&o->inboxes, &p->host_sum, bucket_values(p));
}

tally_status gather_start_host_result(gather_bucket *p)
{
    return shard_transfer_start(&p->host_result, bucket_values(p));
}

/* ---- open ---- */

tally_status gather_open_host(tally_exchange *x)
{
    gather_state *o = x->inner;
    size_t values = 0;

    for (size_t k = 0; k < x->plan_count; k++) {
        gather_bucket *p = &o->buckets[k];
        const shard_layout layout = {o->levels.host, p->whole.count};
        const int tag = TALLY_TAG(x->channel, 2 * k);

        values = tally_max(values, reduce_scatter_inbox_among(&layout));
        TALLY_TRY(reduce_scatter_open_among(&p->host_sum, x->comm, tag, &layout, NULL));
        TALLY_TRY(all_gather_open_among(&p->host_result, x->comm, tag + 1, &layout));
    }
    return shard_inboxes_open(&o->inboxes, &o->arena, x->plan_count, values);
}

/* A bucket's residual starts before its result on every rank, so they can share a tag. */
tally_status gather_open_shared_residuals(tally_exchange *x)
{
    gather_state *o = x->inner;

    o->shares_residuals = o->error != NULL;
    for (size_t k = 0; o->shares_residuals && k < x->plan_count; k++) {
        gather_bucket *p = &o->buckets[k];

        TALLY_TRY(all_gather_open_among(&p->residual, x->comm, p->host_result.task.tag,
                                        &p->host_result.layout));
    }
    return TALLY_OK;
}

/* zero.c — an optimizer whose state is sharded over the data-parallel ranks.
 *
 *     g[mine] <- sum over ranks of g_r[mine]       reduce-scatter
 *     w[mine] <- optimizer(w[mine], g[mine])       with state for these values only
 *     w       <- the w[mine] of all ranks          all-gather
 *
 * Rajbhandari, Rasley, Ruwase and He, ZeRO: Memory Optimizations Toward Training Trillion
 * Parameter Models, 2020, arXiv:1910.02054, stage 1.  The optimizer is opened on the layout
 * of the shard, and does not know that there is more.  Weights and gradient stay whole.
 *
 * Departures: a rank owns a slice of every bucket, and all values have full precision. */

#include "train/common/learner/zero.h"

#include "optim/optimizer/rule.h"
#include "parallel/buckets/sharded_exchange.h"

#include <stdlib.h>

static tally_status mark_sharded(learner_zero *z)
{
    tally_state *state = &z->rule->state;

    z->slots = calloc(state->count + 1, sizeof *z->slots);
    if (!z->slots) return TALLY_FAIL(MEMORY, "no memory for a sharded optimizer");
    for (size_t i = 0; i < state->count; i++) {
        z->slots[i] = state->slots[i];
        z->slots[i].sharing = TALLY_SHARDED;
    }
    state->slots = z->slots;
    return TALLY_OK;
}

static void extract_state(learner_zero *z, const tally_state *whole)
{
    for (size_t i = 0; i < whole->count; i++) {
        const tally_real *from = whole->at[i];
        tally_real *to = z->rule->state.at[i];

        if (whole->slots[i].extent == TALLY_EACH_WEIGHT)
            bucket_shard_extract(&z->shard, from, to);
        else
            for (size_t k = 0; k < z->shard.layout.count; k++)
                to[k] = from[z->shard.origins[k].tensor];
    }
}

/* An optimizer may look at whole tensors once, as Madam does for their scale.  Its whole
 * state is freed again before the gradient is allocated. */
static tally_status start_rule(learner_zero *z, const char *spec, tally_real *w)
{
    tally_rule whole;
    tally_status status = tally_rule_open(&whole, spec, z->exchange->layout);

    if (!status) status = tally_rule_start(&whole, w);
    if (!status) extract_state(z, &whole.state);
    tally_rule_close(&whole);
    return status;
}

tally_status learner_zero_open(learner_zero **opened, tally_exchange *x,
                               tally_rule *rule, const char *spec, tally_real *w)
{
    learner_zero *z = *opened = calloc(1, sizeof *z);

    if (!z) return TALLY_FAIL(MEMORY, "no memory for a sharded optimizer");
    *z = (learner_zero){.exchange = x, .rule = rule};
    TALLY_TRY(bucket_shard_open(&z->shard, x));
    TALLY_TRY(tally_rule_open(rule, spec, &z->shard.layout));
    TALLY_TRY(mark_sharded(z));
    return rule->ops->start ? start_rule(z, spec, w) : TALLY_OK;
}

void learner_zero_close(learner_zero *z)
{
    if (!z) return;
    bucket_shard_close(&z->shard);
    free(z->slots);
    free(z);
}

/* The rule indexes w and g like its state, so both are moved up by the values of other
 * ranks that precede the slice. */
static tally_status apply_bucket(learner_zero *z, const tally_step *t, size_t k,
                                 tally_real *w, tally_real *g)
{
    const tally_span slice = sharded_exchange_slice(z->exchange, k);
    const tally_span own = {z->shard.bucket_first[k], slice.count};
    const size_t skipped = slice.first - own.first;

    if (own.count)
        TALLY_TRY(tally_rule_apply(z->rule, t, own, w + skipped,
                                   (tally_view){.values = g + skipped}, NULL));
    TALLY_TRY(comm_timer_enter(z->timer, COMM_SEND));
    TALLY_TRY(sharded_exchange_gather(z->exchange, k, w));
    comm_timer_leave(z->timer, "apply");
    return TALLY_OK;
}

tally_status learner_zero_apply(learner_zero *z, const tally_step *t, tally_span s,
                                tally_real *w, tally_real *g)
{
    const tally_span *buckets = z->exchange->plan;

    for (size_t k = z->exchange->plan_count; k-- > 0 && buckets[k].first >= s.first;)
        if (buckets[k].first < s.first + s.count)
            TALLY_TRY(apply_bucket(z, t, k, w, g));
    if (s.first > 0) return TALLY_OK;
    TALLY_TRY(comm_timer_enter(z->timer, COMM_RECEIVE));
    TALLY_TRY(sharded_exchange_wait(z->exchange));
    comm_timer_leave(z->timer, "apply");
    return TALLY_OK;
}

/* gradient_sync.c — synchronizes one gradient over all ranks, bucket by bucket.
 *
 * The backward pass writes the gradient from its end to its start, so the last buckets
 * are communicated while the first ones are computed.  Li et al., PyTorch Distributed:
 * Experiences on Accelerating Data Parallel Training, 2020, arXiv:2006.15704. */

#include "parallel/buckets/gradient_sync.h"

#include "parallel/buckets/zero_mask.h"
#include "parallel/exchange/exchange.h"

#include <string.h>

/* A rate of 0 leaves these residuals in units of gradients, and the next step would divide them by its rate. */
static void convert_residuals(const tally_state *state, tally_real rate)
{
    for (size_t k = 0; k < state->count; k++)
        if (!strcmp(state->slots[k].name, "error") ||
            !strcmp(state->slots[k].name, "owner"))
            for (size_t i = 0; i < state->bytes[k] / sizeof rate; i++)
                ((tally_real *)state->at[k])[i] *= rate;
}

tally_status gradient_sync_begin(gradient_sync *s, uint64_t round, double rate,
                                 tally_real **g)
{
    tally_exchange *x = s->exchange;

    if (gradient_sync_converts_state(s, rate))
        convert_residuals(&x->state, (tally_real)rate);
    s->had_no_rate = !(rate > 0);
    x->rate = rate;
    TALLY_TRY(comm_timer_enter(s->timer, COMM_MEET));
    TALLY_TRY(tally_exchange_room(x, &s->g));
    comm_timer_leave(s->timer, "gradient");
    if (!s->g) s->g = s->buffer;
    s->round = round;
    s->unsent = s->unfinished = x->plan_count;
    *g = s->g;
    return TALLY_OK;
}

static tally_status start_bucket(gradient_sync *s, size_t k,
                                 gradient_sync_producer *produce, void *context)
{
    tally_exchange *x = s->exchange;
    tally_view v = {0};

    if (!produce) return x->ops->start(x, k, s->round, (tally_view){.values = s->g});
    if (x->ops->offer) x->ops->offer(x, k, &v);
    TALLY_TRY(produce(context, x->plan[k], &v));
    return x->ops->start(x, k, s->round, v);
}

tally_status gradient_sync_ready(gradient_sync *s, size_t first)
{
    const tally_span *plan = s->exchange->plan;

    for (size_t k = s->unsent; s->zeros && k > 0 && plan[k - 1].first >= first; k--)
        TALLY_TRY(zero_mask_mark(s->zeros, s->g, plan[k - 1]));
    return gradient_sync_ready_from(s, first, s->produce, s->context);
}

tally_status gradient_sync_ready_from(gradient_sync *s, size_t first,
                                      gradient_sync_producer *produce, void *context)
{
    TALLY_TRY(comm_timer_enter(s->timer, COMM_SEND));
    while (s->unsent > 0 && s->exchange->plan[s->unsent - 1].first >= first)
        TALLY_TRY(start_bucket(s, --s->unsent, produce, context));
    comm_timer_leave(s->timer, "gradient");
    return TALLY_OK;
}

static tally_status finish_bucket(gradient_sync *s, size_t k,
                                  gradient_sync_consumer *consume, void *context)
{
    tally_exchange *x = s->exchange;
    tally_view result = {0};

    TALLY_TRY(comm_timer_enter(s->timer, COMM_RECEIVE));
    TALLY_TRY(x->ops->finish(x, k, &result));
    comm_timer_leave(s->timer, "apply");
    for (tally_span left = x->plan[k], part; consume && left.count > 0;
         left.first += part.count, left.count -= part.count) {
        part = tally_exchange_part(x, k, left, &result);
        if (s->zeros) zero_mask_apply(s->zeros, part, &result);
        TALLY_TRY(consume(context, part, result));
    }
    return TALLY_OK;
}

tally_status gradient_sync_receive(gradient_sync *s, size_t pending,
                                   gradient_sync_consumer *consume, void *context)
{
    while (s->unfinished > s->unsent + pending)
        TALLY_TRY(finish_bucket(s, --s->unfinished, consume, context));
    return TALLY_OK;
}

tally_status gradient_sync_finish(gradient_sync *s, gradient_sync_consumer *consume,
                                  void *context)
{
    if (s->unsent > 0) TALLY_TRY(gradient_sync_ready(s, 0));
    if (s->zeros && consume && s->unfinished > 0) TALLY_TRY(zero_mask_agree(s->zeros));
    return gradient_sync_receive(s, 0, consume, context);
}

static tally_status copy_part(void *v, tally_span part, tally_view result)
{
    tally_view_numbers(result, part, v);
    return TALLY_OK;
}

tally_status gradient_sync_finish_into(gradient_sync *s, tally_real *v)
{
    return gradient_sync_finish(s, copy_part, v);
}

/* none.c — no communication: each rank applies its own vector.
 *
 *     result <- v of this rank
 *
 * For ranks whose vectors are equal already, because their estimator exchanges a few
 * scalars instead (estimator zeroth).  Sent: nothing. */

#include "parallel/exchange/cost.h"
#include "parallel/exchange/exchange.h"

#include <stdlib.h>

static tally_status open(tally_exchange *x)
{
    x->inner = calloc(x->plan_count, sizeof(tally_view));
    if (x->inner) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %zu views", x->plan_count);
}

static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    (void)step;
    ((tally_view *)x->inner)[k] = v;
    return TALLY_OK;
}

static tally_status finish(tally_exchange *x, size_t k, tally_view *agreed)
{
    *agreed = ((const tally_view *)x->inner)[k];
    return TALLY_OK;
}

static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    (void)x, (void)k, (void)step, (void)bill;
}

static void close(tally_exchange *x)
{
    free(x->inner);
}

tally_status exchange_cost_none(const void *chosen, const exchange_job *job,
                                exchange_cost *cost)
{
    (void)chosen, (void)job, (void)cost;
    return TALLY_OK;
}

const tally_exchange_ops tally_exchange_none = {
    .about = {.name = "none",
              .brief =
                  "no gradient exchange: for estimators that exchange a few scalars", //
              .paper = ""},
    .bytes = "0; the estimator's scalars are not counted",
    .form = TALLY_NUMBERS,
    .open = open,
    .start = start,
    .finish = finish,
    .wire = wire,
    .close = close,
    .keeps = true,
};

/* exchange.c — the family of exchanges, and what every one of them shares. */

#include "parallel/exchange/exchange.h"

#include "base/declaration.h"
#include "base/option.h"
#include "base/text.h"
#include "comm/measurement.h"
#include "kernels/bits/bits.h"
#include "kernels/vector/arrays.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const tally_about *const members[] = {
#define EXCHANGE(name) &tally_exchange_##name.about,
#include "parallel/exchange/list.def"
#undef EXCHANGE
    NULL};

const tally_family tally_exchange_family = {
    .name = "exchange",
    .flag = "--exchange",
    .brief = "gradient synchronization: how the ranks combine their gradients",
    .members = members,
};

tally_status tally_register_exchange(const tally_exchange_ops *ops)
{
    return tally_family_register(&tally_exchange_family, &ops->about);
}

/* The plan tiles the vector, cut where words of bits are cut. */
static void check_plan(const tally_exchange *x)
{
    size_t at = 0;

    for (size_t k = 0; k < x->plan_count; k++) {
        assert(x->plan[k].first == at && at % 64 == 0);
        at += x->plan[k].count;
    }
    assert(at == x->layout->length);
    (void)at;
}

tally_status tally_exchange_open_with(tally_exchange *x, const tally_exchange_ops *ops)
{
    check_plan(x);
    TALLY_TRY(tally_network_measure(x->comm));
    x->ops = ops;
    x->channel = TALLY_EXCHANGE;
    /* One with optional state opens the slots that its options use. */
    if (!tally_provides(&ops->about, NULL, "optional_state"))
        TALLY_TRY(tally_state_open(&x->state, ops->about.slots, x->layout));
    x->counted = calloc(x->plan_count, sizeof *x->counted);
    if (!x->counted)
        return TALLY_FAIL(MEMORY, "no memory for the byte counts of %zu buckets",
                          x->plan_count);
    x->comm->meter[x->channel] = (tally_meter){x->plan_count, x->counted};
    return ops->open ? ops->open(x) : TALLY_OK;
}

tally_status tally_exchange_open(tally_exchange *x, const char *spec, tally_comm *comm,
                                 const tally_layout *layout, const tally_span *plan,
                                 size_t plan_count, uint64_t seed)
{
    const tally_about *about;

    *x = (tally_exchange){.codec = x->codec ? x->codec : "fp32",
                          .aggregate = x->aggregate ? x->aggregate : "mean",
                          .in_place = x->in_place,
                          .for_first = x->for_first,
                          .tamper = x->tamper,
                          .tamper_context = x->tamper_context,
                          .comm = comm,
                          .layout = layout,
                          .plan = plan,
                          .plan_count = plan_count,
                          .seed = seed};
    TALLY_TRY(tally_family_open(&tally_exchange_family, spec, &about, &x->options));
    return tally_exchange_open_with(x, (const tally_exchange_ops *)about);
}

tally_status tally_exchange_open_sum(tally_exchange *x, tally_sum *sum, size_t number,
                                     tally_sum_choice choice, size_t count)
{
    choice.buckets = x->plan_count;
    TALLY_TRY(tally_sum_open_as(sum, x->comm, x->channel, (int)number, &choice, count));
    if (sum->algorithm == TALLY_SUM_NATIVE || sum->algorithm == TALLY_SUM_SHM)
        x->certainty = TALLY_MODELLED;
    return TALLY_OK;
}

void tally_exchange_close(tally_exchange *x)
{
    if (!x->ops) return;
    if (x->ops->close) x->ops->close(x);
    tally_meter *meter = &x->comm->meter[x->channel];
    if (meter->sent == x->counted) *meter = (tally_meter){0};
    free(x->counted);
    tally_aggregate_close(&x->aggregator);
    tally_state_close(&x->state);
    tally_options_close(&x->ops->about, x->options);
    *x = (tally_exchange){0};
}

static tally_status find_member(const tally_family *family, const char *spec,
                                const tally_about **about)
{
    char name[64];

    snprintf(name, sizeof name, "%.*s", (int)strcspn(spec, ":"), spec);
    return tally_family_find(family, name, about);
}

tally_status tally_exchange_is_whole(const char *spec, const char *aggregate,
                                     bool *whole)
{
    const tally_about *exchange, *member;

    TALLY_TRY(find_member(&tally_exchange_family, spec, &exchange));
    TALLY_TRY(find_member(&tally_aggregate_family, aggregate, &member));
    *whole = ((const tally_exchange_ops *)(const void *)exchange)->whole ||
             (((const tally_exchange_ops *)(const void *)exchange)->codes &&
              ((const tally_aggregate_ops *)(const void *)member)->sums);
    return TALLY_OK;
}

/* An exchange with the option `bucket` aggregates the means of that many ranks each. */
static tally_status check_aggregate(const tally_about *exchange, const void *options,
                                    const char *spec, size_t ranks)
{
    char text[TALLY_OPTION_TEXT_MOST];
    const tally_about *about;
    uint64_t bucket = 1;

    if (!tally_text_count(tally_options_get(exchange, options, "bucket", text),
                          &bucket) ||
        !bucket)
        bucket = 1;
    tally_aggregate a = {.n = (ranks + (size_t)bucket - 1) / (size_t)bucket,
                         .bucket = (size_t)bucket};

    TALLY_TRY(tally_family_open(&tally_aggregate_family, spec, &about, &a.options));
    a.ops = (const void *)about;
    tally_status status = a.ops->check ? a.ops->check(&a) : TALLY_OK;
    tally_options_close(about, a.options);
    return status;
}

tally_status tally_exchange_check_ranks(const char *spec, const char *aggregate,
                                        size_t ranks)
{
    const tally_about *about;
    void *options;
    tally_status status = TALLY_OK;

    TALLY_TRY(tally_family_open(&tally_exchange_family, spec, &about, &options));
    const tally_exchange_ops *ops = (const void *)about;

    if (ops == &tally_exchange_vote) status = tally_vote_check_ranks(options, ranks);
    if (ops->codes) status = check_aggregate(about, options, aggregate, ranks);
    tally_options_close(about, options);
    return status;
}

void tally_view_numbers(tally_view view, tally_span s, tally_real *v)
{
    if (view.bits)
        tally_bits_expand(view.bits, view.mask, s, view.scale, v);
    else if (view.values != v)
        tally_vector_copy(view.values + s.first, s.count, v + s.first);
}

tally_status tally_exchange_room(tally_exchange *x, tally_real **v)
{
    *v = NULL;
    return x->in_place && x->ops->room ? x->ops->room(x, v) : TALLY_OK;
}

tally_span tally_exchange_part(const tally_exchange *x, size_t k, tally_span left,
                               tally_view *agreed)
{
    return x->in_place && x->ops->part ? x->ops->part(x, k, left, agreed) : left;
}

tally_status tally_exchange_all(tally_exchange *x, uint64_t step, tally_real *v)
{
    tally_real *at;

    TALLY_TRY(tally_exchange_room(x, &at));
    if (at)
        tally_vector_copy(v, x->layout->length, at);
    else
        at = v;
    for (size_t k = 0; k < x->plan_count; k++)
        TALLY_TRY(x->ops->start(x, k, step, (tally_view){.values = at}));
    for (size_t k = 0; k < x->plan_count; k++) {
        tally_view agreed = {0};

        TALLY_TRY(x->ops->finish(x, k, &agreed));
        for (tally_span left = x->plan[k], s; left.count > 0;
             left.first += s.count, left.count -= s.count) {
            s = tally_exchange_part(x, k, left, &agreed);
            tally_view_numbers(agreed, s, v);
        }
    }
    return TALLY_OK;
}

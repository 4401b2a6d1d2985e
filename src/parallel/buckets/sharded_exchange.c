/* sharded_exchange.c — an all-reduce whose second half carries the updated weights.
 *
 *     start, finish   reduce-scatter of a bucket of the gradient, during the backward pass
 *     gather          all-gather of that bucket of the weights, during the next updates
 *
 * Sent: 2 (n - 1) / n of the vector, as by a ring all-reduce.  The sums are in rank order,
 * and have the bits of exchange `ordered`.  The buckets take turns in a few inboxes: one
 * for each would cost nearly as much memory as the gradient.
 *
 * In two levels, the reduce-scatter runs within each host and then between hosts, and the
 * all-gather in the opposite order.  The sums are then in the order of the hosts. */

#include "parallel/buckets/sharded_exchange.h"

#include "base/scalar.h"
#include "comm/collective/shards.h"
#include "comm/two_level.h"
#include "parallel/exchange/exchange.h"

#include <stdlib.h>

enum { INBOX_BYTES = 16 << 20 }; /* of all inboxes, unless two need more */

typedef struct bucket {
    tally_span slice; /* what this rank exchanges with its peers */
    shard_transfer scatter, gather;
    shard_transfer host_scatter,
        host_gather; /* unless the rank is alone or the form flat */
} bucket;

typedef struct transfers {
    two_level levels;
    tally_real *inboxes; /* owned */
    bucket buckets[];
} transfers;

static bool has_host_level(const transfers *t)
{
    return t->levels.host.size > 1;
}

/* *each <- the values of an inbox.  Returns their number. */
static size_t count_inboxes(const tally_exchange *x, size_t *each)
{
    *each = 1;
    for (size_t k = 0; k < x->plan_count; k++) {
        size_t values = reduce_scatter_inbox(x->comm, x->plan[k].count);

        if (values > *each) *each = values;
    }
    size_t count = INBOX_BYTES / sizeof(tally_real) / *each;

    if (count < 2) count = 2;
    return count < x->plan_count ? count : x->plan_count;
}

size_t sharded_exchange_bytes(const tally_exchange *x)
{
    size_t each, inboxes = count_inboxes(x, &each);

    return inboxes * each * sizeof(tally_real);
}

tally_span sharded_exchange_slice(const tally_exchange *x, size_t k)
{
    const transfers *t = x->inner;
    const tally_group peers = t ? t->levels.peers : tally_group_all(x->comm);
    const tally_span s = t ? t->buckets[k].slice : x->plan[k],
                     own = tally_sharded_shard(peers.me, peers.owners, s.count);

    return (tally_span){s.first + own.first, own.count};
}

static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    transfers *t = x->inner;
    bucket *b = &t->buckets[k];

    (void)step;
    if (has_host_level(t))
        TALLY_TRY(shard_transfer_start(&b->host_scatter, v.values + x->plan[k].first));
    return shard_transfer_start(&b->scatter, v.values + b->slice.first);
}

static tally_status finish(tally_exchange *x, size_t k, tally_view *sum)
{
    bucket *b = &((transfers *)x->inner)->buckets[k];

    TALLY_TRY(tally_task_wait(&b->scatter.task));
    *sum = (tally_view){.values = b->scatter.v - b->slice.first};
    return TALLY_OK;
}

tally_status sharded_exchange_gather(tally_exchange *x, size_t k, tally_real *w)
{
    transfers *t = x->inner;
    bucket *b = &t->buckets[k];

    TALLY_TRY(shard_transfer_start(&b->gather, w + b->slice.first));
    return has_host_level(t)
               ? shard_transfer_start(&b->host_gather, w + x->plan[k].first)
               : TALLY_OK;
}

tally_status sharded_exchange_wait(tally_exchange *x)
{
    transfers *t = x->inner;

    for (size_t k = x->plan_count; k-- > 0;)
        TALLY_TRY(tally_task_wait(has_host_level(t) ? &t->buckets[k].host_gather.task
                                                    : &t->buckets[k].gather.task));
    return TALLY_OK;
}

static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    const transfers *t = x->inner;
    const bucket *b = &t->buckets[k];
    tally_billed slice = {bill, b->slice, NULL}, whole = {bill, x->plan[k], NULL};

    (void)step;
    reduce_scatter_tell(&b->scatter, tally_bill_values, &slice);
    all_gather_tell(&b->gather, tally_bill_values, &slice);
    if (!has_host_level(t)) return;
    reduce_scatter_tell(&b->host_scatter, tally_bill_values, &whole);
    all_gather_tell(&b->host_gather, tally_bill_values, &whole);
}

/* ---- open and close ---- */

/* earlier: the previous user of the inbox, or NULL. */
static tally_status open_bucket(tally_exchange *x, size_t k, tally_real *inbox,
                                const tally_task *earlier)
{
    transfers *t = x->inner;
    bucket *b = &t->buckets[k];
    const int tag = TALLY_TAG(x->channel, 2 * k);

    b->slice = two_level_slice(&t->levels, x->plan[k]);
    const shard_layout host = {t->levels.host, x->plan[k].count},
                       peers = {t->levels.peers, b->slice.count};

    TALLY_TRY(reduce_scatter_open_among(&b->scatter, x->comm, tag, &peers, inbox));
    TALLY_TRY(
        two_level_is_flat(&t->levels)
            ? all_gather_open(&b->gather, x->comm, tag + 1, peers.n, x->plan_count)
            : all_gather_open_among(&b->gather, x->comm, tag + 1, &peers));
    b->scatter.after = has_host_level(t) ? &b->host_scatter.task : earlier;
    if (!has_host_level(t)) return TALLY_OK;
    TALLY_TRY(reduce_scatter_open_among(&b->host_scatter, x->comm, tag, &host, inbox));
    TALLY_TRY(all_gather_open_among(&b->host_gather, x->comm, tag + 1, &host));
    b->host_scatter.after = earlier;
    b->host_gather.after = &b->gather.task;
    return TALLY_OK;
}

/* The values of an inbox that serves both levels of any bucket. */
static size_t inbox_values(const tally_exchange *x, const two_level *l)
{
    size_t max = 1;

    for (const tally_span *s = x->plan; s < x->plan + x->plan_count; s++) {
        const shard_layout host = {l->host, s->count},
                           peers = {l->peers, two_level_slice(l, *s).count};

        max = tally_max(max, tally_max(reduce_scatter_inbox_among(&host),
                                       reduce_scatter_inbox_among(&peers)));
    }
    return max;
}

static void close(tally_exchange *x)
{
    transfers *t = x->inner;

    if (!t) return;
    for (bucket *b = t->buckets; b < t->buckets + x->plan_count; b++) {
        shard_transfer_close(&b->host_gather);
        shard_transfer_close(&b->gather);
        shard_transfer_close(&b->scatter);
        shard_transfer_close(&b->host_scatter);
    }
    two_level_close(&t->levels);
    free(t->inboxes);
    free(t);
}

static const tally_exchange_ops ops = {
    .about = {.name = "reduce-scatter",
              .brief = "reduce-scatter of the gradient and all-gather of the weights",
              .paper = "arXiv:1910.02054"},
    .bytes = "4 (d - s) + 4 (n - 1) s, s = values of the rank's shard",
    .form = TALLY_NUMBERS,
    .start = start,
    .finish = finish,
    .wire = wire,
    .close = close,
};

/* The last bucket starts first. */
tally_status sharded_exchange_open(tally_exchange *x, bool wants_two_levels)
{
    const size_t count = x->plan_count, inboxes = count_inboxes(x, &(size_t){0});

    TALLY_TRY(tally_exchange_open_with(x, &ops));
    transfers *t = x->inner = calloc(1, sizeof *t + count * sizeof *t->buckets);

    if (!t) return TALLY_FAIL(MEMORY, "no memory for %zu buckets", count);
    TALLY_TRY(two_level_open(&t->levels, x->comm, wants_two_levels));
    const size_t each = inbox_values(x, &t->levels);

    t->inboxes = tally_allocate(inboxes * each, sizeof *t->inboxes);
    if (!t->inboxes)
        return TALLY_FAIL(MEMORY, "no memory to reduce-scatter %zu buckets", count);
    for (size_t k = 0; k < count; k++)
        TALLY_TRY(open_bucket(
            x, k, t->inboxes + k % inboxes * each,
            k + inboxes < count ? &t->buckets[k + inboxes].scatter.task : NULL));
    return TALLY_OK;
}

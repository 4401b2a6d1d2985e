/* sharded_exchange.c — an all-reduce whose second half carries the updated weights.
 *
 *     start, finish   reduce-scatter of a bucket of the gradient, during the backward pass
 *     gather          all-gather of that bucket of the weights, during the next updates
 *
 * Sent: 2 (n - 1) / n of the vector, as by a ring all-reduce.  The sums are in rank order,
 * and have the bits of exchange `ordered`.  The buckets take turns in a few inboxes: one
 * for each would cost nearly as much memory as the gradient. */

#include "parallel/buckets/sharded_exchange.h"

#include "comm/collective/shards.h"
#include "parallel/exchange/exchange.h"

#include <stdlib.h>

enum { INBOX_BYTES = 16 << 20 }; /* of all inboxes, unless two need more */

typedef struct transfers {
    tally_real *inboxes; /* owned */

    struct {
        shard_transfer scatter, gather;
    } bucket[];
} transfers;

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

/* The last bucket starts first. */
static tally_status open(tally_exchange *x)
{
    size_t each, inboxes = count_inboxes(x, &each), count = x->plan_count;
    transfers *t = calloc(1, sizeof *t + count * sizeof *t->bucket);

    x->inner = t;
    if (t) t->inboxes = tally_allocate(inboxes * each, sizeof *t->inboxes);
    if (!t || !t->inboxes)
        return TALLY_FAIL(MEMORY, "no memory to reduce-scatter %zu buckets", count);
    for (size_t k = 0; k < count; k++) {
        int tag = TALLY_TAG(x->channel, 2 * k);

        TALLY_TRY(reduce_scatter_open(
            &t->bucket[k].scatter, x->comm, tag, x->plan[k].count,
            t->inboxes + k % inboxes * each,
            k + inboxes < count ? &t->bucket[k + inboxes].scatter : NULL));
        TALLY_TRY(all_gather_open(&t->bucket[k].gather, x->comm, tag + 1,
                                  x->plan[k].count, count));
    }
    return TALLY_OK;
}

static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    transfers *t = x->inner;

    (void)step;
    return shard_transfer_start(&t->bucket[k].scatter, v.values + x->plan[k].first);
}

static tally_status finish(tally_exchange *x, size_t k, tally_view *sum)
{
    transfers *t = x->inner;

    TALLY_TRY(tally_task_wait(&t->bucket[k].scatter.task));
    *sum = (tally_view){.values = t->bucket[k].scatter.v - x->plan[k].first};
    return TALLY_OK;
}

/* With answers of no bytes, a sharded reduction is a reduce-scatter. */
static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    const transfers *t = x->inner;
    tally_billed of = {bill, x->plan[k], NULL};

    (void)step;
    tally_sharded_tell(tally_group_all(x->comm), of.span.count, sizeof(tally_real), 0,
                       tally_bill_values, &of);
    all_gather_tell(&t->bucket[k].gather, tally_bill_values, &of);
}

static void close(tally_exchange *x)
{
    transfers *t = x->inner;

    if (!t) return;
    for (size_t k = 0; k < x->plan_count; k++) {
        shard_transfer_close(&t->bucket[k].scatter);
        shard_transfer_close(&t->bucket[k].gather);
    }
    free(t->inboxes);
    free(t);
}

tally_status sharded_exchange_gather(tally_exchange *x, size_t k, tally_real *w)
{
    transfers *t = x->inner;

    return shard_transfer_start(&t->bucket[k].gather, w + x->plan[k].first);
}

tally_status sharded_exchange_wait(tally_exchange *x)
{
    transfers *t = x->inner;

    for (size_t k = x->plan_count; k-- > 0;)
        TALLY_TRY(tally_task_wait(&t->bucket[k].gather.task));
    return TALLY_OK;
}

const tally_exchange_ops tally_sharded_exchange = {
    .about = {.name = "reduce-scatter",
              .brief = "reduce-scatter of the gradient and all-gather of the weights",
              .paper = "arXiv:1910.02054"},
    .bytes = "4 (d - s) + 4 (n - 1) s, s = values of the rank's shard",
    .form = TALLY_NUMBERS,
    .open = open,
    .start = start,
    .finish = finish,
    .wire = wire,
    .close = close,
};

/* sampler.c — which rows a step takes, and who of the ranks takes them.
 *
 *     held out      P(0; i), i in [train, rows)      P(0; .) keyed by the seed alone
 *     epoch e       P(0; Q(e; 0)), P(0; Q(e; 1)), ...  Q(e; .) permutes [0, train)
 *     step k of it  positions [k G, min((k + 1) G, train)), G = batch * size
 *     rank r        block r of those positions
 *
 *     anew          step k: positions [0, G) of Q(k; .)
 *     owned         the same inside block r of the rows, which is rank r's for good
 *
 * P and Q are keyed permutations (kernels/random/random.h), so any rank can tell the rows of any
 * step of any rank: no table, no state, no message.  The positions of a step depend on
 * G alone, not on how many ranks share them.
 *
 * Cost: one permuted index a row, two with rows held out.  128 rows of 60,000 took 3.4
 * and 7.3 us on one core of 2.1 GHz; 128 of 1,437, further below a power of four, 12
 * and 25.  Rows are not weighted and never repeated within an epoch.
 *
 * With shards a rank takes its own rows alone, in an order that is new each time that it
 * has seen them all; anew, a batch of them in an order that is new in each step.
 *
 * With a block order, data/order takes the place of P and Q. */

#include "tally/source.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/text.h"
#include "data/order/order.h"
#include "data/source.h"
#include "kernels/random/random.h"

#include <assert.h>

tally_status tally_sampler_open(tally_sampler *p, const tally_source *s, uint64_t seed,
                                uint64_t validate, uint64_t batch, int size)
{
    unsigned long long rows = s->train_count, held = validate, each = batch;
    uint64_t train = s->train_count - validate;

    *p = (tally_sampler){0};
    if (validate > 0 && s->validate_count > 0)
        return TALLY_FAIL(
            OPTION,
            "validate=%llu, but the data has its own validation set of %zu "
            "sample%s, expected 0%s",
            held, s->validate_count, tally_text_plural(s->validate_count),
            s->ops && tally_provides(&s->ops->about, NULL, "graph_nodes")
                ? "; --data.validate sets the size for a graph"
                : "");
    if (validate > 0 && s->overlaps)
        return TALLY_FAIL(OPTION,
                          "validate=%llu: the samples of this text overlap, so "
                          "validation samples would also be trained on; use "
                          "--data.validate 0.05 to hold out a part of the text",
                          held);
    if (validate >= s->train_count)
        return TALLY_FAIL(OPTION,
                          "validate=%llu leaves none of the %llu training sample%s",
                          held, rows, tally_text_plural(rows));
    if (size < 1)
        return TALLY_FAIL(OPTION, "a sampler for %d ranks, expected 1 or more", size);
    if (batch > SIZE_MAX / (uint64_t)size)
        return TALLY_FAIL(OPTION,
                          "batch size %llu for %d ranks is not in [0, 2^64 / ranks)",
                          each, size);
    if (batch == 0) batch = train / (uint64_t)size + (train % (uint64_t)size != 0);
    *p = (tally_sampler){.seed = seed,
                         .train_count = train,
                         .validate_count = validate + s->validate_count,
                         .held_out = validate,
                         .test_count = s->test_count,
                         .batch = batch,
                         .size = size,
                         .apart = seed};
    return TALLY_OK;
}

uint64_t tally_sampler_steps(const tally_sampler *p)
{
    uint64_t together = p->batch * (uint64_t)p->size;

    return p->train_count / together + (p->train_count % together != 0);
}

/* ---- rows of one's own ---- */

/* Rows that a rank with rows of its own takes in a step: all of them once, then again. */
static tally_span own_rows(const tally_sampler *p, uint64_t step, size_t owner)
{
    uint64_t count = p->shards->count[owner],
             rounds = (count + p->batch - 1) / p->batch;
    uint64_t first = count && !p->anew ? step % rounds * p->batch : 0;

    return (tally_span){first, count - first < p->batch ? count - first : p->batch};
}

/* ---- rows that are dealt in each step ---- */

/* Positions [first, first + count) in a permutation of rows [from, from + rows). */
typedef struct draw {
    uint64_t from, rows, first, count;
    uint64_t permutation; /* its number */
} draw;

/* Where step k of an epoch of `steps` begins, if they divide n rows evenly. */
static uint64_t begin_of(uint64_t n, uint64_t k, uint64_t steps)
{
    return n / steps * k + tally_min(k, n % steps);
}

static draw draw_own(const tally_sampler *p, uint64_t step, int rank)
{
    const uint64_t joined = tally_max(p->joined, 1);
    tally_span own = tally_shard(p->train_count, rank, p->size);
    uint64_t steps = tally_sampler_steps(p), k = step % steps;
    draw d = {.from = own.first, .rows = own.count};

    if (p->anew) {
        d.count = tally_min(own.count, joined * p->batch);
    } else {
        d.first = begin_of(own.count, k, steps);
        d.count = begin_of(own.count, tally_min(k + joined, steps), steps) - d.first;
    }
    d.permutation =
        (p->anew ? step : step / steps) * (uint64_t)p->size + (uint64_t)rank;
    return d;
}

/* What all ranks take together. */
static draw draw_all(const tally_sampler *p, uint64_t step)
{
    uint64_t together = p->batch * (uint64_t)p->size, steps = tally_sampler_steps(p);
    draw d = {.rows = p->train_count,
              .first = p->anew ? 0 : step % steps * together,
              .permutation = p->anew ? step : step / steps};

    d.count = tally_min(d.rows - d.first, tally_max(p->joined, 1) * together);
    return d;
}

static draw draw_of(const tally_sampler *p, uint64_t step, int rank)
{
    if (p->owned) return draw_own(p, step, rank);
    draw d = draw_all(p, step);
    tally_span mine = tally_shard(d.count, rank, p->size);

    d.first += mine.first;
    d.count = mine.count;
    return d;
}

/* ---- rows in block order ---- */

static order_shuffle *shuffle_of(const tally_sampler *p)
{
    return tally_sampler_order(p) && !p->anew ? p->shards->order->shuffle : NULL;
}

/* The last batch of an epoch is divided as a full one, so that a rank keeps to its lanes. */
static shuffle_batch batch_of(const tally_sampler *p, uint64_t step, int rank)
{
    if (tally_sampler_is_partitioned(p)) {
        const tally_span own = own_rows(p, step, (size_t)rank);
        const uint64_t steps = (p->shards->count[rank] + p->batch - 1) / p->batch;

        return (shuffle_batch){
            step / steps, own.first, own.count, {0, own.count}
        };
    }
    const draw d = draw_all(p, step);
    const uint64_t each = p->batch * (p->joined ? p->joined : 1);

    return (shuffle_batch){
        d.permutation,
        d.first,
        each * (uint64_t)p->size,
        {each * (uint64_t)rank, each}
    };
}

uint64_t tally_sampler_partner(const tally_sampler *p, uint64_t step, uint64_t row,
                               double u)
{
    const tally_order *order = p->shards->order;
    shuffle_batch batch =
        batch_of(p, step, order->host ? order->rank - (order->ranks - p->size) : 0);

    batch.part = (tally_span){0, batch.count};
    return order_shuffle_partner(order->shuffle, batch, row, u);
}

/* ---- any order ---- */

uint64_t tally_sampler_count(const tally_sampler *p, uint64_t step, int rank)
{
    if (tally_sampler_is_partitioned(p)) return own_rows(p, step, (size_t)rank).count;
    if (shuffle_of(p))
        return order_shuffle_count(shuffle_of(p), batch_of(p, step, rank));
    return draw_of(p, step, rank).count;
}

uint64_t tally_sampler_global(const tally_sampler *p, uint64_t step)
{
    const bool is_partitioned = tally_sampler_is_partitioned(p);
    uint64_t sum = 0;

    if (!is_partitioned && !p->owned) return draw_all(p, step).count;
    for (int r = 0; r < p->size; r++)
        sum += is_partitioned ? own_rows(p, step, (size_t)r).count
                              : draw_own(p, step, r).count;
    return sum;
}

/* The row of the training set that is number i of the rows in use, [0, train), or of
 * the held out ones, [train, train + held out). */
static uint64_t row_of(const tally_sampler *p, uint64_t i)
{
    if (tally_sampler_order(p))
        return tally_order_row(p->shards->order, TALLY_TRAIN, i);
    if (p->held_out == 0) return i;
    return tally_random_permute(p->apart, TALLY_FOR_HOLDOUT, 0,
                                p->train_count + p->held_out, i);
}

static size_t take_own_rows(const tally_sampler *p, tally_shards_turn t, uint64_t *rows)
{
    const tally_shards *h = p->shards;
    const uint64_t *its = h->mine + (h->first ? h->first[t.owner] : 0);
    uint64_t count = h->count[t.owner];
    tally_span mine = own_rows(p, t.step, t.owner);
    uint64_t time = count ? t.step / ((count + p->batch - 1) / p->batch) : 0;
    tally_purpose purpose = p->anew ? TALLY_FOR_DRAWS : TALLY_FOR_ORDER;

    if (p->anew) time = t.step * h->ranks + t.owner;
    for (size_t i = 0; i < mine.count; i++)
        rows[i] = row_of(
            p,
            its[tally_random_permute(p->seed, purpose, time, count, mine.first + i)]);
    return mine.count;
}

static size_t take_rows(const tally_sampler *p, draw d, uint64_t *rows)
{
    tally_purpose purpose = p->anew ? TALLY_FOR_DRAWS : TALLY_FOR_ORDER;

    for (size_t i = 0; i < d.count; i++)
        rows[i] =
            row_of(p, d.from + tally_random_permute(p->seed, purpose, d.permutation,
                                                    d.rows, d.first + i));
    return d.count;
}

size_t tally_sampler_train(const tally_sampler *p, uint64_t step, int rank,
                           uint64_t *rows)
{
    if (shuffle_of(p))
        return order_shuffle_take(shuffle_of(p), batch_of(p, step, rank), rows);
    if (p->shards && p->shards->turn) return take_own_rows(p, *p->shards->turn, rows);
    if (tally_sampler_is_partitioned(p))
        return take_own_rows(p, (tally_shards_turn){(size_t)rank, step}, rows);
    return take_rows(p, draw_of(p, step, rank), rows);
}

void tally_sampler_span(const tally_sampler *p, uint64_t step, tally_span positions,
                        uint64_t *rows)
{
    draw d = draw_all(p, step);

    assert(!tally_sampler_is_partitioned(p) && !p->owned &&
           positions.first + positions.count <= d.count);
    if (shuffle_of(p)) {
        order_shuffle_take(shuffle_of(p),
                           (shuffle_batch){d.permutation, d.first, d.count, positions},
                           rows);
        return;
    }
    d.first += positions.first;
    d.count = positions.count;
    take_rows(p, d, rows);
}

static tally_span share_of(const tally_sampler *p, tally_split split, int rank)
{
    const uint64_t count[] = {[TALLY_TRAIN] = p->train_count,
                              [TALLY_VALIDATE] = p->validate_count,
                              [TALLY_TEST] = p->test_count};

    return tally_sampler_order(p)
               ? tally_order_share(p->shards->order, split, rank, p->size)
               : tally_shard(count[split], rank, p->size);
}

uint64_t tally_sampler_share(const tally_sampler *p, tally_split split, int rank)
{
    return share_of(p, split, rank).count;
}

void tally_sampler_rows(const tally_sampler *p, tally_split split, int rank,
                        uint64_t first, size_t n, uint64_t *rows)
{
    tally_span mine = share_of(p, split, rank);

    assert(first <= mine.count && n <= mine.count - first);
    for (size_t k = 0; k < n; k++) {
        uint64_t i = mine.first + first + k;

        if (tally_sampler_order(p))
            i = tally_order_row(p->shards->order, split, i);
        else if (split == TALLY_TRAIN)
            i = row_of(p, i);
        else if (split == TALLY_VALIDATE && p->held_out)
            i = row_of(p, p->train_count + i);
        rows[k] = i;
    }
}

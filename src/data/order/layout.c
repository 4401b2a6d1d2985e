/* layout.c — numbers the samples of each split block by block.
 *
 * Every block gives the same fraction of its rows to the validation set.  With many blocks these
 * are consecutive rows from a random place, so that validation reads little else.  With few blocks,
 * whose rows may be sorted, they are a random subset. */

#include "data/order/layout.h"

#include "kernels/random/random.h"

#include <assert.h>
#include <stdlib.h>

enum { MANY_BLOCKS = 256 }; /* of one host */

static int compare_blocks(const void *a, const void *b)
{
    const tally_block_extent *x = &((const order_block *)a)->extent,
                             *y = &((const order_block *)b)->extent;

    if (x->host != y->host) return x->host - y->host;
    if (x->lane != y->lane) return x->lane - y->lane;
    return (x->first > y->first) - (x->first < y->first);
}

static tally_status allocate(order_split *split, size_t blocks)
{
    split->block = calloc(blocks + 1, sizeof *split->block);
    if (!split->block)
        return TALLY_FAIL(MEMORY, "no memory for the order of %zu blocks", blocks);
    split->blocks = blocks;
    return TALLY_OK;
}

/* Rows that are not in a store are in memory, and count as one block. */
static tally_status list_blocks(order_split *split, const tally_source *s,
                                tally_split which, uint64_t rows)
{
    const tally_block_extent whole = {.rows = rows, .host = -1};
    size_t count;
    const tally_block_extent *extents = tally_source_extents(s, which, &count);

    if (!count || extents[count - 1].first + extents[count - 1].rows != rows) {
        extents = &whole;
        count = rows > 0;
    }
    TALLY_TRY(allocate(split, count));
    for (size_t i = 0; i < count; i++)
        split->block[i] = (order_block){.extent = extents[i], .count = extents[i].rows};
    qsort(split->block, count, sizeof *split->block, compare_blocks);
    return TALLY_OK;
}

static uint64_t random_below(uint64_t seed, uint64_t which, uint64_t n)
{
    return tally_random_permute(seed, TALLY_FOR_HOLDOUT, which, n, 0);
}

static void arrange_rows(order_split *train, uint64_t seed)
{
    for (size_t first = 0, end = 0; first < train->blocks; first = end) {
        while (end < train->blocks &&
               train->block[end].extent.host == train->block[first].extent.host)
            end++;
        for (size_t i = first; i < end; i++) {
            order_block *b = &train->block[i];

            b->is_permuted = end - first < MANY_BLOCKS;
            b->key = random_below(seed, 1 + i - first,
                                  b->is_permuted ? UINT32_MAX : b->extent.rows);
        }
    }
}

/* Rounding errors are carried from block to block, so the total is exact. */
static tally_status hold_out(order_split *train, order_split *validation,
                             const tally_sampler *p)
{
    const uint64_t rows = p->train_count + p->held_out;
    __extension__ unsigned __int128 carry = random_below(p->apart, 0, rows);

    TALLY_TRY(allocate(validation, train->blocks));
    for (size_t i = 0; i < train->blocks; i++) {
        order_block *b = &train->block[i], *held = &validation->block[i];

        carry += __extension__(unsigned __int128) b->count * p->held_out;
        *held = *b;
        held->count = (uint64_t)(carry / rows);
        carry %= rows;
        b->count -= held->count;
        held->skipped = b->count;
    }
    return TALLY_OK;
}

static void number_samples(order_split *split)
{
    size_t kept = 0;

    for (size_t i = 0; i < split->blocks; i++) {
        order_block b = split->block[i];

        if (!b.count) continue;
        b.index = split->count;
        split->count += b.count;
        split->bytes += b.extent.bytes;
        split->block[kept++] = b;
    }
    split->blocks = kept;
}

tally_status order_layout_open(order_layout *l, const tally_source *s,
                               const tally_sampler *p)
{
    order_split *train = &l->of[TALLY_TRAIN], *validation = &l->of[TALLY_VALIDATE];

    *l = (order_layout){0};
    TALLY_TRY(list_blocks(train, s, TALLY_TRAIN, s->train_count));
    TALLY_TRY(list_blocks(&l->of[TALLY_TEST], s, TALLY_TEST, p->test_count));
    arrange_rows(train, p->apart);
    TALLY_TRY(p->held_out
                  ? hold_out(train, validation, p)
                  : list_blocks(validation, s, TALLY_VALIDATE, p->validate_count));
    for (tally_split split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        number_samples(&l->of[split]);
    return TALLY_OK;
}

void order_layout_close(order_layout *l)
{
    for (tally_split split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        free(l->of[split].block);
    *l = (order_layout){0};
}

const order_block *order_block_at(const order_split *split, uint64_t index)
{
    size_t low = 0, high = split->blocks;

    assert(index < split->count);
    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;

        *(split->block[middle].index <= index ? &low : &high) = middle;
    }
    return &split->block[low];
}

uint64_t order_block_row(const order_block *b, uint64_t index)
{
    const uint64_t i = index - b->index + b->skipped, rows = b->extent.rows;

    return b->extent.first +
           (b->is_permuted ? tally_random_permute(b->key, TALLY_FOR_HOLDOUT, 0, rows, i)
                           : (b->key + i) % rows);
}

void order_repeat_block(order_split *split, uint64_t index)
{
    const tally_block_extent extent = order_block_at(split, index)->extent;

    for (order_block *b = split->block; b < split->block + split->blocks; b++) {
        b->extent = (tally_block_extent){
            .first = extent.first, .rows = extent.rows, .host = -1};
        b->is_permuted = false;
    }
}

/* The first index of this host or of a later one. */
static uint64_t host_start(const order_split *split, int host)
{
    size_t low = 0, high = split->blocks;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (split->block[middle].extent.host < host)
            low = middle + 1;
        else
            high = middle;
    }
    return low < split->blocks ? split->block[low].index : split->count;
}

tally_span order_host_span(const order_split *split, int host)
{
    if (!split->blocks || split->block->extent.host < 0)
        return (tally_span){0, split->count};
    const uint64_t first = host_start(split, host);

    return (tally_span){first, host_start(split, host + 1) - first};
}

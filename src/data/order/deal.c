/* deal.c — rearranges a split so that every range of its samples is a fair sample.
 *
 *     block b of a store is sorted by the fractional part of b / golden ratio
 *
 * The blocks of any range of this key are spread evenly over the input, however it is sorted and
 * divided into files.  The key depends on nothing else, so a rank's validation samples lie in the
 * blocks that it trains on.
 *
 * A block with more than a thousandth of its host's samples would dominate a lane.  It is cut into
 * slices, which are dealt in the same way.  Data below about 16 MB has only such blocks. */

#include "base/scalar.h"
#include "base/strbuf.h"
#include "data/order/layout.h"

#include <assert.h>
#include <stdlib.h>

enum { MIN_UNCUT_BLOCKS = 1000, SLICES = 8192 }; /* of one host */

static uint64_t golden_key(uint64_t i)
{
    return i * UINT64_C(0x9e3779b97f4a7c15);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_rows(const void *a, const void *b)
{
    const order_block *x = a, *y = b;

    return x->extent.host != y->extent.host
               ? x->extent.host - y->extent.host
               : compare_numbers(x->extent.first, y->extent.first);
}

/* The field `index` holds the key until the samples are numbered again. */
static int compare_keys(const void *a, const void *b)
{
    const order_block *x = a, *y = b;

    return x->extent.host == y->extent.host && x->index != y->index
               ? compare_numbers(x->index, y->index)
               : compare_rows(a, b);
}

/* Appends the blocks [first, end) of one host, or their slices, with their keys. */
static void add_host(tally_strbuf *list, const order_block *first,
                     const order_block *end, bool may_cut)
{
    uint64_t samples = 0, slices = 0;

    for (const order_block *b = first; b < end; b++)
        samples += b->count;
    for (const order_block *b = first; b < end; b++) {
        const bool is_cut = may_cut && b->count > samples / MIN_UNCUT_BLOCKS;
        const int parts =
            is_cut ? (int)tally_divide_up(b->count, tally_divide_up(samples, SLICES))
                   : 1;

        for (int i = 0; i < parts; i++) {
            const tally_span part = tally_shard(b->count, i, parts);
            order_block slice = *b;

            slice.index = golden_key(is_cut ? slices++ : b->extent.block);
            slice.skipped += part.first;
            slice.count = part.count;
            tally_strbuf_add(list, &slice, sizeof slice);
        }
    }
}

static tally_status deal_split(order_split *split, bool may_cut)
{
    const order_block *end = split->block + split->blocks;
    TALLY_SCOPED_STRBUF list = {0};
    uint64_t index = 0;

    qsort(split->block, split->blocks, sizeof *split->block, compare_rows);
    for (const order_block *first = split->block, *b = first; first < end; first = b) {
        while (b < end && b->extent.host == first->extent.host)
            b++;
        add_host(&list, first, b, may_cut);
    }
    TALLY_TRY(tally_strbuf_status(&list));
    assert(list.at);
    free(split->block);
    split->block = list.at;
    split->blocks = list.n / sizeof *split->block;
    list = (tally_strbuf){0};
    qsort(split->block, split->blocks, sizeof *split->block, compare_keys);
    for (order_block *b = split->block; b < split->block + split->blocks; b++) {
        b->index = index;
        index += b->count;
    }
    return TALLY_OK;
}

tally_status order_deal(order_layout *l)
{
    if (!l->of[TALLY_TRAIN].blocks) return TALLY_OK;
    const tally_block_store *store = l->of[TALLY_TRAIN].block->extent.store;

    TALLY_TRY(deal_split(&l->of[TALLY_TRAIN], true));
    for (tally_split split = TALLY_VALIDATE; split <= TALLY_TEST; split++)
        if (store && l->of[split].blocks && l->of[split].block->extent.store == store)
            TALLY_TRY(deal_split(&l->of[split], false));
    return TALLY_OK;
}

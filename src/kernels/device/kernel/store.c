/* store.c — a result, as numbers or as bits, scaled and written to a program's tensors. */

#include "kernels/device/tensors.h"

INLINE void expand_block(const uint64_t *bits, size_t count, tally_real *own)
{
    WORDS_UNROLLED
    for (size_t w = 0; w < BLOCK_WORDS; w++) {
        const uint64_t minus = w * WORD < count ? bits[w] : 0;

        UNROLLED
        for (size_t at = 0; at < WORD; at += TALLY_LANES)
            lanes_put(tally_lanes_choose(tally_lanes_where(minus >> at), repeat(-1),
                                         repeat(1)),
                      own, w * WORD + at);
    }
}

INLINE void mask_block(const uint64_t *mask, size_t count, tally_real *own)
{
    WORDS_UNROLLED
    for (size_t w = 0; w < BLOCK_WORDS; w++) {
        const uint64_t kept = w * WORD < count ? mask[w] : 0;

        UNROLLED
        for (size_t at = 0; at < WORD; at += TALLY_LANES)
            lanes_put(tally_lanes_choose(tally_lanes_where(kept >> at),
                                         lanes_get(own, w * WORD + at), repeat(0)),
                      own, w * WORD + at);
    }
}

/* With the roundings of the aggregate `mean`, for which each row, times their number, estimates the sum. */
INLINE void sum_rows(device_type type, half_rows rows, size_t first, size_t count,
                     tally_real *own)
{
    const tally_real n = (tally_real)rows.count;

    EACH_OWN (k, i, 0, count)
        own[k] = n * read_value(type, rows.at, first + i);
    for (size_t r = 1; r < rows.count; r++)
        EACH_OWN (k, i, 0, count)
            own[k] += n * read_value(type, rows.at, r * rows.stride + first + i);
    if (rows.count == 1) return;
    EACH_OWN (k, i, 0, count)
        own[k] /= n;
}

KERNEL_FUNCTION kernel_store(const void *arguments, size_t first, size_t end)
{
    store_arguments a = *(const store_arguments *)arguments;
    const tally_span part = span_of_items(a.span, first, end);
    OWN_BLOCK(own);

    EACH_OWN (k, i, 0, BLOCK)
        own[k] = 1;
    for (size_t at = 0; at < part.count; at += BLOCK) {
        const size_t start = part.first + at, count = least(part.count - at, BLOCK);

        if (a.values) {
            EACH_OWN (k, i, 0, count)
                own[k] = a.values[start - a.span.first + i];
        } else if (a.rows.at) {
            WITH_HALF_TYPE(a.rows.type, sum_rows, a.rows, start, count, own);
        } else if (a.bits) {
            expand_block(a.bits + start / WORD, count, own);
        }
        if (a.mask) mask_block(a.mask + start / WORD, count, own);
        write_block(&a.tensors, start, count, own);
    }
}

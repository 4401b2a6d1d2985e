/* blocks.h — the unit in which a kernel works: a block of values in registers or in the L1 cache.
 *
 * Each thread of an item keeps its part of a block in an array of OWN_VALUES, called `own`. */

#ifndef TALLY_KERNELS_DEVICE_BLOCKS_H
#define TALLY_KERNELS_DEVICE_BLOCKS_H

#include "kernels/device/kernels.h"

enum { PREFETCH_BYTES = 4096 };

#ifndef KERNEL_ON_WARPS
#    include "kernels/device/simd.h"
#endif

/* On a GPU, the loads of a block are in flight together.  On a CPU, the chains of dependent operations
 * of its words overlap. */
enum { WORD = 64, BLOCK_WORDS = 8, BLOCK = BLOCK_WORDS * WORD };

enum { WORD_VECTORS = WORD / TALLY_LANES, OWN_VALUES = BLOCK / THREADS };

#define OWN_BLOCK(name) alignas(64) tally_real name[OWN_VALUES]

/* For this thread's share of `count` values in memory. */
// NOLINTNEXTLINE(bugprone-macro-parentheses): it declares i
#define EACH_OF_THREAD(i, count) for (size_t i = THREAD; i < (count); i += THREADS)

/* The coordinates of the items [first, end) of a span. */
INLINE tally_span span_of_items(tally_span all, size_t first, size_t end)
{
    const size_t before = first * KERNEL_ITEM_VALUES;
    const tally_span part = {all.first + before,
                             least(end * KERNEL_ITEM_VALUES, all.count) - before};

    return part;
}

INLINE void clear_block(tally_real *own)
{
    EACH_OWN (k, i, 0, BLOCK)
        own[k] = 0;
}

/* Adds the second half of the values to the first until one is left, which is the same order for any number
 * of lanes.  Overwrites the vectors, whose number is a constant power of 2. */
INLINE tally_real sum_vectors(tally_lanes *vectors, size_t count)
{
    UNROLLED
    for (size_t half = count / 2; half > 0; half /= 2) {
        UNROLLED
        for (size_t k = 0; k < half; k++)
            vectors[k] += vectors[k + half];
    }
    return lanes_sum(vectors[0]);
}

/* One bit for each value of a word, set where the comparison held. */
INLINE uint64_t word_bits(const tally_lanes_mask held[WORD_VECTORS])
{
    return tally_sign_bits(held) | tally_sign_bits(held + TALLY_SIGN_VECTORS)
                                       << TALLY_SIGN_VALUES;
}

/* Of the word that begins at value `at` of a block: set where a value is neither zero nor NaN. */
INLINE uint64_t nonzero_bits(const tally_real *own, size_t at)
{
    tally_lanes_mask nonzero[WORD_VECTORS];

    UNROLLED
    for (size_t k = 0; k < WORD_VECTORS; k++)
        nonzero[k] = lanes_magnitude(lanes_get(own, at + k * TALLY_LANES)) > 0;
    return word_bits(nonzero);
}

/* bits and mask <- the signs of the first `count` values of a block, which has zeros after them.  The
 * mask may be NULL. */
INLINE void pack_block(const tally_real *own, size_t count, uint64_t *bits,
                       uint64_t *mask)
{
    WORDS_UNROLLED
    for (size_t w = 0; w < BLOCK_WORDS; w++) {
        tally_lanes_mask negative[WORD_VECTORS];

        if (w * WORD >= count) break;
        UNROLLED
        for (size_t k = 0; k < WORD_VECTORS; k++)
            negative[k] = lanes_get(own, w * WORD + k * TALLY_LANES) < 0;
        const uint64_t minus = word_bits(negative),
                       signs = mask ? nonzero_bits(own, w * WORD) : 0;

        if (THREAD == 0) bits[w] = minus;
        if (THREAD == 0 && mask) mask[w] = signs;
    }
}

#endif

/* magnitudes.c — sums of absolute values or of squares, in blocks of a fixed length.
 *
 * Value i is added to sum i % 64, and these 64 are added as a tree.  So the order does not depend on the
 * device, and the error not on the length of a tensor. */

#include "kernels/device/tensors.h"

INLINE void add_magnitudes(const tally_real *own, size_t count, bool squares,
                           tally_lanes sums[WORD_VECTORS])
{
    WORDS_UNROLLED
    for (size_t w = 0; w < BLOCK_WORDS; w++) {
        if (w * WORD >= count) break;
        UNROLLED
        for (size_t k = 0; k < WORD_VECTORS; k++) {
            const tally_lanes x = lanes_get(own, w * WORD + k * TALLY_LANES);

            sums[k] += squares ? x * x : lanes_magnitude(x);
        }
    }
}

KERNEL_FUNCTION kernel_magnitudes(const void *arguments, size_t first, size_t end)
{
    magnitudes_arguments a = *(const magnitudes_arguments *)arguments;

    for (size_t item = first; item < end; item++) {
        const size_t start = (a.first + item) * a.block;
        tally_lanes sums[WORD_VECTORS] = {};

        skip_tensors(&a.tensors, start);
        const size_t length =
            a.tensors.count ? least(a.block, end_of(a.tensors.at) - start) : 0;

        for (size_t at = 0; at < length; at += BLOCK) {
            const size_t count = least(length - at, BLOCK);
            OWN_BLOCK(own);

            read_block(&a.tensors, start + at, count, own);
            if (a.squares)
                add_magnitudes(own, count, true, sums);
            else
                add_magnitudes(own, count, false, sums);
        }
        const tally_real sum = sum_vectors(sums, WORD_VECTORS);

        if (THREAD == 0) a.sums[item] = sum;
    }
}

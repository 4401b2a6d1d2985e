/* direct_bf16.c — the loops of direct_loops.h for words of two bf16 numbers.
 *
 *     y[i][o] = bias[o] + sum over k of x[i][2k] w[2k][o] + x[i][2k + 1] w[2k + 1][o]
 *
 * CPUs with AVX512_BF16 have one instruction for both products; others unpack the word
 * first. */

#define TALLY_DIRECT_BF16

#include "kernels/conv/direct_loops.h"

static void pair(const tally_real *v, size_t n, size_t step, tally_real *to)
{
    for (size_t i = 0; i < n; i += TALLY_LANES) {
        tally_lanes_mask a = (tally_lanes_mask)tally_lanes_load(v + i, n - i), b = {0};

        if (i + step < n)
            b = (tally_lanes_mask)tally_lanes_load(v + i + step, n - i - step);
        a = (a >> 16 & 0xffff) | (b & -65536);
        tally_lanes_store((tally_lanes)a, to + i, n - i);
    }
}

const tally_direct_table tally_direct_bf16 = {
    .convolve = convolve, .weight_gradient = weight_gradient, .pair = pair};

/* bf16_loops.c — rounds floats to the nearest bf16.
 *
 *     u -> (u + 0x7fff + (u >> 16 & 1)) >> 16,   u: the bits of the float
 *
 * A NaN is made quiet first, or rounding would carry it into infinity. */

#include "kernels/gemm/bf16.h"

#include <string.h>

static uint32_t round_bits(tally_real x)
{
    float narrow = (float)x;
    uint32_t u;

    memcpy(&u, &narrow, sizeof u);
    uint32_t even = u + 0x7fff + (u >> 16 & 1);

    return (u & 0x7fffffff) > 0x7f800000 ? u | 0x400000 : even;
}

static void to_bf16(const tally_real *x, size_t n, uint16_t *to)
{
    for (size_t i = 0; i < n; i++)
        to[i] = (uint16_t)(round_bits(x[i]) >> 16);
}

static void round_each(const tally_real *x, size_t n, tally_real *to)
{
    for (size_t i = 0; i < n; i++) {
        uint32_t u = round_bits(x[i]) & 0xffff0000;
        float y;

        memcpy(&y, &u, sizeof y);
        to[i] = (tally_real)y;
    }
}

const tally_bf16_loops tally_bf16_table = {to_bf16, round_each};

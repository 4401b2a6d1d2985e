/* random.c — Philox as a pure function, and what is built from it: uniform and normal
 * deviates, a permutation. */

#include "kernels/random/random.h"

#include "kernels/random/feistel.h"
#include "kernels/random/philox.h"
#include "kernels/vector/elementary.h"

#include <math.h>

uint64_t tally_random(uint64_t seed, tally_purpose purpose, uint64_t step,
                      uint64_t index)
{
    return tally_philox(seed, purpose, step, index);
}

double tally_random_uniform(uint64_t seed, tally_purpose purpose, uint64_t step,
                            uint64_t index)
{
    return (double)(tally_random(seed, purpose, step, index) >> 11) * 0x1p-53;
}

/*     sqrt(-2 ln u) (cos 2 pi v, sin 2 pi v),  u in (0, 1], v in [0, 1)
 *
 * Box and Muller, A Note on the Generation of Random Normal Deviates, 1958.  One 64-bit
 * random number gives u and v, 32 bits each; nothing falls beyond sqrt(64 ln 2). */
void tally_random_normal(uint64_t seed, tally_purpose purpose, uint64_t step,
                         uint64_t index, double pair[2])
{
    const double turn = 6.283185307179586;
    uint64_t random = tally_random(seed, purpose, step, index);
    double u = ((double)(random >> 32) + 1) * 0x1p-32;
    double v = (double)(random & 0xffffffff) * 0x1p-32;
    double radius = sqrt(-2 * tally_math_log(u)), sine, cosine;

    tally_math_sincos(turn * v, &sine, &cosine);
    pair[0] = radius * cosine;
    pair[1] = radius * sine;
}

uint64_t tally_random_permute(uint64_t seed, tally_purpose purpose, uint64_t step,
                              uint64_t n, uint64_t i)
{
    const tally_feistel f = tally_feistel_of(seed, purpose, step, n);

    do {
        uint64_t left = i >> f.half, right = i & f.mask;

        for (uint64_t round = 0; round < TALLY_FEISTEL_ROUNDS; round++) {
            uint64_t next = left ^ tally_feistel_round(f, round, right);

            left = right;
            right = next;
        }
        i = left << f.half | right;
    } while (i >= n);
    return i;
}

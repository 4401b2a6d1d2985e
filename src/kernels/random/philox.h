/* philox.h — the generator of random.h, inline for the kernels of a GPU. */

#ifndef TALLY_KERNELS_RANDOM_PHILOX_H
#define TALLY_KERNELS_RANDOM_PHILOX_H

#include <stdint.h>

/* Philox 4x32-10, whose round is written out in random_run.c. */
static inline uint64_t tally_philox(uint64_t seed, unsigned purpose, uint64_t step,
                                    uint64_t index)
{
    uint32_t k0 = (uint32_t)seed, k1 = (uint32_t)(seed >> 32);
    uint32_t x0 = (uint32_t)index, x1 = (uint32_t)(index >> 32), x2 = (uint32_t)step;
    uint32_t x3 = (uint32_t)(step >> 32 & 0xffffff) | purpose << 24;

    for (int round = 0; round < 10; round++) {
        uint64_t a = UINT64_C(0xd2511f53) * x0, b = UINT64_C(0xcd9e8d57) * x2;

        x0 = (uint32_t)(b >> 32) ^ x1 ^ k0;
        x1 = (uint32_t)b;
        x2 = (uint32_t)(a >> 32) ^ x3 ^ k1;
        x3 = (uint32_t)a;
        k0 += 0x9e3779b9;
        k1 += 0xbb67ae85;
    }
    return (uint64_t)x1 << 32 | x0;
}

/* A coin of 32 bits as a number in [0, 1): 2^-32 times it, exactly.  By way of a signed integer,
 * which every instruction set converts. */
static inline double tally_codec_uniform(uint32_t coin)
{
    return ((double)(int32_t)(coin ^ 0x80000000) + 0x1p31) * 0x1p-32;
}

#endif

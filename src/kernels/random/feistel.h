/* feistel.h — the network of tally_random_permute, for loops over many indices.
 *
 * Six rounds of a balanced Feistel network over 2k bits, 4^k >= n, walking the cycle
 * until the value falls below n (Black and Rogaway, Ciphers with Arbitrary Finite
 * Domains, 2002).  On average under four walks. */

#ifndef TALLY_KERNELS_RANDOM_FEISTEL_H
#define TALLY_KERNELS_RANDOM_FEISTEL_H

#include "kernels/random/random.h"

enum { TALLY_FEISTEL_ROUNDS = 6 };

typedef struct tally_feistel {
    uint64_t key, mask; /* mask: of a half */
    unsigned half;      /* k */
} tally_feistel;

static inline tally_feistel tally_feistel_of(uint64_t seed, tally_purpose purpose,
                                             uint64_t step, uint64_t n)
{
    unsigned half = 1;

    while (half < 32 && (UINT64_C(1) << 2 * half) < n)
        half++;
    return (tally_feistel){tally_random(seed, purpose, step, UINT64_MAX),
                           (UINT64_C(1) << half) - 1, half};
}

/* The round function mixes with the finaliser of MurmurHash3 (Appleby). */
static inline uint64_t tally_feistel_round(tally_feistel f, uint64_t round,
                                           uint64_t right)
{
    uint64_t x = right + f.key + round * 0x9e3779b97f4a7c15U;

    x = (x ^ x >> 33) * 0xff51afd7ed558ccdU;
    x = (x ^ x >> 33) * 0xc4ceb9fe1a85ec53U;
    return (x ^ x >> 33) & f.mask;
}

#endif

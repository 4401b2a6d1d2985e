/* bits_kernels.h — the table that bits_kernels.c ends in, for each instruction set. */

#ifndef TALLY_NUM_BITS_KERNELS_H
#define TALLY_NUM_BITS_KERNELS_H

#include "kernels/bits/bits.h"

/* The arguments of tally_bits_sum, or without `sums` those of tally_bits_weigh. */
typedef struct tally_bits_count {
    const tally_bits_term *terms;
    size_t n, words, planes;
    uint64_t *sums;
    uint64_t all, *minus, *tie;
} tally_bits_count;

/* What tally_bits_pack and the others of kernels/bits/bits.h are on one instruction set. */
typedef struct tally_bits_table {
    void (*pack)(const tally_real *v, tally_span s, uint64_t *bits);
    void (*pack_masked)(const tally_real *v, tally_span s, uint64_t *bits,
                        uint64_t *mask);
    void (*expand)(const uint64_t *bits, const uint64_t *mask, tally_span s,
                   tally_real scale, tally_real *v);
    void (*majority)(const uint64_t *const *ballots, size_t n, tally_span words,
                     uint64_t *minus, uint64_t *tie);
    /* The words [first, end) of a tally_bits_count. */
    void (*count)(const void *context, size_t first, size_t end);
} tally_bits_table;

extern const tally_bits_table tally_bits_kernels, tally_bits_kernels_avx2,
    tally_bits_kernels_avx512;

#endif

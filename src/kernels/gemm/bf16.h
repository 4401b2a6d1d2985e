/* bf16.h — the upper half of a float: what products of half the width read.
 *
 * They are there where the processor multiplies such numbers (AVX512_BF16 or AMX, by
 * oneDNN).  Elsewhere a "bf16" is a tally_real that was rounded to one, and is multiplied
 * as any other: the same mathematics, and no faster. */

#ifndef TALLY_KERNELS_GEMM_BF16_H
#define TALLY_KERNELS_GEMM_BF16_H

#include "kernels/gemm/gemm.h"

/* Whether products of them are faster here. */
bool tally_bf16_pays(void);

/* Bytes of one: at most those of a tally_real. */
size_t tally_bf16_size(void);

/* to <- n values, each rounded to the nearest, ties to even; NaN stays NaN. */
void tally_bf16_round(const tally_real *x, size_t n, void *to);

/* The same as numbers of the full width: returns to. */
const tally_real *tally_bf16_rounded(const tally_real *x, size_t n, tally_real *to);

/* c <- a b (+ c when add), as tally_gemm_nt, _nn and _tn; a and b are such numbers, sums
 * and c are not. */
void tally_bf16_gemm(tally_turn turn, tally_product p, const void *a, const void *b,
                     bool add, tally_real *c);

/* ---- the loops, one for each instruction set: see kernels/machine/isa.h ---- */

typedef struct tally_bf16_loops {
    void (*halve)(const tally_real *x, size_t n, uint16_t *to);
    void (*round)(const tally_real *x, size_t n, tally_real *to);
} tally_bf16_loops;

extern const tally_bf16_loops tally_bf16_table, tally_bf16_table_avx2,
    tally_bf16_table_avx512;

#endif

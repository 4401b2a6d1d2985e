/* bf16.h — bfloat16, the upper half of a float, as input of matrix multiplications.
 *
 * Values are stored in 16 bits if the CPU multiplies them (AVX512_BF16 or AMX, through
 * oneDNN).  Otherwise a "bf16" is a tally_real rounded to that precision, which gives
 * the same mathematics and no speedup. */

#ifndef TALLY_KERNELS_GEMM_BF16_H
#define TALLY_KERNELS_GEMM_BF16_H

#include "kernels/gemm/gemm.h"

/* Whether bf16 multiplication is native, and so faster, on this CPU. */
bool tally_bf16_is_native(void);

/* Bytes per stored value; at most sizeof(tally_real). */
size_t tally_bf16_size(void);

/* to <- n values, each rounded to the nearest, ties to even; NaN stays NaN. */
void tally_bf16_round(const tally_real *x, size_t n, void *to);

/* to <- n values rounded to bf16, but stored as tally_real.  Returns to. */
const tally_real *tally_bf16_rounded(const tally_real *x, size_t n, tally_real *to);

/* c <- a b (+ c when add), as tally_gemm_nt, _nn and _tn; a and b are bf16;
 * accumulation and c are tally_real. */
void tally_bf16_gemm(tally_turn turn, tally_product p, const void *a, const void *b,
                     bool add, tally_real *c);

/* Describes a bf16 multiplication, for tally_gemm_share. */
tally_gemm tally_bf16_gemm_of(tally_turn turn, tally_product p, const void *a,
                              const void *b, tally_real *c);

/* ---- a b that is packed once for many multiplications ---- */

/* Panels of COLUMNS columns follow each other.  A panel has, for each pair of inner indices,
 * that pair of each column.  Zeros pad the last panel, and the inner size to a multiple of
 * INNER.  This is oneDNN's format BA16a64b2a, which its AVX-512 and AMX kernels read in place.
 * Its format `any` is not used, because that may depend on the number of rows and columns. */
enum { TALLY_BF16_PANEL_COLUMNS = 64, TALLY_BF16_PANEL_INNER = 32 };

/* Whether b is packed in panels here.  If not, it is only rounded, whatever the turn. */
bool tally_bf16_uses_panels(void);

/* Below, turn is TALLY_NT or TALLY_NN, and packing does not depend on p.rows. */
size_t tally_bf16_packed_bytes(tally_product p);

/* to <- b, rounded and packed. */
void tally_bf16_pack(tally_turn turn, tally_product p, const tally_real *b, void *to);

/* Calls of tally_bf16_pack in this process so far. */
size_t tally_bf16_packings(void);

/* Describes a multiplication as tally_bf16_gemm_of does, with a b that was packed for this
 * turn. */
tally_gemm tally_bf16_packed_gemm_of(tally_turn turn, tally_product p, const void *a,
                                     const void *b, tally_real *c);

/* Computes a multiplication with `panels` in the calling thread, on any CPU. */
void tally_bf16_multiply_panels(const tally_gemm *g);

/* ---- the loops, one for each instruction set: see kernels/machine/isa.h ---- */

typedef struct tally_bf16_loops {
    void (*to_bf16)(const tally_real *x, size_t n, uint16_t *to);
    void (*round)(const tally_real *x, size_t n, tally_real *to);
    /* One panel, from the p.columns columns at b, whose rows are `stride` apart. */
    void (*pack)(tally_turn turn, tally_product p, const tally_real *b, size_t stride,
                 uint16_t *to);
} tally_bf16_loops;

extern const tally_bf16_loops tally_bf16_table, tally_bf16_table_avx2,
    tally_bf16_table_avx512;

#endif

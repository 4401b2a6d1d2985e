/* gemm.h — the products of matrices that layers need, row-major.
 *
 * Which library computes one is a function of its operands, of the libraries compiled in
 * and of the processor, never of a clock: the same product has the same bits every
 * time. */

#ifndef TALLY_NUM_GEMM_H
#define TALLY_NUM_GEMM_H

#include "tally/layout.h"

#include "kernels/gemm/stored.h"

/* The result is rows × columns; inner is the length of the sums.  None is above
 * INT_MAX. */
typedef struct tally_product {
    size_t rows, columns, inner;
} tally_product;

/* c <- a b^T (+ c when add).  a: rows × inner.  b: columns × inner.  c is neither. */
void tally_gemm_nt(tally_product p, const tally_real *a, const tally_real *b, bool add,
                   tally_real *c);

/* c <- a b (+ c when add).  a: rows × inner.  b: inner × columns. */
void tally_gemm_nn(tally_product p, const tally_real *a, const tally_real *b, bool add,
                   tally_real *c);

/* c <- a^T b (+ c when add).  a: inner × rows.  b: inner × columns. */
void tally_gemm_tn(tally_product p, const tally_real *a, const tally_real *b, bool add,
                   tally_real *c);

/* From now on products of this process that are worth it use so many threads, at least
 * one and at most 256.  Before anything is opened that computes. */
void tally_gemm_threads(size_t threads);
size_t tally_gemm_thread_count(void);

/* Writes one line such as "OpenBLAS 0.3.21 (Haswell), oneDNN 2.6.3 (AVX-512)" into
 * text, always terminated: the libraries that compute products here, and what they run
 * on.  False when it was cut short. */
bool tally_gemm_describe(char *text, size_t most);

/* The kernels that OpenBLAS has picked for this processor: "Haswell". */
const char *tally_gemm_core(void);

/* Whether products leave the processor's AVX-512 idle: those kernels are of an older
 * processor, and oneDNN does not compute the large ones. */
bool tally_gemm_lags(void);

/* ---- the general form, and one way at a time ---- */

typedef enum tally_turn { TALLY_NT, TALLY_NN, TALLY_TN } tally_turn;

/* OpenBLAS; oneDNN's sgemm; oneDNN's matmul, a primitive compiled for one shape; and
 * our own: kernels/gemm/streaming.h and row_sums.h, and the three of kernels/gemm/packed/packed.h. */
typedef enum tally_way {
    TALLY_BLAS,
    TALLY_SGEMM,
    TALLY_MATMUL,
    TALLY_STREAM,
    TALLY_PACKED,
    TALLY_DOTS,
    TALLY_ROW_SUMS,
    TALLY_INT16
} tally_way;

/* The way of a product, by the table; OpenBLAS where the process lacks that one. */
tally_way tally_gemm_way(tally_turn turn, tally_product p);

/* Whether 16-bit integers save more than quantizing costs; the same on every CPU. */
bool tally_gemm_int16_pays(tally_product p);

/* c <- a b (+ c when add), a or b turned: each with the length of its rows in memory.
 */
typedef struct tally_gemm {
    tally_turn turn;
    tally_product p;
    const tally_real *a, *b;
    tally_real *c;
    size_t row_a, row_b, row_c;
    bool add;
    const uint16_t *half_a,
        *half_b;            /* in the place of a and b: see kernels/gemm/bf16.h */
    bool panels;            /* half_b is packed, as NT; only for tally_gemm_share */
    tally_stored stored_b;  /* replaces b if its `at` is set; row_b counts its values */
    bool int16;             /* multiply in 16-bit integers if the shape pays for it */
    bool reproducible;      /* by our kernels, so that all ranks get the same bits */
    const tally_real *bias; /* without add: c <- a b + this row; may be NULL */
} tally_gemm;

/* A product whose factors and result lie close. */
tally_gemm tally_gemm_of(tally_turn turn, tally_product p, const tally_real *a,
                         const tally_real *b, tally_real *c);

static inline tally_stored tally_gemm_a(const tally_gemm *g)
{
    return g->half_a ? (tally_stored){g->half_a, TALLY_STORED_BF16}
                     : (tally_stored){g->a, TALLY_STORED_REAL};
}

static inline tally_stored tally_gemm_b(const tally_gemm *g)
{
    if (g->stored_b.at) return g->stored_b;
    return g->half_b ? (tally_stored){g->half_b, TALLY_STORED_BF16}
                     : (tally_stored){g->b, TALLY_STORED_REAL};
}

/* Computes it as the functions above do, in as many threads. */
void tally_gemm_share(const tally_gemm *g);

/* c <- a b (+ c when add) for contiguous matrices; with int16, in 16-bit integers if the
 * shape pays for it. */
void tally_gemm_in(bool int16, tally_turn turn, tally_product p, const tally_real *a,
                   const tally_real *b, bool add, tally_real *c);

/* Allocates a workspace of the packed kernels, which stays; false without memory. */
bool tally_gemm_reserve_workspace(void);

/* The way that tally_gemm_share takes, given the shape, the types of the operands and the zeros of a. */
tally_way tally_gemm_way_of(const tally_gemm *g);

/* For kernels that cannot add a bias: c <- the bias, and the result adds to c. */
tally_gemm tally_gemm_start_from_bias(tally_gemm g);

/* Computes it by this way, in one thread; by OpenBLAS if the way fails or is not there:
 * false. */
bool tally_gemm_by(tally_way way, const tally_gemm *g);

#endif

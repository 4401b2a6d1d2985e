/* factor.h — the operands of a matrix multiplication, in the precision of a call's graph. */

#ifndef TALLY_GRAPH_FACTOR_H
#define TALLY_GRAPH_FACTOR_H

#include "tally/graph.h"

#include "kernels/gemm/gemm.h"

/* Returns x itself, or in a bf16 graph a rounded copy of its n values at `to`.  Rounding a
 * block just before its use keeps it in the cache. */
const void *tally_factor(const tally_call *c, const tally_real *x, size_t n, void *to);

/* Returns the matrix c->x[operand] as the b of any number of multiplications of this turn,
 * TALLY_NT or TALLY_NN.  In a bf16 graph that is a packed copy: the one that the plan keeps
 * (tally_graph_plan_reuse), or else a new one at `to`. */
const void *tally_factor_weights(const tally_call *c, size_t operand, tally_turn turn,
                                 void *to);

/* The bytes at that `to`; a multiple of 64. */
size_t tally_factor_weights_bytes(const tally_call *c, size_t operand, tally_turn turn);

/* to <- a b, for tally_gemm_share.  b is from tally_factor_weights unless turn is TALLY_TN;
 * all else is from tally_factor. */
tally_gemm tally_factor_gemm(const tally_call *c, tally_turn turn, tally_product p,
                             const void *a, const void *b, tally_real *to);

/* Computes it, plus `to` when add. */
void tally_factor_multiply(const tally_call *c, tally_turn turn, tally_product p,
                           const void *a, const void *b, bool add, tally_real *to);

#endif

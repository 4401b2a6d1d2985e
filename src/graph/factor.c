/* factor.c — rounds and packs the operands of matrix multiplications.
 *
 * State: while a plan reuses an input, up to two packed copies of each of its matrices. */

#include "graph/factor.h"

#include "base/scalar.h"
#include "graph/plan.h"
#include "kernels/gemm/bf16.h"

#include <stdlib.h>

const void *tally_factor(const tally_call *c, const tally_real *x, size_t n, void *to)
{
    if (c->compute != TALLY_COMPUTE_BF16) return x;
    tally_bf16_round(x, n, to);
    return to;
}

static tally_product product_of(const tally_values *w, tally_turn turn)
{
    const bool nt = turn == TALLY_NT;

    return (tally_product){.columns = w->shape.size[!nt], .inner = w->shape.size[nt]};
}

size_t tally_factor_weights_bytes(const tally_call *c, size_t operand, tally_turn turn)
{
    if (c->compute != TALLY_COMPUTE_BF16) return 0;
    return tally_round_up(tally_bf16_packed_bytes(product_of(c->x[operand], turn)), 64);
}

const void *tally_factor_weights(const tally_call *c, size_t operand, tally_turn turn,
                                 void *to)
{
    const tally_values *w = c->x[operand];

    if (c->compute != TALLY_COMPUTE_BF16) return w->at;
    plan_packed *kept = ((const plan_array *)w)->reused;

    if (kept) {
        kept += turn == TALLY_NN && tally_bf16_uses_panels();
        if (kept->of == w->at) return kept->at;
        if (!kept->at)
            kept->at = aligned_alloc(64, tally_factor_weights_bytes(c, operand, turn));
    }
    if (kept && kept->at) { /* without memory it is packed for each micro-batch */
        kept->of = w->at;
        to = kept->at;
    }
    tally_bf16_pack(turn, product_of(w, turn), w->at, to);
    return to;
}

tally_gemm tally_factor_gemm(const tally_call *c, tally_turn turn, tally_product p,
                             const void *a, const void *b, tally_real *to)
{
    if (c->compute == TALLY_COMPUTE_BF16)
        return turn == TALLY_TN ? tally_bf16_gemm_of(turn, p, a, b, to)
                                : tally_bf16_packed_gemm_of(turn, p, a, b, to);
    tally_gemm g = tally_gemm_of(turn, p, a, b, to);

    g.int16 = c->compute == TALLY_COMPUTE_INT16;
    return g;
}

void tally_factor_multiply(const tally_call *c, tally_turn turn, tally_product p,
                           const void *a, const void *b, bool add, tally_real *to)
{
    tally_gemm g = tally_factor_gemm(c, turn, p, a, b, to);

    g.add = add;
    tally_gemm_share(&g);
}

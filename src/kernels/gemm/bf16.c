/* bf16.c — bf16 matrix multiplication: native where the CPU supports it, otherwise
 * emulated with rounded tally_real. */

#include "kernels/gemm/bf16.h"

#include "kernels/gemm/onednn.h"
#include "kernels/machine/isa.h"

static const tally_bf16_loops *const tables[] = TALLY_EACH_ISA(&tally_bf16_table);

bool tally_bf16_is_native(void)
{
    return tally_onednn_halves();
}

size_t tally_bf16_size(void)
{
    return tally_bf16_is_native() ? sizeof(uint16_t) : sizeof(tally_real);
}

void tally_bf16_round(const tally_real *x, size_t n, void *to)
{
    const tally_bf16_loops *loops = tables[tally_isa_used()];

    if (tally_bf16_is_native())
        loops->to_bf16(x, n, to);
    else
        loops->round(x, n, to);
}

const tally_real *tally_bf16_rounded(const tally_real *x, size_t n, tally_real *to)
{
    tables[tally_isa_used()]->round(x, n, to);
    return to;
}

tally_gemm tally_bf16_gemm_of(tally_turn turn, tally_product p, const void *a,
                              const void *b, tally_real *c)
{
    if (!tally_bf16_is_native()) return tally_gemm_of(turn, p, a, b, c);
    tally_gemm g = tally_gemm_of(turn, p, NULL, NULL, c);

    g.half_a = a;
    g.half_b = b;
    return g;
}

void tally_bf16_gemm(tally_turn turn, tally_product p, const void *a, const void *b,
                     bool add, tally_real *c)
{
    tally_gemm g = tally_bf16_gemm_of(turn, p, a, b, c);

    g.add = add;
    tally_gemm_share(&g);
}

/* bf16.c — bf16 matrix multiplication: native where the CPU supports it, otherwise
 * emulated with rounded tally_real. */

#include "kernels/gemm/bf16.h"

#include "base/scalar.h"
#include "kernels/gemm/onednn.h"
#include "kernels/machine/isa.h"
#include "kernels/vector/ranges.h"

#include <stdatomic.h>

enum { COLUMNS = TALLY_BF16_PANEL_COLUMNS, INNER = TALLY_BF16_PANEL_INNER };

static atomic_size_t packings;

static const tally_bf16_loops *const tables[] = TALLY_EACH_ISA(&tally_bf16_table);

bool tally_bf16_is_native(void)
{
    return tally_onednn_halves();
}

size_t tally_bf16_size(void)
{
    return tally_bf16_is_native() ? sizeof(uint16_t) : sizeof(tally_real);
}

typedef struct rounding {
    const tally_real *x;
    void *to;
} rounding;

static void round_to_bf16(const void *context, size_t first, size_t end)
{
    const rounding *r = context;

    tables[tally_isa_used()]->to_bf16(r->x + first, end - first,
                                      (uint16_t *)r->to + first);
}

static void round_to_real(const void *context, size_t first, size_t end)
{
    const rounding *r = context;

    tables[tally_isa_used()]->round(r->x + first, end - first,
                                    (tally_real *)r->to + first);
}

void tally_bf16_round(const tally_real *x, size_t n, void *to)
{
    tally_share_range(n, 1, tally_bf16_is_native() ? round_to_bf16 : round_to_real,
                      &(rounding){x, to});
}

const tally_real *tally_bf16_rounded(const tally_real *x, size_t n, tally_real *to)
{
    tally_share_range(n, 1, round_to_real, &(rounding){x, to});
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

/* ---- a b that is packed once ---- */

typedef struct packing {
    tally_turn turn;
    tally_product p;
    const tally_real *b;
    uint16_t *to;
} packing;

static void pack_panels(const void *context, size_t first, size_t end)
{
    const packing *k = context;
    const bool nt = k->turn == TALLY_NT;
    tally_product p = k->p;

    for (size_t j = first * COLUMNS; j < end * COLUMNS; j += COLUMNS) {
        p.columns = tally_min(COLUMNS, k->p.columns - j);
        tables[tally_isa_used()]->pack(k->turn, p, k->b + j * (nt ? p.inner : 1),
                                       nt ? p.inner : k->p.columns,
                                       k->to + j * tally_round_up(p.inner, INNER));
    }
}

bool tally_bf16_uses_panels(void)
{
    return tally_onednn_reads_panels();
}

size_t tally_bf16_packed_bytes(tally_product p)
{
    if (!tally_bf16_uses_panels()) return p.columns * p.inner * tally_bf16_size();
    return tally_round_up(p.columns, COLUMNS) * tally_round_up(p.inner, INNER) *
           sizeof(uint16_t);
}

void tally_bf16_pack(tally_turn turn, tally_product p, const tally_real *b, void *to)
{
    atomic_fetch_add_explicit(&packings, 1, memory_order_relaxed);
    if (tally_bf16_uses_panels())
        tally_share_range(tally_divide_up(p.columns, COLUMNS), COLUMNS * p.inner,
                          pack_panels, &(packing){turn, p, b, to});
    else
        tally_bf16_round(b, p.columns * p.inner, to);
}

size_t tally_bf16_packings(void)
{
    return atomic_load(&packings);
}

tally_gemm tally_bf16_packed_gemm_of(tally_turn turn, tally_product p, const void *a,
                                     const void *b, tally_real *c)
{
    if (!tally_bf16_uses_panels()) return tally_bf16_gemm_of(turn, p, a, b, c);
    tally_gemm g = tally_bf16_gemm_of(TALLY_NT, p, a, b, c);

    g.row_b = tally_round_up(p.inner, INNER);
    g.panels = true;
    return g;
}

/* blocks.h — how packed.c and cooperative.c cut the operands of a multiplication. */

#ifndef TALLY_KERNELS_GEMM_PACKED_BLOCKS_H
#define TALLY_KERNELS_GEMM_PACKED_BLOCKS_H

#include "base/scalar.h"
#include "kernels/gemm/packed/panels.h"
#include "kernels/machine/isa.h"

enum {
    TALLY_ROWS_AT_ONCE = 48, /* a multiple of 8 and of a tile */
    TALLY_BLOCK_ROWS = 22 * TALLY_ROWS_AT_ONCE
};

/* The size of the fewest equal blocks of at most `max`, as a multiple of `unit`. */
static inline size_t tally_block_size(size_t n, size_t max, size_t unit)
{
    return tally_round_up(tally_divide_up(n, tally_divide_up(n, max)), unit);
}

/* The values of a packed line.  The bits of the result depend on it. */
static inline size_t tally_block_depth(const tally_packed_kernel *kernel,
                                       const tally_gemm *g)
{
    return tally_block_size(g->p.inner, kernel->int16 ? 2 * TALLY_WORDS : TALLY_WORDS,
                            tally_stored_stride(tally_gemm_b(g).type, TALLY_GROUP));
}

static inline tally_lines tally_lines_of_a(const tally_packed_kernel *kernel,
                                           const tally_gemm *g)
{
    return (tally_lines){tally_gemm_a(g), g->p.rows,           g->p.inner,
                         g->row_a,        g->turn == TALLY_TN, kernel->int16};
}

static inline tally_lines tally_lines_of_b(const tally_packed_kernel *kernel,
                                           const tally_gemm *g)
{
    return (tally_lines){tally_gemm_b(g), g->p.columns,        g->p.inner,
                         g->row_b,        g->turn != TALLY_NT, kernel->int16};
}

/* Up to `count` lines from `first` on, each with up to `depth` values from k on. */
static inline tally_lines tally_lines_block(tally_lines all, size_t first, size_t count,
                                            size_t k, size_t depth)
{
    all.first = tally_stored_from(all.first, all.transposed ? k * all.stride + first
                                                            : first * all.stride + k);
    all.count = tally_min(count, all.count - first);
    all.depth = tally_min(depth, all.depth - k);
    return all;
}

static inline const tally_pack_loops *tally_packer_in_use(void)
{
    static const tally_pack_loops *const packers[] = TALLY_EACH_ISA(&tally_pack_table);

    return packers[tally_isa_used()];
}

#endif

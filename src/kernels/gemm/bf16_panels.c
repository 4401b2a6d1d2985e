/* bf16_panels.c — one thread's part of a multiplication by packed bf16 (bf16.h).
 *
 * oneDNN reads the panels in place.  Its version 2 does so only if c is contiguous, which
 * the columns of one thread are not; they are then computed in tiles and copied.  If it has
 * no optimized kernel for a shape, the panels are unpacked for our float kernel. */

#include "base/scalar.h"
#include "kernels/gemm/bf16.h"
#include "kernels/gemm/onednn.h"
#include "kernels/gemm/workspace.h"

#include <string.h>

enum { COLUMNS = TALLY_BF16_PANEL_COLUMNS };

/* A tile of c has SIDE × SIDE values, and stays in the L2 cache. */
enum { SIDE = 4 * COLUMNS };

/* Up to rows × columns values of c, from row i and column j on. */
static tally_gemm part_of(const tally_gemm *g, size_t i, size_t j, size_t rows,
                          size_t columns)
{
    tally_gemm part = *g;

    part.p.rows = tally_min(rows, g->p.rows - i);
    part.p.columns = tally_min(columns, g->p.columns - j);
    part.half_a += i * g->row_a;
    part.half_b += j * g->row_b;
    part.c += i * g->row_c + j;
    return part;
}

static bool by_contiguous_tile(const tally_gemm *g, tally_real *restrict tile)
{
    tally_gemm contiguous = *g;

    contiguous.c = tile;
    contiguous.row_c = g->p.columns;
    contiguous.add = false;
    if (!tally_onednn_matmul(&contiguous)) return false;
    for (size_t i = 0; i < g->p.rows; i++, tile += g->p.columns) {
        tally_real *restrict c = g->c + i * g->row_c;

        if (!g->add) memcpy(c, tile, g->p.columns * sizeof *c);
        for (size_t j = 0; g->add && j < g->p.columns; j++)
            c[j] += tile[j];
    }
    return true;
}

/* g has one panel. */
static void by_unpacking(const tally_gemm *g)
{
    uint16_t b[SIDE * COLUMNS];
    tally_gemm part = *g;
    size_t first = 0;

    part.turn = TALLY_NN;
    part.half_b = b;
    part.row_b = COLUMNS;
    part.panels = false;
    do {
        const uint16_t *pairs = g->half_b + first * COLUMNS;

        part.p.inner = tally_min(SIDE, g->p.inner - first);
        part.half_a = g->half_a + first;
        part.add = g->add || first > 0;
        for (size_t k = 0; k < part.p.inner; k++)
            for (size_t j = 0; j < COLUMNS; j++)
                b[k * COLUMNS + j] = pairs[(k / 2 * COLUMNS + j) * 2 + k % 2];
        tally_gemm_by(TALLY_PACKED, &part);
        first += SIDE;
    } while (first < g->p.inner);
}

void tally_bf16_multiply_panels(const tally_gemm *g)
{
    if (tally_onednn_matmul(g)) return;
    tally_real *tile = tally_gemm_workspace_acquire(SIDE * SIDE * sizeof *tile);

    for (size_t i = 0; i < g->p.rows; i += SIDE)
        for (size_t j = 0; j < g->p.columns; j += SIDE) {
            const tally_gemm part = part_of(g, i, j, SIDE, SIDE);

            if (tile && by_contiguous_tile(&part, tile)) continue;
            for (size_t k = 0; k < part.p.columns; k += COLUMNS) {
                const tally_gemm panel = part_of(&part, 0, k, SIDE, COLUMNS);

                by_unpacking(&panel);
            }
        }
    if (tile) tally_gemm_workspace_release(tile);
}

/* interleave.c — reorders a vector so that each contiguous shard is an even sample of it.
 *
 * The largest values of a gradient lie in few layers.  Top-k of each contiguous shard would send as
 * few of those as of the others, which costs about two points of accuracy on 16 hosts.
 *
 * The vector is read as a matrix of COLUMNS columns, and transposed.  That number is prime, so that a
 * column does not follow a column of a weight matrix. */

#include "parallel/exchange/interleave.h"

#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"

enum { COLUMNS = INTERLEAVE_COLUMNS, TILE = 16 * COLUMNS };

typedef struct transposition {
    const tally_real *from;
    tally_real *to;
    size_t count;
    bool undoes;
} transposition;

static void transpose_tiles(const void *context, size_t first, size_t end)
{
    const transposition t = *(const transposition *)context;
    const size_t rows = t.count / COLUMNS, longer = t.count % COLUMNS;

    for (size_t tile = first * TILE; tile < end * TILE; tile += TILE)
        for (size_t c = 0; c < COLUMNS; c++) {
            size_t j = c * rows + tally_min(c, longer) + tile / COLUMNS;

            for (size_t i = tile + c; i < tally_min(tile + TILE, t.count);
                 i += COLUMNS, j++)
                t.to[t.undoes ? i : j] = t.from[t.undoes ? j : i];
        }
}

void interleave(tally_real *v, size_t count, bool undoes, tally_real *workspace)
{
    tally_share_range(tally_divide_up(count, TILE), TILE, transpose_tiles,
                      &(transposition){v, workspace, count, undoes});
    tally_vector_copy(workspace, count, v);
}

/* mirrored.c — orthogonal weights, mirrored so that a ReLU network starts as a linear map.
 *
 *     W = [U -U; -U U],  U orthogonal,  since f(z) - f(-z) = z
 *
 * Balduzzi et al., The Shattered Gradients Problem, 2017, arXiv:1702.08591.  Mirrored units
 * replace the paper's concatenated ReLUs. */

#include "train/common/stages/mirrored.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "kernels/linalg/orthogonalize.h"

#include <math.h>

static void orthonormalize(tally_real *u, size_t count, size_t length,
                           double *workspace)
{
    for (size_t i = 0; i < count; i++) {
        tally_real *v = u + i * length;
        double squares = 0;

        tally_orthogonalize(u, i, length, 0, v, workspace);
        for (size_t j = 0; j < length; j++)
            squares += (double)v[j] * (double)v[j];
        for (size_t j = 0; j < length; j++)
            v[j] /= (tally_real)sqrt(squares);
    }
}

tally_status stage_init_mirrored(uint64_t seed, size_t tensor, tally_fans all,
                                 tally_fans block, tally_real *w)
{
    const size_t rows = tally_max(block.out, 1), columns = tally_max(block.in, 1);
    const size_t count = tally_min(rows, columns), length = tally_max(rows, columns);
    TALLY_SCOPED_ARENA arena = {0};
    tally_real *u = tally_arena_allocate(&arena, count * length, sizeof *u);
    double *workspace = tally_arena_allocate(&arena, count, sizeof *workspace);

    TALLY_TRY(tally_arena_check(&arena, "%zu initial weights", count * length));
    tally_init_normal(seed, tensor, 1, count * length, u);
    orthonormalize(u, count, length, workspace);
    for (size_t i = 0; i < all.out; i++)
        for (size_t j = 0; j < all.in; j++) {
            const size_t r = i % rows, c = j % columns;
            const tally_real value = u[rows == count ? r * length + c : c * length + r];

            w[i * all.in + j] = (i < rows) == (j < columns) ? value : -value;
        }
    return TALLY_OK;
}

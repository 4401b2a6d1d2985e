/* orthogonalize.c — orthogonalizes a vector against an orthonormal basis.
 *
 * Classical Gram-Schmidt, on one block of v at a time, which stays in the L1 cache
 * while the basis streams past.  It takes two passes, because the coefficients are
 * known only at the end of v. */

#include "kernels/linalg/orthogonalize.h"

#include "kernels/vector/dot.h"

#include <math.h>

enum { BLOCK = 2048 };

/* to <- to - part from */
static void subtract(size_t n, tally_real part, const tally_real *restrict from,
                     tally_real *restrict to)
{
    for (size_t i = 0; i < n; i++)
        to[i] -= part * from[i];
}

void tally_orthogonalize(const tally_real *q, size_t count, size_t n, double least,
                         tally_real *v, double *coefficient)
{
    for (size_t j = 0; j < count; j++)
        coefficient[j] = 0;
    for (size_t i = 0; i < n; i += BLOCK)
        for (size_t j = 0; j < count; j++)
            coefficient[j] +=
                tally_dot(q + j * n + i, v + i, n - i < BLOCK ? n - i : BLOCK);
    for (size_t i = 0; i < n; i += BLOCK)
        for (size_t j = 0; j < count; j++)
            if (!(fabs(coefficient[j]) < least))
                subtract(n - i < BLOCK ? n - i : BLOCK, (tally_real)coefficient[j],
                         q + j * n + i, v + i);
}

/* orthogonalize.c — orthogonalizes a vector against an orthonormal basis.
 *
 * Classical Gram-Schmidt, on one block of v at a time, which stays in the L1 cache
 * while the basis streams past.  It takes two passes, because the coefficients are
 * known only at the end of v. */

#include "kernels/linalg/orthogonalize.h"

#include "base/scalar.h"
#include "kernels/vector/dot.h"

#include <math.h>

enum { BLOCK = 2048, STRIP = 64 /* values of v that a thread takes at least */ };

/* to <- to - part from */
static void subtract(size_t n, tally_real part, const tally_real *restrict from,
                     tally_real *restrict to)
{
    for (size_t i = 0; i < n; i++)
        to[i] -= part * from[i];
}

typedef struct projection {
    const tally_real *q;
    size_t count, n;
    double least;
    tally_real *v;
    double *coefficient;
} projection;

static void find_coefficients(const void *context, size_t first, size_t end)
{
    const projection c = *(const projection *)context;

    for (size_t j = first; j < end; j++)
        c.coefficient[j] = 0;
    for (size_t i = 0; i < c.n; i += BLOCK)
        for (size_t j = first; j < end; j++)
            c.coefficient[j] +=
                tally_dot(c.q + j * c.n + i, c.v + i, tally_min(c.n - i, BLOCK));
}

static void subtract_strips(const void *context, size_t first, size_t end)
{
    const projection c = *(const projection *)context;
    const size_t last = tally_min(end * STRIP, c.n);

    for (size_t i = first * STRIP; i < last; i += BLOCK)
        for (size_t j = 0; j < c.count; j++)
            if (!(fabs(c.coefficient[j]) < c.least))
                subtract(tally_min(last - i, BLOCK), (tally_real)c.coefficient[j],
                         c.q + j * c.n + i, c.v + i);
}

void tally_orthogonalize(const tally_real *q, size_t count, size_t n, double least,
                         tally_real *v, double *coefficient)
{
    const projection p = {q, count, n, least, v, coefficient};

    tally_share_range(count, n, find_coefficients, &p);
    tally_share_range(tally_divide_up(n, STRIP), STRIP * count, subtract_strips, &p);
}

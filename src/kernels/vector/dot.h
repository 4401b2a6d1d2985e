/* dot.h — a dot product that is bit-identical on every rank and instruction set.
 *
 * It accumulates in double, in eight lanes with a fixed order.  In a header, so that
 * files compiled for each instruction set (kernels/machine/isa.h) have their own. */

#ifndef TALLY_KERNELS_VECTOR_DOT_H
#define TALLY_KERNELS_VECTOR_DOT_H

#include "tally/layout.h"

static inline double tally_dot(const tally_real *a, const tally_real *b, size_t n)
{
    double sum[8] = {0};
    size_t i = 0;

    for (; i + 8 <= n; i += 8)
        for (size_t k = 0; k < 8; k++)
            sum[k] += (double)a[i + k] * (double)b[i + k];
    for (size_t k = 0; i + k < n; k++)
        sum[k] += (double)a[i + k] * (double)b[i + k];
    return ((sum[0] + sum[4]) + (sum[2] + sum[6])) +
           ((sum[1] + sum[5]) + (sum[3] + sum[7]));
}

#endif

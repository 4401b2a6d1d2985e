/* orthogonalize.h — orthogonalizes a vector against an orthonormal basis. */

#ifndef TALLY_KERNELS_LINALG_ORTHOGONALIZE_H
#define TALLY_KERNELS_LINALG_ORTHOGONALIZE_H

#include "tally/layout.h"

/* v <- v - sum over j of <q_j, v> q_j.  Coefficients below `least`, which rounding
 * would lose, are skipped.
 *
 * q            count contiguous unit vectors of n values each
 * coefficient  workspace for count numbers */
typedef void tally_orthogonalize_fn(const tally_real *q, size_t count, size_t n,
                                    double least, tally_real *v, double *coefficient);

/* One for each instruction set: see kernels/machine/isa.h. */
tally_orthogonalize_fn tally_orthogonalize, tally_orthogonalize_avx2,
    tally_orthogonalize_avx512;

#endif

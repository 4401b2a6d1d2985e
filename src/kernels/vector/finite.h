/* finite.h — checks for infinities and NaN at memory speed. */

#ifndef TALLY_KERNELS_VECTOR_FINITE_H
#define TALLY_KERNELS_VECTOR_FINITE_H

#include "tally/layout.h"

/* Whether none of the n values is infinite or NaN. */
typedef bool tally_finite(const tally_real *v, size_t n);

/* One for each instruction set: see kernels/machine/isa.h. */
tally_finite tally_finite_all, tally_finite_all_avx2, tally_finite_all_avx512;

#endif

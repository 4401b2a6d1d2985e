/* tiled_inverse.h — inverts a symmetric positive definite matrix on all threads. */

#ifndef TALLY_KERNELS_LINALG_TILED_INVERSE_H
#define TALLY_KERNELS_LINALG_TILED_INVERSE_H

#include <stddef.h>

/* Replaces a (n x n, of which the lower triangle is read) by its whole inverse, with the same
 * bits for any number of threads.  Returns false, and destroys a, if it is not positive definite
 * or not finite.  Local. */
bool tally_tiled_inverse(size_t n, double *a);

#endif

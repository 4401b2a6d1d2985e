/* csr_product.h — products of a sparse matrix X, in compressed rows, and a dense one. */

#ifndef TALLY_KERNELS_SPARSE_CSR_PRODUCT_H
#define TALLY_KERNELS_SPARSE_CSR_PRODUCT_H

#include "tally/layout.h"

#include "kernels/vector/ranges.h"

enum { TALLY_CSR_STRIP = 16 }; /* columns */

typedef struct tally_csr_product {
    size_t rows; /* of X */
    const size_t *start;
    const uint32_t *index;
    const tally_real *value;
    size_t width; /* of a and y */
    const tally_real *a;
    tally_real *y;
} tally_csr_product;

/* The context of these loops is a tally_csr_product.  The bits do not depend on the ranges. */
typedef struct tally_csr_loops {
    tally_range_work *multiply;       /* y <- X a, for a range of rows */
    tally_range_work *add_transposed; /* y += X^T a, for a range of strips */
} tally_csr_loops;

extern const tally_csr_loops tally_csr_table, tally_csr_table_avx2,
    tally_csr_table_avx512;

#endif

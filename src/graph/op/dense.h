/* dense.h — the kernels of a fully connected layer, in tally_real or int16.
 *
 * p.rows is the batch size, p.inner the input width and p.columns the output width. */

#ifndef TALLY_GRAPH_OP_DENSE_H
#define TALLY_GRAPH_OP_DENSE_H

#include "kernels/gemm/gemm.h"
#include "kernels/vector/activation.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"

#include <string.h>

typedef struct tally_dense_output {
    const tally_real *b;
    const tally_activation *f;
    tally_real *y;
    size_t width;
} tally_dense_output;

/* Each row is still in the L1 cache when f is applied to it. */
static inline void tally_dense_finish_rows(const void *output, size_t first, size_t end)
{
    const tally_dense_output o = *(const tally_dense_output *)output;

    for (size_t i = first; i < end; i++) {
        tally_real *restrict row = o.y + i * o.width;

        for (size_t j = 0; j < o.width; j++)
            row[j] += o.b[j];
        if (o.f->kind != TALLY_ACTIVATION_IDENTITY)
            tally_activation_forward(o.f, row, o.width, row);
    }
}

/* y <- f(x w^T + b). */
static inline void tally_dense_forward(bool int16, tally_product p, const tally_real *x,
                                       const tally_real *w, const tally_real *b,
                                       const tally_activation *f, tally_real *y)
{
    tally_gemm_in(int16, TALLY_NT, p, x, w, false, y);
    tally_share_range(p.rows, p.columns, tally_dense_finish_rows,
                      &(tally_dense_output){b, f, y, p.columns});
}

/* dw <- dz^T x,  db <- the column sums of dz.  Either may be NULL. */
static inline void tally_dense_weight_gradient(bool int16, tally_product p,
                                               const tally_real *x,
                                               const tally_real *dz, tally_real *dw,
                                               tally_real *db)
{
    if (dw)
        tally_gemm_in(int16, TALLY_TN, (tally_product){p.columns, p.inner, p.rows}, dz,
                      x, false, dw);
    if (!db) return;
    memset(db, 0, p.columns * sizeof *db);
    tally_vector_add_each(dz, p.rows, p.columns, p.columns, db);
}

#endif

/* rows.h — shares the independent rows of an operation among the threads. */

#ifndef TALLY_GRAPH_OP_ROWS_H
#define TALLY_GRAPH_OP_ROWS_H

#include "tally/graph.h"

#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"

#include <string.h>

/* Computes the rows [first, end); a row is the last axis of result 0. */
typedef void tally_rows_kernel(const tally_call *c, size_t first, size_t end);

/* Likewise, and adds to `sums`, which start as zeros. */
typedef void tally_summing_kernel(const tally_call *c, size_t first, size_t end,
                                  tally_real *sums);

typedef struct tally_rows_job {
    const tally_call *call;
    tally_rows_kernel *kernel;
    tally_summing_kernel *summing;
    size_t rows, blocks, sums;
} tally_rows_job;

static inline size_t tally_row_width(const tally_values *v)
{
    return v->shape.size[v->shape.count - 1];
}

static inline void tally_rows_range(const void *job, size_t first, size_t end)
{
    const tally_rows_job *j = job;

    j->kernel(j->call, first, end);
}

static inline tally_status tally_share_rows(const tally_call *c,
                                            tally_rows_kernel *kernel)
{
    const size_t width = tally_row_width(c->y[0]);

    tally_share_range(c->y[0]->count / width, width, tally_rows_range,
                      &(tally_rows_job){c, kernel});
    return TALLY_OK;
}

/* Computes `count` items, such as images, of which the kernel knows what they are. */
static inline tally_status tally_share_items(const tally_call *c, size_t count,
                                             tally_rows_kernel *kernel)
{
    const size_t values = tally_max(c->y[0]->count, c->x[0]->count);

    if (count)
        tally_share_range(count, values / count, tally_rows_range,
                          &(tally_rows_job){c, kernel});
    return TALLY_OK;
}

/* Computes the values [first, end) of result 0 as if each were a row. */
static inline tally_status tally_share_values(const tally_call *c,
                                              tally_rows_kernel *kernel)
{
    tally_share_range(c->y[0]->count, 1, tally_rows_range,
                      &(tally_rows_job){c, kernel});
    return TALLY_OK;
}

/* ---- with sums over the rows, such as the gradient of a gain ---- */

static inline size_t tally_row_blocks(const tally_call *c)
{
    const size_t width = tally_row_width(c->y[0]);

    return tally_sum_blocks(c->y[0]->count / width, width);
}

/* The workspace of tally_sum_rows. */
static inline size_t tally_sum_rows_bytes(const tally_call *c, size_t sums)
{
    return tally_row_blocks(c) * sums * sizeof(tally_real);
}

static inline void tally_blocks_range(const void *job, size_t first, size_t end)
{
    const tally_rows_job *j = job;

    for (size_t i = first; i < end; i++) {
        tally_real *sums = (tally_real *)j->call->room + i * j->sums;

        memset(sums, 0, j->sums * sizeof *sums);
        j->summing(j->call, j->rows * i / j->blocks, j->rows * (i + 1) / j->blocks,
                   sums);
    }
}

/* Runs the kernel on all rows, and returns its `sums` sums, which are in the workspace. */
static inline const tally_real *tally_sum_rows(const tally_call *c,
                                               tally_summing_kernel *kernel,
                                               size_t sums)
{
    const size_t values = c->y[0]->count, blocks = tally_row_blocks(c);
    const tally_rows_job job = {c,      NULL, kernel, values / tally_row_width(c->y[0]),
                                blocks, sums};
    tally_real *total = c->room;

    tally_share_range(blocks, values / blocks, tally_blocks_range, &job);
    tally_vector_add_each(total + sums, blocks - 1, sums, sums, total);
    return total;
}

#endif

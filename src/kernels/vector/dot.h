/* dot.h — a dot product that is bit-identical on every rank and instruction set.
 *
 * It accumulates in double, in eight lanes with a fixed order.  In a header, so that
 * files compiled for each instruction set (kernels/machine/isa.h) have their own. */

#ifndef TALLY_KERNELS_VECTOR_DOT_H
#define TALLY_KERNELS_VECTOR_DOT_H

#include "tally/layout.h"

#include "kernels/vector/ranges.h"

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

/* One sum in the order of the indices, which rounds differently from tally_dot. */
static inline double tally_serial_dot(const tally_real *a, const tally_real *b,
                                      size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += (double)a[i] * (double)b[i];
    return sum;
}

typedef struct tally_dot_job {
    const tally_real *a, *b;
    size_t n, blocks;
    double *of_block;
} tally_dot_job;

static inline void tally_dot_blocks(const void *job, size_t first, size_t end)
{
    const tally_dot_job *j = job;

    for (size_t i = first; i < end; i++) {
        const size_t at = j->n * i / j->blocks;

        j->of_block[i] =
            tally_dot(j->a + at, j->b + at, j->n * (i + 1) / j->blocks - at);
    }
}

/* The dot product of long vectors: on all threads, with the same bits for any number of
 * them. */
static inline double tally_long_dot(const tally_real *a, const tally_real *b, size_t n)
{
    const size_t blocks = tally_sum_blocks(n, 1);
    double of_block[TALLY_SUM_BLOCKS_MOST], sum = 0;

    tally_share_range(blocks, n / blocks, tally_dot_blocks,
                      &(tally_dot_job){a, b, n, blocks, of_block});
    for (size_t i = 0; i < blocks; i++)
        sum += of_block[i];
    return sum;
}

#endif

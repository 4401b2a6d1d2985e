/* across.h — sums over a short row of values, with the same bits on every CPU.
 *
 * A sum uses 64 bytes of partial sums, whatever the width of a register. */

#ifndef TALLY_GRAPH_OP_ACROSS_H
#define TALLY_GRAPH_OP_ACROSS_H

#include "graph/op/op.h"
#include "kernels/vector/lanes.h"

#include <assert.h>
#include <math.h>

enum { TALLY_PARTS = 64 / TALLY_LANES_BYTES, TALLY_STRIDE = TALLY_PARTS * TALLY_LANES };

/* Adds the partial sums pairwise. */
static inline tally_real tally_add_parts(tally_lanes *part)
{
    tally_real all[TALLY_LANES];

    for (size_t half = TALLY_PARTS / 2; half > 0; half /= 2)
        for (size_t i = 0; i < half; i++)
            part[i] += part[i + half];
    memcpy(all, part, sizeof all);
    for (size_t half = TALLY_LANES / 2; half > 0; half /= 2)
        for (size_t i = 0; i < half; i++)
            all[i] += all[i + half];
    return all[0];
}

/* The sum of u, or of u v. */
static inline tally_real tally_sum_across(const tally_real *u, const tally_real *v,
                                          size_t n)
{
    tally_lanes part[TALLY_PARTS] = {{0}};
    size_t i = 0;

    assert(u);
    for (; i + TALLY_STRIDE <= n; i += TALLY_STRIDE)
        for (size_t k = 0; k < TALLY_PARTS; k++) {
            size_t at = i + k * TALLY_LANES;
            tally_lanes x = tally_lanes_load(u + at, TALLY_LANES);

            part[k] += v ? x * tally_lanes_load(v + at, TALLY_LANES) : x;
        }
    for (size_t k = 0; k < TALLY_PARTS && i + k * TALLY_LANES < n; k++) {
        size_t at = i + k * TALLY_LANES;
        tally_lanes x = tally_lanes_load(u + at, n - at);

        part[k] += v ? x * tally_lanes_load(v + at, n - at) : x;
    }
    return tally_add_parts(part);
}

/* 1 / sqrt(mean of x^2 + epsilon) */
static inline tally_real tally_inverse_rms(const tally_real *x, size_t n,
                                           double epsilon)
{
    return (tally_real)(1 /
                        sqrt((double)tally_sum_across(x, x, n) / (double)n + epsilon));
}

typedef struct tally_moments {
    tally_real mean, scale; /* scale: 1 / standard deviation */
} tally_moments;

static inline tally_moments tally_moments_of(const tally_real *x, size_t n,
                                             double epsilon)
{
    tally_real mean = tally_sum_across(x, NULL, n) / (tally_real)n;
    tally_lanes part[TALLY_PARTS] = {{0}};

    for (size_t i = 0; i < n; i += TALLY_STRIDE)
        for (size_t k = 0; k < TALLY_PARTS && i + k * TALLY_LANES < n; k++) {
            size_t at = i + k * TALLY_LANES;
            tally_lanes away = tally_lanes_load(x + at, n - at) - mean;

            if (n - at < TALLY_LANES) /* ignore the lanes past the end */
                away = tally_lanes_load((const tally_real *)&away, n - at);
            part[k] += away * away;
        }
    double v = (double)tally_add_parts(part) / (double)n;

    return (tally_moments){mean, (tally_real)(1 / sqrt(v + epsilon))};
}

/* The shapes of the gradients of a normalization: that of x, then those of its parameters. */
static inline void tally_shape_norm_gradients(tally_graph *, tally_node *dx)
{
    for (size_t k = 0; k < dx->op->results; k++)
        dx[k].shape = dx->x[k > 0]->shape;
}

#endif

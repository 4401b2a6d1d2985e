/* channels.h — per-channel sums and scaling, for batch_norm.c, group_norm.c,
 * norm_relu.c and their gradients.
 *
 * Channels are the last axis.  Sums take BLOCK rows at a time, with 16 channels in
 * registers; a block is summed in tally_real, and the blocks in double.  Scaling works
 * on strips of whole rows of at least STRIP values, for which the coefficients of a
 * short row are repeated.  The order of operations is the same on every instruction
 * set. */

#ifndef TALLY_GRAPH_OP_CHANNELS_H
#define TALLY_GRAPH_OP_CHANNELS_H

#include "graph/op/each.h"
#include "graph/op/op.h"

#include <string.h>

enum { STRIP = 128, BLOCK = 64, PANEL = 16, PANEL_LANES = PANEL / TALLY_LANES };

/* The workspace for x, the first operand. */
typedef struct tally_channels {
    size_t count, strip;
    double *sum;       /* per channel: of u, then of u v; then one more number */
    tally_real *by[4]; /* coefficients, one strip each */
} tally_channels;

static inline size_t tally_channels_of(const tally_shape *s)
{
    return s->size[s->count - 1];
}

static inline size_t tally_strip_of(const tally_call *c)
{
    size_t count = tally_channels_of(&c->x[0]->shape);

    return count < STRIP ? STRIP / count * count : count;
}

static inline size_t tally_channels_bytes(const tally_call *c)
{
    return tally_strip_of(c) * (2 * sizeof(double) + 4 * sizeof(tally_real)) +
           sizeof(double);
}

static inline tally_channels tally_channels_workspace(const tally_call *c)
{
    tally_channels r = {.count = tally_channels_of(&c->x[0]->shape),
                        .strip = tally_strip_of(c),
                        .sum = c->room};
    void *rest = r.sum + 2 * r.strip + 1;

    for (size_t k = 0; k < 4; k++)
        r.by[k] = (tally_real *)rest + k * r.strip;
    return r;
}

/* The terms to sum: u and u v.  If `passed` is not NULL, u is 0 where it is not
 * positive.  If `kept` is not NULL, it receives the masked u. */
typedef struct tally_terms {
    const tally_real *u, *v, *passed;
    tally_real *kept;
} tally_terms;

static inline void tally_add_lanes(tally_lanes v, size_t n, double *sum)
{
    for (size_t k = 0; k < TALLY_LANES && k < n; k++)
        sum[k] += (double)v[k];
}

/* Adds `rows` rows of the channels [first, first + n), n <= PANEL. */
TALLY_INLINE void tally_add_block(const tally_channels *r, tally_terms t, size_t start,
                                  size_t rows, size_t first, size_t n)
{
    tally_lanes sum[PANEL_LANES] = {{0}}, product[PANEL_LANES] = {{0}};

    for (size_t i = 0, at = start + first; i < rows; i++, at += r->count)
        for (size_t k = 0; k < PANEL_LANES; k++) {
            size_t from = at + k * TALLY_LANES, left = n - k * TALLY_LANES;

            if (k * TALLY_LANES >= n) break;
            tally_lanes u = tally_lanes_load(t.u + from, left);

            if (t.passed)
                u = tally_lanes_choose(tally_lanes_load(t.passed + from, left) > 0, u,
                                       (tally_lanes){0});
            if (t.kept) tally_lanes_store(u, t.kept + from, left);
            sum[k] += u;
            product[k] += u * tally_lanes_load(t.v + from, left);
        }
    for (size_t k = 0; k < PANEL_LANES && k * TALLY_LANES < n; k++) {
        size_t at = first + k * TALLY_LANES, left = n - k * TALLY_LANES;

        tally_add_lanes(sum[k], left, r->sum + at);
        tally_add_lanes(product[k], left, r->sum + r->count + at);
    }
}

/* r->sum <- the sums of u and u v over n values. */
TALLY_INLINE void tally_channels_sum(const tally_channels *r, tally_terms t, size_t n)
{
    memset(r->sum, 0, 2 * r->count * sizeof *r->sum);
    for (size_t start = 0; start < n; start += BLOCK * r->count) {
        size_t left = (n - start) / r->count, rows = left < BLOCK ? left : BLOCK;

        for (size_t k = 0; k < r->count; k += PANEL)
            if (r->count - k >= PANEL)
                tally_add_block(r, t, start, rows, k, PANEL);
            else
                tally_add_block(r, t, start, rows, k, r->count - k);
    }
}

/* Allreduces r->sum and the number after it, if the options ask for that. */
static inline tally_status tally_channels_allreduce(const tally_call *c,
                                                    const tally_channels *r)
{
    const tally_batch_norm_options *o = c->options;

    if (o->shared && c->pass->sum)
        TALLY_TRY(c->pass->sum(c->pass->context, r->sum, 2 * r->count + 1));
    return TALLY_OK;
}

/* Repeats the first row of each strip of coefficients over the whole strip. */
static inline void tally_channels_repeat(const tally_channels *r)
{
    for (size_t k = 0; k < 4; k++)
        for (size_t i = r->count; i < r->strip; i++)
            r->by[k][i] = r->by[k][i - r->count];
}

static inline void tally_normalise_strip(const tally_real *restrict x, size_t n,
                                         tally_real *const by[4],
                                         tally_real *restrict y)
{
    const tally_real *mean = by[0], *scale = by[1], *bias = by[2];

    for (size_t i = 0; i < n; i++)
        y[i] = (x[i] - mean[i]) * scale[i] + bias[i];
}

/* y <- (x - by[0]) by[1] + by[2], n values. */
static inline void tally_channels_normalise(const tally_channels *r,
                                            const tally_real *x, size_t n,
                                            tally_real *y)
{
    tally_channels_repeat(r);
    for (size_t i = 0; i < n; i += r->strip)
        tally_normalise_strip(x + i, n - i < r->strip ? n - i : r->strip, r->by, y + i);
}

/* dy is masked where `passed` is not positive; NULL: no mask. */
TALLY_INLINE void tally_backward_strip(const tally_real *x, const tally_real *dy,
                                       const tally_real *passed, size_t n,
                                       tally_real *const by[4], tally_real *dx)
{
    for (size_t i = 0; i < n; i += TALLY_LANES) {
        size_t left = n - i;
        tally_lanes v =
            tally_lanes_load(x + i, left) - tally_lanes_load(by[3] + i, left);
        tally_lanes due = tally_lanes_load(dy + i, left);

        if (passed)
            due = tally_lanes_choose(tally_lanes_load(passed + i, left) > 0, due,
                                     (tally_lanes){0});
        v = tally_lanes_load(by[1] + i, left) * v + tally_lanes_load(by[2] + i, left);
        tally_lanes_store(tally_lanes_load(by[0] + i, left) * due + v, dx + i, left);
    }
}

/* dx <- by[0] dy + by[1] (x - by[3]) + by[2], n values; dx may be x. */
static inline void tally_channels_backward(const tally_channels *r, const tally_real *x,
                                           const tally_real *dy,
                                           const tally_real *passed, size_t n,
                                           tally_real *dx)
{
    tally_channels_repeat(r);
    for (size_t i = 0; i < n; i += r->strip) {
        size_t strip = n - i < r->strip ? n - i : r->strip;

        if (passed)
            tally_backward_strip(x + i, dy + i, passed + i, strip, r->by, dx + i);
        else
            tally_backward_strip(x + i, dy + i, NULL, strip, r->by, dx + i);
    }
}

#endif

/* channels.h — per-channel sums and scaling, for batch_norm.c, group_norm.c,
 * norm_relu.c and their gradients.
 *
 * Channels are the last axis.  Sums take BLOCK rows at a time;
 * a block is summed in tally_real, and the blocks in double.  Scaling works
 * on strips of whole rows of at least STRIP values, for which the coefficients of a
 * short row are repeated.  The order of operations is the same on every instruction
 * set and for any number of threads. */

#ifndef TALLY_GRAPH_OP_CHANNELS_H
#define TALLY_GRAPH_OP_CHANNELS_H

#include "base/scalar.h"
#include "graph/op/each.h"
#include "graph/op/op.h"
#include "kernels/vector/ranges.h"

#include <string.h>

enum { STRIP = 128, BLOCK = 64, PANEL = 16, PANEL_LANES = PANEL / TALLY_LANES };

static_assert(PANEL % TALLY_LANES == 0, "a panel is whole registers");

enum { MAX_CHANNELS = 2048 }; /* that are summed in one pass over a block */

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
    return tally_round_up(tally_strip_of(c) *
                                  (2 * sizeof(double) + 4 * sizeof(tally_real)) +
                              sizeof(double),
                          64);
}

/* Each part that works on samples of its own has a workspace of tally_channels_bytes. */
static inline tally_channels tally_channels_workspace(const tally_call *c, size_t part)
{
    tally_channels r = {.count = tally_channels_of(&c->x[0]->shape),
                        .strip = tally_strip_of(c),
                        .sum =
                            (void *)((char *)c->room + part * tally_channels_bytes(c))};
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

/* The sums of a block so far, for PANEL channels. */
typedef struct tally_panel_sums {
    tally_lanes sum[PANEL_LANES], product[PANEL_LANES];
} tally_panel_sums;

/* Adds `rows` rows of n <= PANEL channels, from value `at` on. */
TALLY_INLINE void tally_add_rows(size_t channels, tally_terms t, size_t at, size_t rows,
                                 size_t n, tally_panel_sums *to)
{
    tally_lanes sum[PANEL_LANES], product[PANEL_LANES];

    for (size_t k = 0; k < PANEL_LANES; k++)
        sum[k] = to->sum[k], product[k] = to->product[k];
    for (size_t i = 0; i < rows; i++, at += channels)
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
    for (size_t k = 0; k < PANEL_LANES; k++)
        to->sum[k] = sum[k], to->product[k] = product[k];
}

/* Adds a block of the channels [first, first + n), n <= MAX_CHANNELS.  Long rows are read one at a
 * time, which the hardware can prefetch. */
TALLY_INLINE void tally_add_block(const tally_channels *r, tally_terms t, size_t start,
                                  size_t rows, size_t first, size_t n)
{
    const size_t channels = r->count, whole = n / PANEL,
                 at_once = channels <= 2 * (size_t)PANEL ? rows : 1;
    tally_panel_sums panels[MAX_CHANNELS / PANEL];

    memset(panels, 0, tally_divide_up(n, PANEL) * sizeof *panels);
    for (size_t i = 0; i < rows; i += at_once) {
        const size_t at = start + i * channels + first;

        for (size_t p = 0; p < whole; p++)
            tally_add_rows(channels, t, at + p * PANEL, at_once, PANEL, &panels[p]);
        if (n % PANEL)
            tally_add_rows(channels, t, at + whole * PANEL, at_once, n % PANEL,
                           &panels[whole]);
    }
    for (size_t k = 0; k < n; k += TALLY_LANES) {
        const tally_panel_sums *p = &panels[k / PANEL];

        tally_add_lanes(p->sum[k % PANEL / TALLY_LANES], n - k, r->sum + first + k);
        tally_add_lanes(p->product[k % PANEL / TALLY_LANES], n - k,
                        r->sum + channels + first + k);
    }
}

/* r->sum <- the sums of u and u v over n values. */
TALLY_INLINE void tally_channels_sum(const tally_channels *r, tally_terms t, size_t n)
{
    memset(r->sum, 0, 2 * r->count * sizeof *r->sum);
    for (size_t start = 0; start < n; start += BLOCK * r->count) {
        size_t left = (n - start) / r->count, rows = left < BLOCK ? left : BLOCK;

        for (size_t k = 0; k < r->count; k += MAX_CHANNELS)
            tally_add_block(r, t, start, rows, k,
                            tally_min(r->count - k, MAX_CHANNELS));
    }
}

/* ---- sums over a batch: threads sum segments, which are then added in order ---- */

enum { MAX_SEGMENTS = 256 };

typedef struct tally_segments {
    tally_channels r; /* its sums are those of the first segment */
    tally_terms terms;
    size_t values, blocks, count;
} tally_segments;

static inline tally_segments tally_segments_of(const tally_call *c)
{
    const size_t values = c->x[0]->count;
    const size_t blocks =
        tally_divide_up(values, BLOCK * tally_channels_of(&c->x[0]->shape));

    return (tally_segments){
        .values = values, .blocks = blocks, .count = tally_min(blocks, MAX_SEGMENTS)};
}

/* The workspace of tally_channels_sum_batch. */
static inline size_t tally_batch_sums_bytes(const tally_call *c)
{
    return tally_channels_bytes(c) + tally_segments_of(c).count * 2 *
                                         tally_channels_of(&c->x[0]->shape) *
                                         sizeof(double);
}

/* The three calls have constant NULLs, so each compiles to a loop of its own. */
static inline void tally_sum_segments(const void *segments, size_t first, size_t end)
{
    const tally_segments *s = segments;
    const size_t block = BLOCK * s->r.count;
    const tally_terms t = s->terms;
    tally_channels r = s->r;

    for (size_t i = first; i < end; i++) {
        const size_t at = s->blocks * i / s->count * block;
        const size_t n =
            tally_min(s->blocks * (i + 1) / s->count * block, s->values) - at;

        r.sum = s->r.sum + i * 2 * r.count;
        if (!t.passed)
            tally_channels_sum(&r, (tally_terms){t.u + at, t.v + at}, n);
        else if (!t.kept)
            tally_channels_sum(&r, (tally_terms){t.u + at, t.v + at, t.passed + at}, n);
        else
            tally_channels_sum(
                &r, (tally_terms){t.u + at, t.v + at, t.passed + at, t.kept + at}, n);
    }
}

/* r->sum <- the sums of u and u v over all values of the first operand. */
static inline void tally_channels_sum_batch(const tally_call *c,
                                            const tally_channels *r, tally_terms t)
{
    tally_segments s = tally_segments_of(c);

    s.terms = t;
    s.r = *r;
    s.r.sum = (void *)((char *)c->room + tally_channels_bytes(c));
    tally_share_range(s.count, s.count ? s.values / s.count : 0, tally_sum_segments,
                      &s);
    memset(r->sum, 0, 2 * r->count * sizeof *r->sum);
    for (size_t i = 0; i < s.count; i++)
        for (size_t k = 0; k < 2 * r->count; k++)
            r->sum[k] += s.r.sum[i * 2 * r->count + k];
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

/* ---- scaling ---- */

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

/* y <- (x - by[0]) by[1] + by[2], n values, after tally_channels_repeat. */
static inline void tally_channels_normalise(const tally_channels *r,
                                            const tally_real *x, size_t n,
                                            tally_real *y)
{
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

/* dx <- by[0] dy + by[1] (x - by[3]) + by[2], n values, likewise; dx may be x. */
static inline void tally_channels_backward(const tally_channels *r, const tally_real *x,
                                           const tally_real *dy,
                                           const tally_real *passed, size_t n,
                                           tally_real *dx)
{
    for (size_t i = 0; i < n; i += r->strip) {
        size_t strip = n - i < r->strip ? n - i : r->strip;

        if (passed)
            tally_backward_strip(x + i, dy + i, passed + i, strip, r->by, dx + i);
        else
            tally_backward_strip(x + i, dy + i, NULL, strip, r->by, dx + i);
    }
}

/* Computes the n values of a batch from index `at` on, which starts a strip. */
typedef void tally_strips_kernel(const tally_call *c, const tally_channels *r,
                                 size_t at, size_t n);

typedef struct tally_strips_job {
    const tally_call *call;
    const tally_channels *r;
    tally_strips_kernel *kernel;
} tally_strips_job;

static inline void tally_strips_range(const void *job, size_t first, size_t end)
{
    const tally_strips_job *j = job;
    const size_t at = first * j->r->strip;

    j->kernel(j->call, j->r, at,
              tally_min(end * j->r->strip, j->call->x[0]->count) - at);
}

/* Repeats the coefficients, and shares the strips of the batch among the threads. */
static inline void tally_share_strips(const tally_call *c, const tally_channels *r,
                                      tally_strips_kernel *kernel)
{
    tally_channels_repeat(r);
    tally_share_range(tally_divide_up(c->x[0]->count, r->strip), r->strip,
                      tally_strips_range, &(tally_strips_job){c, r, kernel});
}

/* The parts among which the samples of a group normalization are shared. */
static inline size_t tally_sample_parts(const tally_call *c)
{
    const size_t rows = c->x[0]->shape.size[0];

    return tally_range_parts(rows, rows ? c->x[0]->count / rows : 0);
}

#endif

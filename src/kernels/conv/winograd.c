/* winograd.c — Winograd convolution for 3 x 3 kernels, F(4 x 4, 3 x 3).
 *
 *     U = G w G^T,  V = B^T x B            per kernel, and per tile of 6 x 6 pixels
 *     y = A^T (sum over channels of U * V) A      4 x 4 outputs: 36 products, not 144
 *     dw = G^T (sum over tiles of (A dy A^T) * V) G
 *
 * and dx is the convolution of dy with the flipped kernels.  Lavin and Gray, Fast
 * Algorithms for Convolutional Neural Networks, 2015, arXiv:1509.09308.  For each of
 * the 36 points the sums are a matrix multiplication.  Batches of TILES tiles, from any
 * images, pass through all three stages in the L2 cache:
 *
 *     tiles      panels of channels × 36 × TILES × PANEL
 *     windows    36 × panels of outputs × channels × PANEL
 *
 * Threads share U and split the tiles; their dw are added in a fixed order.  In reproducible mode
 * the parts of dw follow from the shape, and the threads take them in rounds.
 * Results differ from the direct sum by about 1e-6, relative.
 * A non-finite value spreads to all outputs of its tile. */

#include "kernels/conv/winograd.h"

#include "kernels/conv/winograd_tiles.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/reproducible.h"
#include "kernels/machine/team.h"
#include "kernels/vector/prefetch.h"
#include "kernels/vector/ranges.h"

enum {
    WIDE = PANEL / TALLY_LANES, /* registers per panel */
    WIDE_MOST = WIDE == 1 ? 2 : WIDE,
    ROWS = WIDE == 1 ? 12 : 12 / WIDE + (WIDE > 12),       /* tiles held in registers */
    GRADIENT_ROWS = WIDE == 1 ? 8 : 8 / WIDE + (WIDE > 8), /* channels, likewise */
    TILES = 24,
    MIN_PART_TILES = 2 * TILES,  /* that repay transforming and adding a part's dw */
    PLANE = (TILES + 1) * PANEL, /* padded by one to avoid cache-set conflicts */
    STACK = PLANES * PLANE,
};

static_assert(PANEL % TALLY_LANES == 0, "a panel is whole registers");
static_assert(TILES % ROWS == 0 && PANEL % GRADIENT_ROWS == 0,
              "the rows in registers divide the tiles and a panel");

static const tile_layout in_stack = {
    {POINTS, (size_t)POINTS *PLANE, PLANE},
    STACK
};

/* Values up to the end of the last row that the first `tiles` tiles touch. */
static size_t reach(const tiling *t, const images *p, size_t tiles)
{
    origin s = origin_of(t, least(tiles, t->all) - 1);
    size_t lines = s.image * p->size[0] + least(s.line + POINTS, p->size[0]);

    return lines * p->size[1] * p->channels;
}

/* The range that the batch of tiles from `first` on is the first to touch. */
static tally_prefetch upcoming(const tiling *t, const images *p, const tally_real *v,
                               size_t first)
{
    return (tally_prefetch){v, first ? reach(t, p, first) : 0,
                            reach(t, p, first + TILES)};
}

INLINE size_t in_tiles(size_t channel)
{
    return channel_at(in_stack, channel);
}

static void transform_x(const tiling *t, tally_span tiles, const tally_real *x,
                        tally_real *v)
{
    origin s = origin_of(t, tiles.first);

    for (size_t i = 0; i < tiles.count; i++, s = next_origin(t, s))
        transform_tile(by_bt, POINTS, t->x, s, x, in_stack, v + i * PANEL);
}

static void transform_dy(const tiling *t, tally_span tiles, const tally_real *dy,
                         tally_real *m)
{
    origin s = origin_of(t, tiles.first);

    for (size_t i = 0; i < tiles.count; i++, s = next_origin(t, s))
        transform_tile(by_a, OUTS, t->y, s, dy, in_stack, m + i * PANEL);
}

/* ---- kernels ---- */

static size_t count_windows(const tiling *t)
{
    return t->x.channels * t->y.channels;
}

static square in_planes(const tiling *t)
{
    size_t plane = count_windows(t) + PANEL;

    return (square){POINTS, POINTS * plane, plane};
}

static size_t in_windows(const tiling *t, size_t out, size_t channel)
{
    return (out / PANEL * t->x.channels + channel) * PANEL + out % PANEL;
}

/* U <- G w G^T.  back: flipped, with input and output channels swapped.  An item is
 * one channel of a register of outputs. */
static void transform_w(const tiling *t, const tally_real *w, bool back,
                        tally_span items, tally_real *u)
{
    size_t by_out = back ? 1 : t->x.channels, by_channel = back ? t->y.channels : 1;
    tally_real taps[WINDOW * TALLY_LANES];

    for (size_t item = items.first; item < items.first + items.count; item++) {
        const size_t o = item / t->x.channels * TALLY_LANES, k = item % t->x.channels;

        for (size_t i = 0; i < WINDOW; i++)
            for (size_t l = 0; l < TALLY_LANES; l++)
                taps[(back ? WINDOW - 1 - i : i) * TALLY_LANES + l] =
                    w[((o + l) * by_out + k * by_channel) * WINDOW + i];
        on_both_sides(by_g, taps, packed(TAPS), u + in_windows(t, o, k), in_planes(t));
    }
}

/* taps <- G^T dU G, as WINDOW registers for each item of transform_w. */
static void output_taps(const tiling *t, const tally_real *du, tally_real *taps)
{
    for (size_t o = 0; o < t->y.channels; o += TALLY_LANES)
        for (size_t k = 0; k < t->x.channels; k++, taps += WINDOW * TALLY_LANES)
            on_both_sides(by_gt, du + in_windows(t, o, k), in_planes(t), taps,
                          packed(TAPS));
}

/* ---- the matrix multiplication of one point ---- */

/* `rows` by `wide` accumulators, whose panels are `panel` values apart in memory. */
typedef struct block {
    size_t rows, wide, panel;
} block;

INLINE size_t in_panels(size_t o, size_t panel)
{
    return o / WIDE * panel + o % WIDE * TALLY_LANES;
}

/* sum[i] += a[i step] b, whose panels lie `panel` apart. */
INLINE void add_outer(block s, const tally_real *a, size_t step, const tally_real *b,
                      size_t panel, tally_lanes sum[][WIDE_MOST])
{
    UNROLLED
    for (size_t i = 0; i < s.rows; i++)
        for (size_t o = 0; o < s.wide; o++)
            sum[i][o] = multiply_add(repeat(a[i * step]), load(b + in_panels(o, panel)),
                                     sum[i][o]);
}

INLINE void clear_sums(block s, tally_lanes sum[][WIDE_MOST])
{
    UNROLLED
    for (size_t i = 0; i < s.rows; i++)
        for (size_t o = 0; o < s.wide; o++)
            sum[i][o] = (tally_lanes){0};
}

INLINE void keep_sums(block s, tally_lanes sum[][WIDE_MOST], bool add, tally_real *to)
{
    UNROLLED
    for (size_t i = 0; i < s.rows; i++)
        for (size_t o = 0; o < s.wide; o++) {
            tally_real *at = to + i * PANEL + in_panels(o, s.panel);

            store(add ? load(at) + sum[i][o] : sum[i][o], at);
        }
}

/* U, V and M = V U, or the gradients of U and M. */
typedef struct stage {
    tiling t;
    size_t tiles;
    bool adds; /* to dU, which has the sums of earlier tiles */
    tally_real *u, *v, *m;
    tally_prefetch ahead[2];
} stage;

/* M <- V U, for `wide` registers of outputs. */
INLINE void multiply(stage *g, size_t wide, const tally_real *v, const tally_real *u,
                     tally_real *m)
{
    const block s = {ROWS, wide, STACK};
    const size_t channels = g->t.x.channels;
    tally_lanes sum[ROWS][WIDE_MOST];

    for (size_t i = 0; i < g->tiles; i += ROWS) {
        clear_sums(s, sum);
        for (size_t k = 0; k < channels; k += PANEL / 2) {
            const tally_real *a = v + in_tiles(k) + i * PANEL;

            tally_prefetch_next(g->ahead, 3);
            UNROLLED
            for (size_t j = 0; j < PANEL / 2; j++)
                add_outer(s, a + j, PANEL, u + (k + j) * PANEL, channels * PANEL, sum);
        }
        keep_sums(s, sum, false, m + i * PANEL);
    }
}

/* dU <- dU + V^T dM, likewise. */
INLINE void weight_gradient(stage *g, size_t wide, const tally_real *v, tally_real *du,
                            const tally_real *dm)
{
    const block s = {GRADIENT_ROWS, wide, g->t.x.channels * PANEL};
    tally_lanes sum[GRADIENT_ROWS][WIDE_MOST];

    for (size_t k = 0; k < g->t.x.channels; k += GRADIENT_ROWS) {
        clear_sums(s, sum);
        tally_prefetch_next(g->ahead, TILES / 4);
        for (size_t i = 0; i < g->tiles; i++)
            add_outer(s, v + in_tiles(k) + i * PANEL, 1, dm + i * PANEL, STACK, sum);
        keep_sums(s, sum, g->adds, du + k * PANEL);
    }
}

/* The multiplication or the weight gradient, for all points and outputs. */
INLINE void each_point(stage *g, bool gradients)
{
    const size_t outs = g->t.y.channels, most = (size_t)WIDE_MOST * TALLY_LANES;

    for (size_t p = 0; p < PLANES; p++)
        for (size_t o = 0; o < outs; o += most) {
            tally_real *u =
                g->u + p * in_planes(&g->t).across + in_windows(&g->t, o, 0);
            tally_real *v = g->v + p * PLANE, *m = g->m + p * PLANE + in_tiles(o);
            bool whole = WIDE > 1 || o + most <= outs;

            if (gradients && whole) weight_gradient(g, WIDE_MOST, v, u, m);
            if (gradients && !whole) weight_gradient(g, WIDE, v, u, m);
            if (!gradients && whole) multiply(g, WIDE_MOST, v, u, m);
            if (!gradients && !whole) multiply(g, WIDE, v, u, m);
        }
}

/* ---- all tiles ---- */

/* U or its gradient, V and M, and the taps of dw. */
static size_t values_per_thread(const tiling *t)
{
    return POINTS * in_planes(t).down + in_tiles(t->x.channels + t->y.channels) +
           WINDOW * count_windows(t);
}

static size_t workspace(const tally_conv *c)
{
    const tiling t = tiling_of(c, 1, false);

    if (!suits_winograd(c) || count_windows(&t) > WINDOWS_MOST) return 0;
    return tally_gemm_thread_count() * values_per_thread(&t) +
           WINDOW * count_windows(&t);
}

/* Arrays that the computation does not use are NULL. */
typedef struct job {
    tiling t;
    tally_real *workspace;
    bool back;
    const tally_real *x, *w, *bias, *dy;
    tally_real *y, *dw;
    size_t parts;     /* of the tiles, each with its own sum for dw */
    tally_span round; /* the current parts, one per thread */
} job;

static stage stage_of(const job *j, size_t part)
{
    stage g = {.t = j->t, .u = j->workspace + part * values_per_thread(&j->t)};

    g.v = g.u + POINTS * in_planes(&g.t).down;
    g.m = g.v + in_tiles(g.t.x.channels);
    return g;
}

static size_t count_parts(const tiling *t)
{
    return tally_range_parts(t->all, PLANES * (t->x.channels + t->y.channels));
}

static void transform_kernels(const void *context, size_t first, size_t end)
{
    const job *j = context;

    transform_w(&j->t, j->w, j->back, (tally_span){first, end - first}, j->workspace);
}

static void convolve_tiles(const void *context, size_t part, size_t first, size_t end)
{
    const job *j = context;
    const tiling *t = &j->t;
    const size_t unused =
        end - first < TILES ? (ROWS - (end - first) % ROWS) % ROWS : 0;
    stage g = stage_of(j, part);

    g.u = j->workspace;
    /* Rows beyond the last tile are multiplied too. */
    for (size_t p = 0; unused > 0 && p < in_tiles(t->x.channels); p += PLANE)
        memset(g.v + p + (end - first) * PANEL, 0, unused * PANEL * sizeof *g.v);
    for (; first < end; first += TILES) {
        origin s = origin_of(t, first);

        g.tiles = least(TILES, end - first);
        g.ahead[0] = upcoming(t, &t->x, j->x, first + TILES);
        g.ahead[1] = upcoming(t, &t->y, j->y, first);
        transform_x(t, (tally_span){first, g.tiles}, j->x, g.v);
        each_point(&g, false);
        for (size_t i = 0; i < g.tiles; i++, s = next_origin(t, s))
            output_tile(t->y, s, in_stack, g.m + i * PANEL, j->bias, j->y);
    }
}

static void convolve(const job *j)
{
    tally_share_range(count_windows(&j->t) / TALLY_LANES, PLANES * TALLY_LANES,
                      transform_kernels, j);
    tally_share_parts(j->t.all, count_parts(&j->t), convolve_tiles, j);
}

static void forward(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *w, const tally_real *bias, tally_real *y)
{
    convolve(&(job){tiling_of(c, b.count, false), b.workspace, .x = x, .w = w,
                    .bias = bias, .y = y});
}

static void data(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                 const tally_real *dy, tally_real *dx)
{
    convolve(&(job){tiling_of(c, b.count, true), b.workspace, .back = true, .x = dy,
                    .w = w, .y = dx});
}

static tally_real *own_taps(const job *j, size_t part)
{
    return stage_of(j, part).m + in_tiles(j->t.y.channels);
}

/* The taps of the earlier rounds, behind the workspaces of the threads. */
static tally_real *summed_taps(const job *j)
{
    return j->workspace + tally_gemm_thread_count() * values_per_thread(&j->t);
}

static void sum_tiles(void *context, size_t thread)
{
    const job *j = context;
    const tiling *t = &j->t;
    const size_t part = j->round.first + thread, end = t->all * (part + 1) / j->parts;
    size_t first = t->all * part / j->parts;
    stage g = stage_of(j, thread);

    if (first == end) memset(g.u, 0, POINTS * in_planes(t).down * sizeof *g.u);
    for (; first < end; first += TILES, g.adds = true) {
        g.tiles = least(TILES, end - first);
        g.ahead[0] = upcoming(t, &t->x, j->x, first + TILES);
        g.ahead[1] = upcoming(t, &t->y, j->dy, first + TILES);
        transform_x(t, (tally_span){first, g.tiles}, j->x, g.v);
        transform_dy(t, (tally_span){first, g.tiles}, j->dy, g.m);
        each_point(&g, true);
    }
    output_taps(t, g.u, own_taps(j, thread));
}

static void add_taps(const void *context, size_t first, size_t end)
{
    const job *j = context;
    const size_t channels = j->t.x.channels, each = values_per_thread(&j->t);
    const bool is_last = j->round.first + j->round.count == j->parts;
    tally_real *total = summed_taps(j) + first * WINDOW * TALLY_LANES;

    for (size_t item = first; item < end; item++) {
        const tally_real *taps = own_taps(j, 0) + item * WINDOW * TALLY_LANES;
        tally_real *dw =
            j->dw +
            (item / channels * TALLY_LANES * channels + item % channels) * WINDOW;

        for (size_t i = 0; i < WINDOW; i++, taps += TALLY_LANES, total += TALLY_LANES) {
            tally_lanes sum = j->round.first ? load(total) + load(taps) : load(taps);

            for (size_t part = 1; part < j->round.count; part++)
                sum += load(taps + part * each);
            if (!is_last) store(sum, total);
            for (size_t l = 0; is_last && l < TALLY_LANES; l++)
                dw[l * channels * WINDOW + i] = sum[l];
        }
    }
}

static void weights(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *dy, tally_real *dw)
{
    job j = {tiling_of(c, b.count, false), b.workspace, .x = x, .dy = dy, .dw = dw};

    j.parts = tally_is_reproducible()
                  ? tally_reproducible_parts(j.t.all, MIN_PART_TILES)
                  : count_parts(&j.t);
    for (; j.round.first < j.parts; j.round.first += j.round.count) {
        j.round.count = least(tally_gemm_thread_count(), j.parts - j.round.first);
        tally_team_share(j.round.count, sum_tiles, &j);
        tally_share_range(count_windows(&j.t) / TALLY_LANES,
                          WINDOW * TALLY_LANES * j.round.count, add_taps, &j);
    }
}

const tally_conv_method tally_winograd_loops = {workspace, forward, data, weights};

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
 * A non-finite value spreads to all outputs of its tile. */

#include "kernels/conv/winograd.h"

#include "kernels/conv/winograd_points.h"
#include "kernels/vector/prefetch.h"

enum {
    PANEL = 16,
    WIDE = PANEL / TALLY_LANES, /* registers per panel */
    WIDE_MOST = WIDE == 1 ? 2 : WIDE,
    ROWS = WIDE == 1 ? 12 : 12 / WIDE + (WIDE > 12),       /* tiles held in registers */
    GRADIENT_ROWS = WIDE == 1 ? 8 : 8 / WIDE + (WIDE > 8), /* channels, likewise */
    TILES = 24,
    PLANES = POINTS * POINTS,
    WINDOW = TAPS * TAPS,
    PLANE = (TILES + 1) * PANEL, /* padded by one to avoid cache-set conflicts */
    STACK = PLANES * PLANE,
    WINDOWS_MOST = 128 * 128 /* beyond it, U is reread from memory too often */
};

static const square in_stack = {POINTS, (size_t)POINTS *PLANE, PLANE};

static square packed(size_t side)
{
    return (square){side, side * TALLY_LANES, TALLY_LANES};
}

/* ---- images and their tiles ---- */

/* A tile starts `pad` pixels before its output positions. */
typedef struct images {
    size_t size[2], channels, pad[2];
} images;

/* The tiling of inputs x and outputs y. */
typedef struct tiling {
    images x, y;
    size_t count[2], all;
} tiling;

typedef struct origin { /* the first output position of a tile */
    size_t image, line, column;
} origin;

/* back: the backward pass, from dy to dx. */
static tiling tiling_of(const tally_conv *c, size_t count, bool back)
{
    images in = {
        .size = {c->x.in[0], c->x.in[1]},
          .channels = c->x.channels
    };
    images out = {
        .size = {tally_sliding_out(&c->x, 0), tally_sliding_out(&c->x, 1)},
        .channels = c->out
    };
    tiling t = {.x = back ? out : in, .y = back ? in : out, .all = count};

    for (int i = 0; i < 2; i++) {
        t.x.pad[i] = back ? TAPS - 1 - c->x.pad[i] : c->x.pad[i];
        t.count[i] = (t.y.size[i] + OUTS - 1) / OUTS;
        t.all *= t.count[i];
    }
    return t;
}

static origin origin_of(const tiling *t, size_t tile)
{
    size_t line = tile / t->count[1];

    return (origin){line / t->count[0], line % t->count[0] * OUTS,
                    tile % t->count[1] * OUTS};
}

static origin next_origin(const tiling *t, origin s)
{
    if (s.column + OUTS < t->y.size[1])
        return (origin){s.image, s.line, s.column + OUTS};
    if (s.line + OUTS < t->y.size[0]) return (origin){s.image, s.line + OUTS, 0};
    return (origin){s.image + 1, 0, 0};
}

/* Whether pixel (i, j) of a tile is inside its image, and its offset; arithmetic
 * wraps. */
INLINE bool is_inside(const images *p, origin s, size_t i, size_t j)
{
    return s.line + i - p->pad[0] < p->size[0] && s.column + j - p->pad[1] < p->size[1];
}

INLINE size_t pixel(const images *p, origin s, size_t i, size_t j)
{
    size_t line = s.image * p->size[0] + s.line + i - p->pad[0];

    return (line * p->size[1] + s.column + j - p->pad[1]) * p->channels;
}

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
    return channel / PANEL * STACK + channel % PANEL;
}

/* tile <- M x M^T of `side` by `side` pixels, which are 0 outside the image. */
INLINE void transform_tile(void (*by)(const tally_lanes *, tally_lanes *), size_t side,
                           images p, origin s, const tally_real *x, tally_real *tile)
{
    for (size_t k = 0; k < p.channels; k += TALLY_LANES) {
        _Alignas(64) tally_real patch[PLANES * TALLY_LANES];

        UNROLLED
        for (size_t i = 0; i < side; i++)
            for (size_t j = 0; j < side; j++)
                store(is_inside(&p, s, i, j) ? load(x + pixel(&p, s, i, j) + k)
                                             : (tally_lanes){0},
                      patch + (i * side + j) * TALLY_LANES);
        on_both_sides(by, patch, packed(side), tile + in_tiles(k), in_stack);
    }
}

static void transform_x(const tiling *t, tally_span tiles, const tally_real *x,
                        tally_real *v)
{
    origin s = origin_of(t, tiles.first);

    for (size_t i = 0; i < tiles.count; i++, s = next_origin(t, s))
        transform_tile(by_bt, POINTS, t->x, s, x, v + i * PANEL);
}

static void transform_dy(const tiling *t, tally_span tiles, const tally_real *dy,
                         tally_real *m)
{
    origin s = origin_of(t, tiles.first);

    for (size_t i = 0; i < tiles.count; i++, s = next_origin(t, s))
        transform_tile(by_a, OUTS, t->y, s, dy, m + i * PANEL);
}

/* y <- A^T tile A + bias, for positions inside the image. */
INLINE void output_tile(images p, origin s, const tally_real *tile,
                        const tally_real *bias, tally_real *y)
{
    for (size_t k = 0; k < p.channels; k += TALLY_LANES) {
        _Alignas(64) tally_real sum[OUTS * OUTS * TALLY_LANES];
        tally_lanes b = bias ? load(bias + k) : (tally_lanes){0};

        on_both_sides(by_at, tile + in_tiles(k), in_stack, sum, packed(OUTS));
        UNROLLED
        for (size_t i = 0; i < (size_t)OUTS * OUTS; i++)
            if (is_inside(&p, s, i / OUTS, i % OUTS))
                store(load(sum + i * TALLY_LANES) + b,
                      y + pixel(&p, s, i / OUTS, i % OUTS) + k);
    }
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

/* U <- G w G^T.  back: flipped, with input and output channels swapped. */
static void transform_w(const tiling *t, const tally_real *w, bool back, tally_real *u)
{
    size_t by_out = back ? 1 : t->x.channels, by_channel = back ? t->y.channels : 1;
    tally_real taps[WINDOW * TALLY_LANES];

    for (size_t o = 0; o < t->y.channels; o += TALLY_LANES)
        for (size_t k = 0; k < t->x.channels; k++) {
            for (size_t i = 0; i < WINDOW; i++)
                for (size_t l = 0; l < TALLY_LANES; l++)
                    taps[(back ? WINDOW - 1 - i : i) * TALLY_LANES + l] =
                        w[((o + l) * by_out + k * by_channel) * WINDOW + i];
            on_both_sides(by_g, taps, packed(TAPS), u + in_windows(t, o, k),
                          in_planes(t));
        }
}

/* dw <- G^T dU G */
static void output_dw(const tiling *t, const tally_real *du, tally_real *dw)
{
    tally_real taps[WINDOW * TALLY_LANES];

    for (size_t o = 0; o < t->y.channels; o += TALLY_LANES)
        for (size_t k = 0; k < t->x.channels; k++) {
            on_both_sides(by_gt, du + in_windows(t, o, k), in_planes(t), taps,
                          packed(TAPS));
            for (size_t i = 0; i < WINDOW; i++)
                for (size_t l = 0; l < TALLY_LANES; l++)
                    dw[((o + l) * t->x.channels + k) * WINDOW + i] =
                        taps[i * TALLY_LANES + l];
        }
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
        keep_sums(s, sum, true, du + k * PANEL);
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

static size_t workspace(const tally_conv *c)
{
    const tally_sliding *s = &c->x;

    for (int i = 0; i < 2; i++)
        if (s->size[i] != TAPS || s->stride[i] > 1 || s->dilation[i] > 1 ||
            s->pad[i] >= TAPS)
            return 0;
    if (c->groups > 1 || s->channels % PANEL > 0 || c->out % PANEL > 0) return 0;
    tiling t = tiling_of(c, 1, false);
    bool sparse = 3 * t.y.size[0] * t.y.size[1] < 2 * t.all * OUTS * OUTS;

    if (sparse || count_windows(&t) > WINDOWS_MOST) return 0;
    return POINTS * in_planes(&t).down + in_tiles(s->channels + c->out);
}

static stage stage_of(const tally_conv *c, tally_conv_batch b, bool back)
{
    stage g = {.t = tiling_of(c, b.count, back), .u = b.workspace};

    g.v = g.u + POINTS * in_planes(&g.t).down;
    g.m = g.v + in_tiles(g.t.x.channels);
    return g;
}

static void convolve(stage *g, const tally_real *x, const tally_real *bias,
                     tally_real *y)
{
    const tiling *t = &g->t;

    /* Rows beyond the last tile are multiplied too. */
    if (t->all < TILES) memset(g->v, 0, in_tiles(t->x.channels) * sizeof *g->v);
    for (size_t first = 0; first < t->all; first += TILES) {
        origin s = origin_of(t, first);

        g->tiles = least(TILES, t->all - first);
        g->ahead[0] = upcoming(t, &t->x, x, first + TILES);
        g->ahead[1] = upcoming(t, &t->y, y, first);
        transform_x(t, (tally_span){first, g->tiles}, x, g->v);
        each_point(g, false);
        for (size_t i = 0; i < g->tiles; i++, s = next_origin(t, s))
            output_tile(t->y, s, g->m + i * PANEL, bias, y);
    }
}

static void forward(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *w, const tally_real *bias, tally_real *y)
{
    stage g = stage_of(c, b, false);

    transform_w(&g.t, w, false, g.u);
    convolve(&g, x, bias, y);
}

static void data(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                 const tally_real *dy, tally_real *dx)
{
    stage g = stage_of(c, b, true);

    transform_w(&g.t, w, true, g.u);
    convolve(&g, dy, NULL, dx);
}

static void weights(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *dy, tally_real *dw)
{
    stage g = stage_of(c, b, false);
    const tiling *t = &g.t;

    memset(g.u, 0, POINTS * in_planes(t).down * sizeof *g.u);
    for (size_t first = 0; first < t->all; first += TILES) {
        g.tiles = least(TILES, t->all - first);
        g.ahead[0] = upcoming(t, &t->x, x, first + TILES);
        g.ahead[1] = upcoming(t, &t->y, dy, first + TILES);
        transform_x(t, (tally_span){first, g.tiles}, x, g.v);
        transform_dy(t, (tally_span){first, g.tiles}, dy, g.m);
        each_point(&g, true);
    }
    output_dw(t, g.u, dw);
}

const tally_winograd_table tally_winograd_loops = {workspace, forward, data, weights};

/* winograd_wide.c — Winograd convolution F(4 x 4, 3 x 3) for hundreds of channels.
 *
 * The mathematics is that of winograd.c.  Here the transformed kernels U exceed the cache, so each
 * stage finishes hundreds of tiles before the next begins, and the sums of each of the 36 points
 * are a large matrix multiplication:
 *
 *     U  36 × outputs × channels        V  36 × tiles × channels        M  36 × tiles × outputs */

#include "base/scalar.h"
#include "kernels/conv/winograd.h"
#include "kernels/conv/winograd_tiles.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/ranges.h"

#include <string.h>

enum { PLANE_VALUES = 1 << 17, MIN_TILES = 128 }; /* of V or M */

typedef struct job {
    const tally_conv *c;
    tiling t;
    tally_turn turn; /* NT: forward; NN: to dx; TN: to dw */
    tally_real *u, *v, *m;
    const tally_real *x, *w, *bias, *dy;
    tally_real *y, *dw;
    tally_span tiles; /* the current ones */
    size_t blocks;    /* into which the rows of a multiplication are divided */
} job;

static size_t tiles_at_once(const tally_conv *c)
{
    return tally_max(PLANE_VALUES / tally_max(c->x.channels, c->out), MIN_TILES);
}

/* Planes are padded to avoid cache-set conflicts. */
static square planes_of(size_t values)
{
    return (square){POINTS, POINTS * (values + PANEL), values + PANEL};
}

static square kernel_planes(const tally_conv *c)
{
    return planes_of(c->out * c->x.channels);
}

static tile_layout tile_planes(const tally_conv *c, size_t channels)
{
    return (tile_layout){planes_of(tiles_at_once(c) * channels), PANEL};
}

static size_t workspace(const tally_conv *c)
{
    if (!suits_winograd(c) || c->out * c->x.channels <= WINDOWS_MOST) return 0;
    return POINTS * (kernel_planes(c).down + tile_planes(c, c->x.channels).points.down +
                     tile_planes(c, c->out).points.down);
}

static job job_of(const tally_conv *c, tally_conv_batch b, tally_turn turn)
{
    job j = {c, tiling_of(c, b.count, turn == TALLY_NN), turn, b.workspace};

    j.v = j.u + POINTS * kernel_planes(c).down;
    j.m = j.v + POINTS * tile_planes(c, j.t.x.channels).points.down;
    j.blocks = tally_divide_up(3 * tally_gemm_thread_count(), PLANES);
    return j;
}

/* ---- transforms; an item of the kernels is a register of them ---- */

static void transform_kernels(const void *context, size_t first, size_t end)
{
    const job *j = context;
    tally_real taps[WINDOW * TALLY_LANES];

    for (size_t at = first * TALLY_LANES; at < end * TALLY_LANES; at += TALLY_LANES) {
        for (size_t i = 0; i < WINDOW; i++)
            for (size_t l = 0; l < TALLY_LANES; l++)
                taps[(j->turn == TALLY_NN ? WINDOW - 1 - i : i) * TALLY_LANES + l] =
                    j->w[(at + l) * WINDOW + i];
        on_both_sides(by_g, taps, packed(TAPS), j->u + at, kernel_planes(j->c));
    }
}

static void output_kernels(const void *context, size_t first, size_t end)
{
    const job *j = context;
    tally_real taps[WINDOW * TALLY_LANES];

    for (size_t at = first * TALLY_LANES; at < end * TALLY_LANES; at += TALLY_LANES) {
        on_both_sides(by_gt, j->u + at, kernel_planes(j->c), taps, packed(TAPS));
        for (size_t l = 0; l < TALLY_LANES; l++)
            for (size_t i = 0; i < WINDOW; i++)
                j->dw[(at + l) * WINDOW + i] = taps[i * TALLY_LANES + l];
    }
}

static void transform_tiles(const void *context, size_t first, size_t end)
{
    const job *j = context;
    const tiling *t = &j->t;

    for (size_t i = first; i < end; i++) {
        const origin s = origin_of(t, j->tiles.first + i);

        transform_tile(by_bt, POINTS, t->x, s, j->x, tile_planes(j->c, t->x.channels),
                       j->v + i * t->x.channels);
        if (j->dy)
            transform_tile(by_a, OUTS, t->y, s, j->dy, tile_planes(j->c, t->y.channels),
                           j->m + i * t->y.channels);
    }
}

static void output_tiles(const void *context, size_t first, size_t end)
{
    const job *j = context;
    const tiling *t = &j->t;

    for (size_t i = first; i < end; i++)
        output_tile(t->y, origin_of(t, j->tiles.first + i),
                    tile_planes(j->c, t->y.channels), j->m + i * t->y.channels, j->bias,
                    j->y);
}

/* ---- the multiplications ---- */

/* M <- V U^T or V U, or dU <- dU + M^T V.  An item is a block of the rows of one point. */
static void multiply_points(const void *context, size_t first, size_t end)
{
    const job *j = context;
    const size_t in = j->t.x.channels, out = j->t.y.channels,
                 rows = j->dy ? out : j->tiles.count;

    for (size_t item = first; item < end; item++) {
        const size_t p = item / j->blocks, row = rows * (item % j->blocks) / j->blocks;
        const size_t count = rows * (item % j->blocks + 1) / j->blocks - row;
        tally_real *u = j->u + p * kernel_planes(j->c).across,
                   *v = j->v + p * tile_planes(j->c, in).points.across;
        tally_real *m = j->m + p * tile_planes(j->c, out).points.across;
        tally_gemm g =
            j->dy ? tally_gemm_of(TALLY_TN, (tally_product){count, in, j->tiles.count},
                                  m + row, v, u + row * in)
                  : tally_gemm_of(j->turn, (tally_product){count, out, in},
                                  v + row * in, u, m + row * out);

        if (j->dy) g.row_a = out;
        g.add = j->dy && j->tiles.first > 0;
        if (count) tally_gemm_by(TALLY_PACKED, &g);
    }
}

static void run(job *j)
{
    const size_t kernels = j->c->out * j->c->x.channels / TALLY_LANES,
                 channels = j->c->out + j->c->x.channels;
    const size_t rounds = tally_divide_up(j->t.all, tiles_at_once(j->c));

    if (j->w) tally_share_range(kernels, PLANES * TALLY_LANES, transform_kernels, j);
    for (size_t i = 0; i < rounds; i++) {
        j->tiles.first = j->t.all * i / rounds;
        j->tiles.count = j->t.all * (i + 1) / rounds - j->tiles.first;
        tally_share_range(j->tiles.count, PLANES * channels, transform_tiles, j);
        tally_share_range(PLANES * j->blocks, kernels * TALLY_LANES, multiply_points,
                          j);
        if (j->y) tally_share_range(j->tiles.count, PLANES * channels, output_tiles, j);
    }
    if (j->dw && rounds == 0)
        memset(j->dw, 0, kernels * TALLY_LANES * WINDOW * sizeof *j->dw);
    if (j->dw && rounds > 0)
        tally_share_range(kernels, PLANES * TALLY_LANES, output_kernels, j);
}

static void forward(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *w, const tally_real *bias, tally_real *y)
{
    job j = job_of(c, b, TALLY_NT);

    j.x = x;
    j.w = w;
    j.bias = bias;
    j.y = y;
    run(&j);
}

static void data(const tally_conv *c, tally_conv_batch b, const tally_real *w,
                 const tally_real *dy, tally_real *dx)
{
    job j = job_of(c, b, TALLY_NN);

    j.x = dy;
    j.w = w;
    j.y = dx;
    run(&j);
}

static void weights(const tally_conv *c, tally_conv_batch b, const tally_real *x,
                    const tally_real *dy, tally_real *dw)
{
    job j = job_of(c, b, TALLY_TN);

    j.x = x;
    j.dy = dy;
    j.dw = dw;
    run(&j);
}

const tally_conv_method tally_winograd_wide = {workspace, forward, data, weights};

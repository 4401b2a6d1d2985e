/* winograd_tiles.h — the tiles of a Winograd convolution, and their transforms. */

#ifndef TALLY_KERNELS_CONV_WINOGRAD_TILES_H
#define TALLY_KERNELS_CONV_WINOGRAD_TILES_H

#include "kernels/conv/conv.h"
#include "kernels/conv/winograd_points.h"

enum {
    PANEL = 16, /* channels */
    PLANES = POINTS * POINTS,
    WINDOW = TAPS * TAPS,
    WINDOWS_MOST =
        128 * 128 /* of winograd.c: beyond it, U is reread from memory too often */
};

static inline square packed(size_t side)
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
static inline tiling tiling_of(const tally_conv *c, size_t count, bool back)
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

static inline origin origin_of(const tiling *t, size_t tile)
{
    size_t line = tile / t->count[1];

    return (origin){line / t->count[0], line % t->count[0] * OUTS,
                    tile % t->count[1] * OUTS};
}

static inline origin next_origin(const tiling *t, origin s)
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

/* Where the points of a tile are, and how far apart its panels of channels. */
typedef struct tile_layout {
    square points;
    size_t panel;
} tile_layout;

INLINE size_t channel_at(tile_layout l, size_t channel)
{
    return channel / PANEL * l.panel + channel % PANEL;
}

/* tile <- M x M^T of `side` by `side` pixels, which are 0 outside the image. */
INLINE void transform_tile(void (*by)(const tally_lanes *, tally_lanes *), size_t side,
                           images p, origin s, const tally_real *x, tile_layout l,
                           tally_real *tile)
{
    for (size_t k = 0; k < p.channels; k += TALLY_LANES) {
        alignas(64) tally_real patch[PLANES * TALLY_LANES];

        UNROLLED
        for (size_t i = 0; i < side; i++)
            for (size_t j = 0; j < side; j++)
                store(is_inside(&p, s, i, j) ? load(x + pixel(&p, s, i, j) + k)
                                             : (tally_lanes){0},
                      patch + (i * side + j) * TALLY_LANES);
        on_both_sides(by, patch, packed(side), tile + channel_at(l, k), l.points);
    }
}

/* y <- A^T tile A + bias, for positions inside the image. */
INLINE void output_tile(images p, origin s, tile_layout l, const tally_real *tile,
                        const tally_real *bias, tally_real *y)
{
    for (size_t k = 0; k < p.channels; k += TALLY_LANES) {
        alignas(64) tally_real sum[OUTS * OUTS * TALLY_LANES];
        tally_lanes b = bias ? load(bias + k) : (tally_lanes){0};

        on_both_sides(by_at, tile + channel_at(l, k), l.points, sum, packed(OUTS));
        UNROLLED
        for (size_t i = 0; i < (size_t)OUTS * OUTS; i++)
            if (is_inside(&p, s, i / OUTS, i % OUTS))
                store(load(sum + i * TALLY_LANES) + b,
                      y + pixel(&p, s, i / OUTS, i % OUTS) + k);
    }
}

static inline bool suits_winograd(const tally_conv *c)
{
    const tally_sliding *s = &c->x;

    for (int i = 0; i < 2; i++)
        if (s->size[i] != TAPS || s->stride[i] > 1 || s->dilation[i] > 1 ||
            s->pad[i] >= TAPS)
            return false;
    if (c->groups > 1 || s->channels % PANEL > 0 || c->out % PANEL > 0) return false;
    tiling t = tiling_of(c, 1, false);

    return 3 * t.y.size[0] * t.y.size[1] >=
           2 * t.all * OUTS * OUTS; /* tiles are mostly full */
}

#endif

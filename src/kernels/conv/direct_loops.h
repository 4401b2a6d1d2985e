/* direct_loops.h — the loops of direct.h, over tiles of positions or of weights.
 *
 * A register holds adjacent outputs, and a tile times one or two panels of outputs
 * fills the register file with accumulators.  Each value of x is broadcast to all
 * outputs of a tile, so no patch of x is ever copied: Georganas et al., Anatomy of
 * High-Performance Deep Learning Convolutions on SIMD Architectures, 2018,
 * arXiv:1808.05567, section II.
 *
 * direct.c instantiates them for tally_real, and direct_bf16.c, with TALLY_DIRECT_BF16,
 * for words of two bf16 numbers. */

#ifndef TALLY_KERNELS_CONV_DIRECT_LOOPS_H
#define TALLY_KERNELS_CONV_DIRECT_LOOPS_H

#include "kernels/conv/direct.h"
#include "kernels/machine/reproducible.h"
#include "kernels/vector/fma.h"

enum {
    WIDE = TALLY_PANEL / TALLY_LANES, /* registers per panel */
    /* AVX-512 has 32 registers, the others 16.  With one panel each FMA needs a
     * load. */
    PANELS = WIDE == 1 ? 2 : 1,
    WIDE_MOST = PANELS * WIDE,
    OUTS_MOST = PANELS * TALLY_PANEL,
    /* Positions per tile; each needs a pointer, and there are 16 integer registers. */
    NARROW_TILE = 8, /* if the outputs fit in one register */
    TILE = WIDE == 1 ? NARROW_TILE : 12 / WIDE + (WIDE > 12),
    NEIGHBOURS = 12, /* weights of one run, which share a pointer */
    LINE_TILE = 14,  /* positions of one row, likewise */
    TILE_MOST = 14,
    UNROLL = 8,         /* values of a run between pointer updates */
    PREFETCH_LINES = 3, /* cache lines per row of runs or of positions */
    L1_BYTES = 20 << 10 /* working set that stays in the L1 cache */
};

static_assert(TALLY_PANEL % TALLY_LANES == 0, "a panel is whole registers");
static_assert(TILE > 0 && TILE <= TILE_MOST && NARROW_TILE <= TILE_MOST &&
                  NEIGHBOURS <= TILE_MOST && LINE_TILE <= TILE_MOST,
              "every tile fits the accumulators");

/* The accumulators: `count` positions or weights with `wide` registers each, for `outs`
 * outputs.  The loops are specialized for every tile shape in use. */
typedef struct tile {
    size_t count, wide, outs;
    size_t stride; /* between their inputs, from one pointer; 0: a pointer each */
} tile;

#ifndef TALLY_DIRECT_BF16
#    define fuse multiply_add
#elif defined(__AVX512BF16__)
/* c plus both products of each word. */
INLINE tally_lanes fuse(tally_lanes a, tally_lanes b, tally_lanes c)
{
    return (tally_lanes)_mm512_dpbf16_ps((__m512)c, (__m512bh)a, (__m512bh)b);
}
#else
INLINE tally_lanes lower(tally_lanes a)
{
    return (tally_lanes)((tally_lanes_mask)a << 16);
}

INLINE tally_lanes upper(tally_lanes a)
{
    return (tally_lanes)((tally_lanes_mask)a & -65536);
}

/* c plus both products of each word. */
INLINE tally_lanes fuse(tally_lanes a, tally_lanes b, tally_lanes c)
{
    return multiply_add(upper(a), upper(b), multiply_add(lower(a), lower(b), c));
}
#endif

/* Register o of `outs` outputs.  With AVX-512 a mask is cheaper than a branch. */
#if defined(__AVX512F__) && !defined(TALLY_DOUBLE)
INLINE __mmask16 mask_of(size_t outs)
{
    return (__mmask16)((1u << least(outs, TALLY_LANES)) - 1);
}

INLINE tally_lanes load_some(const tally_real *v, size_t o, size_t outs)
{
    return (tally_lanes)_mm512_maskz_loadu_ps(mask_of(outs), v + o * TALLY_LANES);
}

INLINE void store_some(tally_lanes l, tally_real *v, size_t o, size_t outs)
{
    _mm512_mask_storeu_ps(v + o * TALLY_LANES, mask_of(outs), (__m512)l);
}
#else
INLINE tally_lanes load_some(const tally_real *v, size_t o, size_t outs)
{
    size_t first = o * TALLY_LANES;

    return first < outs ? tally_lanes_load(v + first, outs - first) : (tally_lanes){0};
}

INLINE void store_some(tally_lanes l, tally_real *v, size_t o, size_t outs)
{
    size_t first = o * TALLY_LANES;

    if (first < outs) tally_lanes_store(l, v + first, outs - first);
}
#endif

/* Forces a pointer into its own register.  The compiler would otherwise use indexed
 * addressing, with which Intel CPUs split a load and its FMA into two micro-ops. */
INLINE const tally_real *pinned(const tally_real *p)
{
    __asm__("" : "+r"(p));
    return p;
}

/* Offset of register o of a weight. */
INLINE size_t in_panels(const tally_direct *d, size_t o)
{
    return o / WIDE * d->panel + o % WIDE * TALLY_LANES;
}

/* Broadcasts value k of each input of the tile and accumulates it into all outputs. */
INLINE void add_products(tile s, const tally_real *const *input, size_t k,
                         const tally_lanes *by, tally_lanes sum[][WIDE_MOST])
{
    const tally_real *first = s.stride ? pinned(input[0] + k) : NULL;

    UNROLLED
    for (size_t t = 0; t < s.count; t++) {
        tally_lanes v = repeat(s.stride ? first[t * s.stride] : input[t][k]);

        for (size_t o = 0; o < s.wide; o++)
            sum[t][o] = fuse(v, by[o], sum[t][o]);
    }
}

/* ---- outputs ---- */

INLINE void add_weight(const tally_direct *d, tile s, const tally_real *const *input,
                       size_t k, const tally_real *w, tally_lanes sum[][WIDE_MOST])
{
    tally_lanes by[WIDE_MOST];

    for (size_t o = 0; o < s.wide; o++)
        by[o] = load(w + in_panels(d, o));
    add_products(s, input, k, by, sum);
}

/* Accumulates one run, `at` values after the start of each position.  `input` has
 * already advanced by *moved values. */
INLINE void add_run(const tally_direct *d, tile s, const tally_real **input,
                    size_t *moved, size_t at, const tally_real *w,
                    tally_lanes sum[][WIDE_MOST])
{
    size_t end = at + d->length;

    /* Unrolling needs more than 16 registers. */
    for (; WIDE == 1 && !s.stride && at + UNROLL <= end; at += UNROLL) {
        UNROLLED
        for (size_t t = 0; t < s.count; t++)
            input[t] = pinned(input[t] + (ptrdiff_t)(at - *moved));
        *moved = at;
        UNROLLED
        for (size_t k = 0; k < UNROLL; k++, w += TALLY_PANEL)
            add_weight(d, s, input, k, w, sum);
    }
    for (; at < end; at++, w += TALLY_PANEL)
        add_weight(d, s, input, at - *moved, w, sum);
}

INLINE void accumulate(const tally_direct *d, tile s, const tally_real **input,
                       const tally_real *w, const tally_real *bias,
                       tally_lanes sum[][WIDE_MOST])
{
    size_t moved = 0;

    UNROLLED
    for (size_t t = 0; t < s.count; t++)
        for (size_t o = 0; o < s.wide; o++)
            sum[t][o] = bias ? load(bias + o * TALLY_LANES) : (tally_lanes){0};
    for (size_t i = 0; i < d->runs[0]; i++) {
        if (d->length >= UNROLL) tally_prefetch_next(d->ahead, PREFETCH_LINES * s.wide);
        for (size_t j = 0; j < d->runs[1]; j++, w += d->length * TALLY_PANEL)
            add_run(d, s, input, &moved, i * d->run[0] + j * d->run[1], w, sum);
    }
}

/* Stores each position's sums at `to`.  Without masks a partial register is stored
 * through memory; the copy keeps the compiler from spilling the accumulators
 * throughout. */
INLINE void store_tile(tile s, tally_lanes sum[][WIDE_MOST], tally_real *const *to)
{
    tally_lanes copy[TILE_MOST][WIDE_MOST];

    UNROLLED
    for (size_t t = 0; t < s.count; t++)
        for (size_t o = 0; o < s.wide; o++)
            copy[t][o] = sum[t][o];
    if (WIDE > 1 && s.outs < s.wide * TALLY_LANES) __asm__("" : "+m"(copy));
    UNROLLED
    for (size_t t = 0; t < s.count; t++)
        for (size_t o = 0; o < s.wide; o++)
            store_some(copy[t][o], to[t], o, s.outs);
}

/* Sets pointers for the next `count` positions and advances *at.  Past the end, the
 * last position is repeated. */
INLINE void next_positions(const tally_direct *d, size_t count, size_t at[2],
                           const tally_real *x, tally_real *y, const tally_real **input,
                           tally_real **to)
{
    const tally_real *from = x + at[0] * d->x[0] + at[1] * d->x[1];
    tally_real *position = y + at[0] * d->y[0] + at[1] * d->y[1];

    if (at[1] + count <= d->positions[1]) { /* all in one row */
        for (size_t t = 0; t < count; t++) {
            input[t] = from + t * d->x[1];
            to[t] = position + t * d->y[1];
        }
        at[1] += count;
        if (at[1] == d->positions[1]) at[0]++, at[1] = 0;
        return;
    }
    for (size_t t = 0; t < count; t++) {
        input[t] = from;
        to[t] = position;
        if (++at[1] < d->positions[1]) {
            from += d->x[1];
            position += d->y[1];
        } else if (at[0] + 1 < d->positions[0]) {
            at[1] = 0;
            at[0]++;
            from = x + at[0] * d->x[0];
            position = y + at[0] * d->y[0];
        } else {
            at[1]--;
        }
    }
}

/* Computes the next tile of positions for the panels at w. */
INLINE void convolve_tile(const tally_direct *d, tile s, size_t at[2],
                          const tally_real *x, const tally_real *w,
                          const tally_real *bias, tally_real *y)
{
    const tally_real *input[TILE_MOST];
    tally_real *to[TILE_MOST];
    tally_lanes sum[TILE_MOST][WIDE_MOST];

    next_positions(d, s.count, at, x, y, input, to);
    accumulate(d, s, input, w, bias, sum);
    store_tile(s, sum, to);
}

/* All positions.  Some tiles are one short so that the last is full: 49 = 7 × 7. */
INLINE void convolve_positions(const tally_direct *d, tile s, const tally_real *x,
                               const tally_real *w, const tally_real *bias,
                               tally_real *y)
{
    size_t positions = d->positions[0] * d->positions[1], at[2] = {0, 0};
    size_t tiles = (positions + s.count - 1) / s.count,
           spare = tiles * s.count - positions;

    for (size_t i = 0; i < tiles; i++)
        if (i < spare && s.count > 4)
            convolve_tile(d, (tile){s.count - 1, s.wide, s.outs}, at, x, w, bias, y);
        else
            convolve_tile(d, s, at, x, w, bias, y);
}

/* All positions, for rows of at least one tile; a row's last tile overlaps the
 * previous. */
INLINE void convolve_lines(const tally_direct *d, tile s, const tally_real *x,
                           const tally_real *w, const tally_real *bias, tally_real *y)
{
    for (size_t i = 0; i < d->positions[0]; i++)
        for (size_t j = 0; j < d->positions[1]; j += s.count) {
            size_t first = least(j, d->positions[1] - s.count), step = d->y[1];
            const tally_real *input = x + i * d->x[0] + first * s.stride;
            tally_real *to[TILE_MOST];
            tally_lanes sum[TILE_MOST][WIDE_MOST];

            accumulate(d, s, &input, w, bias, sum);
            UNROLLED
            for (size_t t = 0; t < s.count; t++)
                to[t] = y + i * d->y[0] + (first + t) * step;
            store_tile(s, sum, to);
        }
}

/* One register of outputs.  With 1 to 3 input channels, runs are too short to justify a
 * pointer per position. */
static void convolve_narrow(const tally_direct *d, size_t outs, const tally_real *x,
                            const tally_real *w, const tally_real *bias, tally_real *y)
{
    size_t stride = d->positions[1] >= LINE_TILE ? d->x[1] : 0;

    if (stride == 1)
        convolve_lines(d, (tile){LINE_TILE, 1, outs, 1}, x, w, bias, y);
    else if (stride == 2)
        convolve_lines(d, (tile){LINE_TILE, 1, outs, 2}, x, w, bias, y);
    else if (stride == 3)
        convolve_lines(d, (tile){LINE_TILE, 1, outs, 3}, x, w, bias, y);
    else
        convolve_positions(d, (tile){NARROW_TILE, 1, outs}, x, w, bias, y);
}

/* How many outputs from `first` on are processed together. */
static size_t outs_from(const tally_direct *d, size_t first)
{
    size_t left = d->outs - first;

    return left >= OUTS_MOST ? OUTS_MOST : least(left, TALLY_PANEL);
}

static void convolve(const tally_direct *d, const tally_real *x, const tally_real *w,
                     const tally_real *bias, tally_real *y)
{
    for (size_t first = 0, outs; first < d->outs; first += outs) {
        const tally_real *v = w + first / TALLY_PANEL * d->panel;
        const tally_real *b = bias ? bias + first : NULL;

        outs = outs_from(d, first);
        if (outs == OUTS_MOST)
            convolve_positions(d, (tile){TILE, WIDE_MOST, OUTS_MOST}, x, v, b,
                               y + first);
        else if (WIDE == 1 || outs <= TALLY_LANES)
            convolve_narrow(d, outs, x, v, b, y + first);
        else
            convolve_positions(d, (tile){TILE, WIDE, outs}, x, v, b, y + first);
    }
}

/* ---- weight gradients ---- */

/* Adds the gradients of a tile of weights to dw, for those in `fresh` only. */
INLINE void gradient_tile(const tally_direct *d, tile s, const tally_real *const *input,
                          const tally_real *dy, tally_span fresh, tally_real *dw)
{
    tally_lanes sum[TILE_MOST][WIDE_MOST];

    UNROLLED
    for (size_t t = 0; t < s.count; t++)
        for (size_t o = 0; o < s.wide; o++)
            sum[t][o] = (tally_lanes){0};
    for (size_t i = 0; i < d->positions[0]; i++) {
        const tally_real *dy_at = dy + i * d->y[0];
        size_t start = i * d->x[0], end = start + d->positions[1] * d->x[1];

        if (d->length >= UNROLL) tally_prefetch_next(d->ahead, PREFETCH_LINES);
        for (size_t j = start; j < end; j += d->x[1], dy_at += d->y[1]) {
            tally_lanes by[WIDE_MOST];

            for (size_t o = 0; o < s.wide; o++)
                by[o] = load_some(dy_at, o, s.outs);
            add_products(s, input, j, by, sum);
        }
    }
    UNROLLED
    for (size_t t = 0; t < s.count; t++)
        for (size_t o = 0; o < s.wide; o++) {
            if (t < fresh.first || t >= fresh.first + fresh.count) continue;
            tally_real *to = dw + t * TALLY_PANEL + in_panels(d, o);

            store(load(to) + sum[t][o], to);
        }
}

/* Tiles of adjacent weights in runs of at least one tile; the last overlaps the
 * previous. */
INLINE void gradient_runs(const tally_direct *d, tile s, const tally_real *x,
                          const tally_real *dy, tally_real *dw)
{
    for (size_t r = 0; r < d->runs[0] * d->runs[1]; r++) {
        const tally_real *run =
            x + r / d->runs[1] * d->run[0] + r % d->runs[1] * d->run[1];

        for (size_t k = 0; k < d->length; k += s.count) {
            size_t first = least(k, d->length - s.count);
            const tally_real *input = run + first;

            gradient_tile(d, s, &input, dy, (tally_span){k - first, s.count},
                          dw + (r * d->length + first) * TALLY_PANEL);
        }
    }
}

/* Sets pointers into x for the next `count` weights and advances *at: row of runs, run,
 * value.  Past the end, the last weight is repeated. */
INLINE void next_weights(const tally_direct *d, size_t count, size_t at[3],
                         const tally_real *x, const tally_real **input)
{
    for (size_t t = 0; t < count; t++) {
        input[t] = x + at[0] * d->run[0] + at[1] * d->run[1] + at[2];
        if (at[2] + 1 < d->length) {
            at[2]++;
        } else if (at[1] + 1 < d->runs[1]) {
            at[2] = 0;
            at[1]++;
        } else if (at[0] + 1 < d->runs[0]) {
            at[2] = at[1] = 0;
            at[0]++;
        }
    }
}

/* Tiles of weights that may span runs. */
INLINE void gradient_across(const tally_direct *d, tile s, const tally_real *x,
                            const tally_real *dy, tally_real *dw)
{
    size_t weights = d->runs[0] * d->runs[1] * d->length, at[3] = {0, 0, 0};

    for (size_t first = 0; first < weights; first += s.count) {
        const tally_real *input[TILE_MOST];

        next_weights(d, s.count, at, x, input);
        gradient_tile(d, s, input, dy, (tally_span){0, weights - first},
                      dw + first * TALLY_PANEL);
    }
}

/* Unless more than a fifth of a run would be computed twice. */
INLINE bool suits_neighbours(size_t length)
{
    size_t twice = (NEIGHBOURS - length % NEIGHBOURS) % NEIGHBOURS;

    return length >= NEIGHBOURS && 5 * twice <= length;
}

INLINE void gradient_tiles(const tally_direct *d, tile s, const tally_real *x,
                           const tally_real *dy, tally_real *dw)
{
    if (WIDE == 1 && suits_neighbours(d->length))
        gradient_runs(d, (tile){NEIGHBOURS, s.wide, s.outs, 1}, x, dy, dw);
    else
        gradient_across(d, s, x, dy, dw);
}

static void gradient_rows(const tally_direct *d, const tally_real *x,
                          const tally_real *dy, tally_real *dw)
{
    for (size_t first = 0, outs; first < d->outs; first += outs) {
        tally_real *to = dw + first / TALLY_PANEL * d->panel;

        outs = outs_from(d, first);
        if (outs == OUTS_MOST)
            gradient_tiles(d, (tile){TILE, WIDE_MOST, OUTS_MOST}, x, dy + first, to);
        else if (WIDE == 1 || outs <= TALLY_LANES)
            gradient_tiles(d, (tile){NARROW_TILE, 1, outs}, x, dy + first, to);
        else
            gradient_tiles(d, (tile){TILE, WIDE, outs}, x, dy + first, to);
    }
}

/* Every tile reads all positions, so rows are processed in blocks that fit in L1.  The bits
 * depend on the blocks. */
static void weight_gradient(const tally_direct *d, const tally_real *x,
                            const tally_real *dy, tally_real *dw)
{
    const size_t outs =
        tally_is_reproducible() ? (size_t)TALLY_PANEL : (size_t)OUTS_MOST;
    size_t each = least(d->x[1], outs) + least(d->y[1], outs);
    size_t parts = 1 + d->positions[0] * d->positions[1] * each * sizeof *x / L1_BYTES;
    size_t lines = (d->positions[0] + parts - 1) / parts;
    tally_direct part = *d;

    for (size_t i = 0; i < d->positions[0]; i += lines) {
        part.positions[0] = least(lines, d->positions[0] - i);
        gradient_rows(&part, x + i * d->x[0], dy + i * d->y[0], dw);
    }
}

#endif

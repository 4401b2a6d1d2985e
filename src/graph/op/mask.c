/* mask.c — a dropout mask: keeps each value with probability p, scaled by 1 / p.
 *
 *     y = x b / p,   b = 1 with probability p, else 0          dx = dy b / p
 *
 * b is a function of the seed, step, mask number, global sample index and offset in the
 * sample.  It is therefore the same on any rank and in any micro-batch, and need not be
 * saved: the gradient is this operation again.  Each 64-bit draw decides two values. */

#include "graph/op/op.h"
#include "graph/op/rows.h"
#include "kernels/random/random.h"
#include "kernels/vector/lanes.h"

#include <math.h>

enum { DRAWS = 64, DECISIONS = 2 * DRAWS };

/* Writes 32 random bits for each offset from `first` on, which is a multiple of
 * DECISIONS. */
static void draw_bits(uint64_t key, uint64_t row, size_t first, size_t count,
                      uint32_t bits[DECISIONS])
{
    uint64_t draw[DRAWS];
    size_t draws = count < DRAWS ? count : DRAWS;

    tally_random_run(key, TALLY_FOR_MASKS, row, first / 2, draws, draw);
    for (size_t i = 0; i < draws; i++)
        bits[i] = (uint32_t)draw[i];
    for (size_t i = 0; i + DRAWS < count; i++)
        bits[DRAWS + i] = (uint32_t)(draw[i] >> 32);
}

/* y <- scale x where the random bits are at most `most`, else 0; y may be x. */
static void choose(const uint32_t *bits, size_t count, uint32_t most, tally_real scale,
                   const tally_real *x, tally_real *y)
{
    tally_real by[DECISIONS];

    for (size_t i = 0; i < count; i++)
        by[i] = bits[i] <= most ? scale : 0;
    for (size_t i = 0; i < count; i += TALLY_LANES) {
        tally_lanes factor = tally_lanes_load(by + i, count - i);
        tally_lanes kept = tally_lanes_load(x + i, count - i) * factor;

        tally_lanes_store(tally_lanes_choose(factor > 0, kept, (tally_lanes){0}), y + i,
                          count - i);
    }
}

/* y may be x. */
static void mask_row(const tally_mask_options *o, uint64_t key, uint64_t row,
                     const tally_real *x, tally_real *y)
{
    const uint32_t most = (uint32_t)(ldexp(o->keep, 32) - 1); /* the threshold */
    const tally_real scale = (tally_real)(1 / o->keep);
    const size_t decisions = o->each / o->alike;
    uint32_t bits[DECISIONS];

    for (size_t first = 0; first < decisions; first += DECISIONS) {
        size_t count = decisions - first < DECISIONS ? decisions - first : DECISIONS;

        draw_bits(key, row, first, count, bits);
        if (o->alike == 1) choose(bits, count, most, scale, x + first, y + first);
        for (size_t i = 0; i < count && o->alike > 1; i++)
            for (size_t k = (first + i) * o->alike; k < (first + i + 1) * o->alike; k++)
                y[k] = bits[i] <= most ? x[k] * scale : 0;
    }
}

static void mask_rows(const tally_call *c, size_t first, size_t end)
{
    const tally_mask_options *o = c->options;
    const tally_graph_pass *p = c->pass;
    const uint64_t key = tally_random(p->seed, TALLY_FOR_MASKS, p->step, o->number);
    const size_t skip = o->is_second ? p->count[0] : 0;

    for (size_t i = first; i < end; i++) {
        uint64_t row = o->per_batch ? 0 : p->rows ? p->rows[skip + i] : i;

        mask_row(o, key, row, c->x[0]->at + i * o->each, c->y[0]->at + i * o->each);
    }
}

static tally_status run(const tally_call *c)
{
    const tally_mask_options *o = c->options;

    return tally_share_items(c, c->x[0]->count / o->each, mask_rows);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_apply(g, &tally_op_mask, y->options, 1, dy);
}

const tally_operation tally_op_mask = {
    .about = {.name = "mask",
              .brief = "random dropout mask",
              .options_size = sizeof(tally_mask_options)},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)},
};

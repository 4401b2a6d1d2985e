/* sum_over.c — the sum over some axes, each of which gets size 1.
 *
 * Sums are in double, and a contiguous run uses PARTS partial sums on every CPU. */

#include "graph/op/each.h"
#include "graph/op/op.h"
#include "graph/op/rows.h"

#include <string.h>

enum { PARTS = 8 };

static void shape(tally_graph *g, tally_node *y)
{
    const unsigned *sizes = y->options;

    (void)g;
    y->shape = y->x[0]->shape;
    for (size_t i = 0; i < y->shape.count; i++)
        if (*sizes & TALLY_SIZE(i)) y->shape.size[i] = 1;
    if (*sizes & TALLY_SIZE(0)) y->shape.set = 0;
}

static double sum_of(const tally_real *x, size_t n)
{
    double parts[PARTS] = {0}, sum = 0;
    size_t i = 0;

    for (; i + PARTS <= n; i += PARTS)
        for (size_t k = 0; k < PARTS; k++)
            parts[k] += (double)x[i + k];
    for (; i < n; i++)
        sum += (double)x[i];
    for (size_t k = 0; k < PARTS; k++)
        sum += parts[k];
    return sum;
}

static void add_values(const tally_real *restrict x, size_t n, double *restrict sums)
{
    for (size_t i = 0; i < n; i++)
        sums[i] += (double)x[i];
}

static tally_broadcast runs_of(const tally_call *c)
{
    return tally_broadcast_of(&c->x[0]->shape, &c->y[0]->shape, &c->y[0]->shape);
}

/* Threads take ranges of the sums, so that each keeps its order. */
static void sum_values(const tally_call *c, size_t first, size_t end)
{
    const tally_broadcast l = runs_of(c);
    const tally_real *x = c->x[0]->at;
    double *sums = c->room;

    memset(sums + first, 0, (end - first) * sizeof *sums);
    for (size_t r = 0; r < l.runs && c->x[0]->count > 0; r++, x += l.run) {
        const size_t at = tally_broadcast_offset(&l, 0, r), from = tally_max(at, first);
        const size_t to = tally_min(at + (l.advances[0] ? l.run : 1), end);

        if (from >= to) continue;
        if (l.advances[0])
            add_values(x + (from - at), to - from, sums + from);
        else
            sums[at] += sum_of(x, l.run);
    }
    for (size_t i = first; i < end; i++)
        c->y[0]->at[i] = (tally_real)sums[i];
}

/* Each thread passes over all runs, which pays only if they are long. */
static tally_status run(const tally_call *c)
{
    enum { MIN_RUN = 128 };

    if (runs_of(c).run >= MIN_RUN)
        return tally_share_items(c, c->y[0]->count, sum_values);
    sum_values(c, 0, c->y[0]->count);
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return c->y[0]->count * sizeof(double);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    dx[0] = tally_spread(g, dy[0], y->x[0]->shape);
}

const tally_operation tally_op_sum_over = {
    .about = {.name = "sum_over",
              .brief = "sum over some axes",
              .options_size = sizeof(unsigned)},
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .room = room,
};

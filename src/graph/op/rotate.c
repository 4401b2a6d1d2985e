/* rotate.c — rotary position embedding (RoPE).
 *
 *     the first D values of a head:  (a, b) = (x[i], x[i + D/2])
 *     y = (a cos u - b sin u, a sin u + b cos u),  u = position f[i]
 *
 * Su et al., RoFormer: Enhanced Transformer with Rotary Position Embedding, 2021,
 * arXiv:2104.09864, equation 34, with pairs taken from the two halves of a head.  The
 * dot product of two rotated heads depends on their positions only through their
 * distance.  `back` selects the transpose.  Only the heads in the first `count` values of a
 * position (queries and keys) are rotated; the rest are copied.
 *
 * Operands: x, and the table of angles.c, which repeats for each sequence. */

#include "graph/op/op.h"
#include "graph/op/rope.h"
#include "graph/op/rows.h"
#include "kernels/vector/lanes.h"

static void rotate_head(const tally_real *x, size_t half, const tally_real *angles,
                        tally_real sign, tally_real *y)
{
    for (size_t i = 0; i < half; i += TALLY_LANES) {
        const tally_lanes a = tally_lanes_load(x + i, half - i);
        const tally_lanes b = tally_lanes_load(x + half + i, half - i);
        const tally_lanes cosine = tally_lanes_load(angles + i, half - i);
        const tally_lanes sine = sign * tally_lanes_load(angles + half + i, half - i);

        tally_lanes_store(a * cosine - b * sine, y + i, half - i);
        tally_lanes_store(a * sine + b * cosine, y + half + i, half - i);
    }
}

static void rotate_rows(const tally_call *c, size_t first, size_t end)
{
    const tally_rotate_options *o = c->options;
    const size_t width = tally_row_width(c->x[0]), rotated = tally_row_width(c->x[1]);
    const size_t copied = rotated < o->head ? 0 : o->count;

    for (size_t t = first; t < end; t++) {
        const tally_real *x = c->x[0]->at + t * width;
        const tally_real *angles = c->x[1]->at + t * rotated % c->x[1]->count;
        tally_real *y = c->y[0]->at + t * width;

        if (y != x) memcpy(y + copied, x + copied, (width - copied) * sizeof *y);
        for (size_t k = 0; k < o->count; k += o->head)
            rotate_head(x + k, rotated / 2, angles, o->back ? -1 : 1, y + k);
    }
}

static tally_status run(const tally_call *c)
{
    return tally_share_rows(c, rotate_rows);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_rotate_options o = *(const tally_rotate_options *)y->options;

    o.back = !o.back;
    dx[0] = tally_apply(g, &tally_op_rotate, &o, 2, (tally_node *[]){dy[0], y->x[1]});
}

const tally_operation tally_op_rotate = {
    .about = {.name = "rotate",
              .brief = "rotary position embedding",
              .options_size = sizeof(tally_rotate_options)},
    .run = run,
    .gradient = gradient,
    .over = {TALLY_SIZE(0)},
};

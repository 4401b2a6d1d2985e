/* rotate.c — rotary position embedding (RoPE).
 *
 *     head of width D:  (a, b) = (x[i], x[i + D/2])
 *     y = (a cos u - b sin u, a sin u + b cos u),  u = position 10000^(-2i/D)
 *
 * Su et al., RoFormer: Enhanced Transformer with Rotary Position Embedding, 2021,
 * arXiv:2104.09864, equation 34, with pairs taken from the two halves of a head.  The
 * dot product of two rotated heads depends on their positions only through their
 * distance.  `back` selects the inverse rotation, which is the transpose.  Only the
 * first `count` values of a position (queries and keys) are rotated; the rest are
 * copied.  With `has_offset`, the positions of a row start at the value of a second
 * operand. */

#include "graph/op/op.h"

#include <math.h>
#include <string.h>

static void rotate_head(const tally_real *x, size_t half,
                        const tally_real *restrict cosine,
                        const tally_real *restrict sine, tally_real *y)
{
    for (size_t i = 0; i < half; i++) {
        tally_real a = x[i], b = x[i + half];

        y[i] = a * cosine[i] - b * sine[i];
        y[i + half] = a * sine[i] + b * cosine[i];
    }
}

static void find_angles(const tally_rotate_options *o, double position,
                        tally_real *cosine, tally_real *sine)
{
    for (size_t i = 0; i < o->head / 2; i++) {
        double u = position * pow(1e4, -2.0 * (double)i / (double)o->head);

        cosine[i] = (tally_real)cos(u);
        sine[i] = (tally_real)(o->back ? -sin(u) : sin(u));
    }
}

/* All heads share the angles of a position, and without offsets so do all rows. */
static tally_status run(const tally_call *c)
{
    const tally_rotate_options *o = c->options;
    const tally_shape *s = &c->x[0]->shape;
    size_t width = s->size[s->count - 1], length = s->size[s->count - 2];
    size_t half = o->head / 2, rows = c->x[0]->count / (length * width);
    tally_real *cosine = c->room, *sine = cosine + half;

    for (size_t t = 0; t < length; t++)
        for (size_t row = 0; row < rows; row++) {
            const tally_real *x = c->x[0]->at + (row * length + t) * width;
            tally_real *y = c->y[0]->at + (row * length + t) * width;
            double offset = o->has_offset ? (double)c->x[1]->at[row] : 0;

            if (row == 0 || o->has_offset)
                find_angles(o, offset + (double)t, cosine, sine);
            for (size_t k = 0; k < o->count; k += o->head)
                rotate_head(x + k, half, cosine, sine, y + k);
            memmove(y + o->count, x + o->count, (width - o->count) * sizeof *y);
        }
    return TALLY_OK;
}

static size_t room(const tally_call *c)
{
    return ((const tally_rotate_options *)c->options)->head * sizeof(tally_real);
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_rotate_options o = *(const tally_rotate_options *)y->options;

    o.back = !o.back;
    dx[0] = tally_apply(g, &tally_op_rotate, &o, y->operands,
                        (tally_node *[]){dy[0], y->x[1]});
}

const tally_operation tally_op_rotate = {
    .about = {.name = "rotate",
              .brief = "rotary position embedding",
              .options_size = sizeof(tally_rotate_options)},
    .run = run,
    .gradient = gradient,
    .room = room,
    .over = {TALLY_SIZE(0)},
};

/* angles.c — the table of a rotary position embedding, for rotate.c.
 *
 *     y[t] = magnitude (cos(t f[0]), ..., cos(t f[D/2 - 1]), sin(t f[0]), ...)
 *
 * It has a row for each position below `length`, or for each position in its operand.
 * Equal nodes are one, so all layers of a pass share the table.  The frequencies f (rope.h)
 * may depend on the length of a row's sequence: the table's, that of a packed sequence, or
 * a second operand. */

#include "graph/op/op.h"
#include "graph/op/rope.h"
#include "kernels/vector/elementary.h"
#include "kernels/vector/ranges.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_angles_options *o = y->options;

    (void)g;
    y->shape = o->length ? tally_shape_of(2, (size_t[]){o->length, o->width})
                         : tally_rows_like(&y->x[0]->shape, 2, (size_t[]){1, o->width});
}

static void compute_pairs(const void *call, size_t first, size_t end)
{
    const tally_call *c = call;
    const tally_angles_options *o = c->options;
    const size_t half = o->width / 2, rows = c->y[0]->count / o->width;
    const double magnitude = o->rope.magnitude > 0 ? o->rope.magnitude : 1;
    const bool is_packed = !o->length && !o->has_sequence_length;
    double length = o->has_sequence_length ? (double)*c->x[1]->at : (double)o->length;

    for (size_t i = first; i < end; i++) {
        const double frequency[] = {
            tally_rope_frequency(&o->rope, i, o->width, 0),
            tally_rope_frequency(&o->rope, i, o->width, HUGE_VAL)};

        for (size_t t = rows; t-- > 0;) {
            const double position = o->length ? (double)t : (double)c->x[0]->at[t];
            tally_real *y = c->y[0]->at + t * o->width + i;

            if (is_packed && (t + 1 == rows || !(c->x[0]->at[t + 1] > 0)))
                length = position + 1;
            const double u = position * frequency[length > o->rope.context];
            double sine, cosine;

            tally_math_sincos(u, &sine, &cosine);
            y[0] = (tally_real)(magnitude * cosine);
            y[half] = (tally_real)(magnitude * sine);
        }
    }
}

static tally_status run(const tally_call *c)
{
    enum { SINE_COST = 32 }; /* in values of an elementwise loop */

    const size_t width = ((const tally_angles_options *)c->options)->width;

    tally_share_range(width / 2, SINE_COST * c->y[0]->count / width, compute_pairs, c);
    return TALLY_OK;
}

const tally_operation tally_op_angles = {
    .about = {.name = "angles",
              .brief = "cosines and sines of a rotary position embedding",
              .options_size = sizeof(tally_angles_options)},
    .shape = shape,
    .run = run,
    .is_flat = true,
};

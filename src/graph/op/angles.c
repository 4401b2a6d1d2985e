/* angles.c — the table of a rotary position embedding, for rotate.c.
 *
 *     y[t] = (cos(t f[0]), ..., cos(t f[D/2 - 1]), sin(t f[0]), ...)       f: see rope.h
 *
 * It has a row for each position below `length`, or for each position in its operand.
 * Equal nodes are one, so all layers of a pass share the table. */

#include "graph/op/op.h"

static void shape(tally_graph *g, tally_node *y)
{
    const tally_angles_options *o = y->options;

    (void)g;
    y->shape = o->length ? tally_shape_of(2, (size_t[]){o->length, o->head})
                         : tally_rows_like(&y->x[0]->shape, 2, (size_t[]){1, o->head});
}

static tally_status run(const tally_call *c)
{
    const tally_angles_options *o = c->options;
    const size_t half = o->head / 2, rows = c->y[0]->count / o->head;

    for (size_t i = 0; i < half; i++) {
        const double frequency = tally_rope_frequency(&o->rope, i, o->head);
        tally_real *y = c->y[0]->at + i;

        for (size_t t = 0; t < rows; t++, y += o->head) {
            const double u =
                (o->length ? (double)t : (double)c->x[0]->at[t]) * frequency;

            y[0] = (tally_real)cos(u);
            y[half] = (tally_real)sin(u);
        }
    }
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

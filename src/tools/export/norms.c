/* norms.c — layer and group normalization as ONNX operators.
 *
 * Operator set 11 has neither, but it has InstanceNormalization, which normalizes each
 * channel of each sample.  Both are that operator between two reshapes, then a scale and a
 * bias. */

#include "tools/export/translate.h"

/* The operator's own scale and bias are 1 and 0. */
static onnx_value normalize(onnx_graph *g, onnx_value x, size_t channels,
                            double epsilon)
{
    const onnx_attribute a[] = {onnx_real("epsilon", epsilon), {0}};
    const onnx_value ones = onnx_filled(g, channels, 1),
                     zeros = onnx_filled(g, channels, 0);

    return onnx_apply(g, "InstanceNormalization", 3, (onnx_value[]){x, ones, zeros}, a);
}

/* x: the normalized values of n, with channels last. */
static bool scale(onnx_translator *t, tally_node *n, onnx_value x)
{
    const int64_t channels = (int64_t)n->shape.size[n->shape.count - 1];

    x = onnx_reshape(t->out, x, 2, (int64_t[]){-1, channels});
    x = onnx_binary(t->out, "Mul", x, onnx_get(t, n->x[1], ONNX_PLAIN));
    x = onnx_binary(t->out, "Add", x, onnx_get(t, n->x[2], ONNX_PLAIN));
    return onnx_set(t, n, x, ONNX_MATRIX);
}

bool onnx_write_layer_norm(onnx_translator *t, tally_node *n)
{
    const int64_t width = (int64_t)n->shape.size[n->shape.count - 1];
    const onnx_value x = onnx_get_reshaped(t, n->x[0], 3, (int64_t[]){-1, 1, width});

    return scale(t, n, normalize(t->out, x, 1, *(const double *)n->options));
}

/* Channels come before positions, so that a group is contiguous. */
bool onnx_write_group_norm(onnx_translator *t, tally_node *n)
{
    const tally_group_norm_options *o = n->options;
    const tally_shape *s = &n->shape;
    const int64_t channels = (int64_t)s->size[s->count - 1],
                  groups = (int64_t)o->groups,
                  positions = (int64_t)(tally_shape_values(s) / s->size[0]) / channels;
    const int64_t swap[] = {0, 2, 1};
    onnx_graph *g = t->out;
    onnx_value x;

    if (s->count == 2 || s->count == 4) {
        x = onnx_get(t, n->x[0], s->count == 4 ? ONNX_NCHW : ONNX_PLAIN);
    } else {
        x = onnx_get_reshaped(t, n->x[0], 3, (int64_t[]){-1, positions, channels});
        x = onnx_permute(g, x, 3, swap);
    }
    x = onnx_reshape(g, x, 3, (int64_t[]){-1, groups, positions * channels / groups});
    x = normalize(g, x, o->groups, o->epsilon);
    x = onnx_reshape(g, x, 3, (int64_t[]){-1, channels, positions});
    return scale(t, n, onnx_permute(g, x, 3, swap));
}

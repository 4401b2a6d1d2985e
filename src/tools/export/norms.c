/* norms.c — layers that normalise, and those of texts, as nodes of ONNX.
 *
 *     InstanceNormalization      each channel of each row less its mean, by its deviation
 *
 * One row of one channel is what layer_norm looks at, a channel a group what group_norm does:
 * so both are that node between two shapes, then a gain and a bias.  Operations of their own
 * came to ONNX later than set 11. */

#include "model/layer/option.h"
#include "tools/export/layers.h"

#include <math.h>
#include <stdlib.h>

enum { GAIN, BIAS, MEAN, VARIANCE };

/* The node, which has a gain and a bias of its own that do nothing here. */
static onnx_value normalise(const export_layer *e, onnx_value x, size_t channels)
{
    const onnx_attribute a[] = {onnx_real("epsilon", export_real(e, "epsilon")), {0}};
    const onnx_value all[] = {x, onnx_all(e->g, channels, 1),
                              onnx_all(e->g, channels, 0)};

    return onnx_apply(e->g, "InstanceNormalization", 3, all, a);
}

static onnx_value scale(const export_layer *e, onnx_value x)
{
    return onnx_binary(e->g, "Add", onnx_binary(e->g, "Mul", x, export_tensor(e, GAIN)),
                       export_tensor(e, BIAS));
}

static onnx_value by_running(const export_layer *e, onnx_value variance, double epsilon)
{
    const onnx_attribute a[] = {onnx_real("epsilon", epsilon), {0}};
    const onnx_value all[] = {e->x, export_tensor(e, GAIN), export_tensor(e, BIAS),
                              export_tensor(e, MEAN), variance};

    return onnx_apply(e->g, "BatchNormalization", 5, all, a);
}

onnx_value export_batch_norm(const export_layer *e)
{
    return by_running(e, export_tensor(e, VARIANCE), export_real(e, "epsilon"));
}

/* It keeps the deviation, epsilon and all. */
onnx_value export_batch_renorm(const export_layer *e)
{
    size_t n;
    float *v = export_values(e, VARIANCE, &n);
    onnx_value variance = e->x;

    for (size_t i = 0; v && i < n; i++)
        v[i] *= v[i];
    if (v) variance = onnx_constant(e->g, NULL, 1, &n, v);
    free(v);
    return by_running(e, variance, 0);
}

onnx_value export_layer_norm(const export_layer *e)
{
    int64_t width = (int64_t)e->l->from.size[e->l->from.count - 1];
    onnx_value x = export_places(e, e->x);

    x = onnx_reshape(e->g, x, 3, (int64_t[]){-1, 1, width});
    x = onnx_reshape(e->g, normalise(e, x, 1), 2, (int64_t[]){-1, width});
    return export_together(e, scale(e, x));
}

/* Channels come before places, so that a group lies in one piece. */
onnx_value export_group_norm(const export_layer *e)
{
    const tally_shape *s = &e->l->from;
    size_t channels = s->size[s->count - 1], groups = tally_group_norm_groups(e->l);
    int64_t places = (int64_t)(e->l->in / channels), c = (int64_t)channels;
    onnx_graph *g = e->g;
    onnx_value x = e->x;

    if (s->count == 3) {
        x = onnx_reshape(g, x, 3, (int64_t[]){-1, places, c});
        x = onnx_permute(g, x, 3, (int64_t[]){0, 2, 1});
    }
    x = onnx_reshape(g, x, 3,
                     (int64_t[]){-1, (int64_t)groups, places * c / (int64_t)groups});
    x = onnx_reshape(g, normalise(e, x, groups), 3, (int64_t[]){-1, c, places});
    x = onnx_permute(g, x, 3, (int64_t[]){0, 2, 1});
    x = scale(e, onnx_reshape(g, x, 2, (int64_t[]){-1, c}));
    return export_together(e, x);
}

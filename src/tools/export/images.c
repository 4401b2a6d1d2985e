/* images.c — convolution and pooling as ONNX operators. */

#include "tools/export/translate.h"

static onnx_attribute pair(const char *name, const size_t values[2])
{
    return onnx_ints(name, 2, (int64_t[]){(int64_t)values[0], (int64_t)values[1]});
}

static onnx_attribute pads(const tally_sliding *s)
{
    const int64_t down = (int64_t)s->pad[0], right = (int64_t)s->pad[1];

    return onnx_ints("pads", 4, (int64_t[]){down, right, down, right});
}

bool onnx_write_convolve(onnx_translator *t, tally_node *n)
{
    const tally_convolve_options *o = n->options;
    const tally_sliding *s = &o->conv.x;
    const onnx_attribute a[] = {
        pair("kernel_shape", s->size),  pair("strides", s->stride),        pads(s),
        pair("dilations", s->dilation), onnx_int("group", o->conv.groups), {0}};
    onnx_value x[3];

    if (o->part != TALLY_CONV_FORWARD) return false;
    for (size_t i = 0; i < n->operands; i++)
        x[i] = onnx_get(t, n->x[i], i == 0 ? ONNX_NCHW : ONNX_PLAIN);
    return onnx_set(t, n, onnx_apply(t->out, "Conv", n->operands, x, a), ONNX_NCHW);
}

static bool pool(onnx_translator *t, tally_node *n, const char *type, onnx_value x,
                 const tally_sliding *s)
{
    const onnx_attribute a[] = {
        pair("kernel_shape", s->size), pair("strides", s->stride), pads(s), {0}};

    return onnx_set(t, n, onnx_apply(t->out, type, 1, &x, a), ONNX_NCHW);
}

bool onnx_write_max_pool(onnx_translator *t, tally_node *n)
{
    const tally_max_pool_options *o = n->options;
    tally_node *x = o->has_relu ? tally_relu(t->g, n->x[0]) : n->x[0];

    return pool(t, n, "MaxPool", onnx_get(t, x, ONNX_NCHW), &o->sliding);
}

/* Zeros that count in the mean are padded explicitly: runtimes differ in how they treat
 * count_include_pad. */
bool onnx_write_avg_pool(onnx_translator *t, tally_node *n)
{
    const tally_avg_pool_options *o = n->options;
    tally_sliding s = o->sliding;
    const int64_t down = (int64_t)s.pad[0], right = (int64_t)s.pad[1];

    if (o->transposed) return false;
    onnx_value x = onnx_get(t, n->x[0], ONNX_NCHW);
    if (!o->inside && (down || right)) {
        const int64_t zeros[] = {0, 0, down, right, 0, 0, down, right};

        x = onnx_binary(t->out, "Pad", x, onnx_integers(t->out, 8, zeros));
        s.pad[0] = s.pad[1] = 0;
    }
    return pool(t, n, "AveragePool", x, &s);
}

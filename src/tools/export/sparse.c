/* sparse.c — sparse samples and their embedding bag in an ONNX graph. */

#include "tools/export/sparse.h"

#include "base/declaration.h"

#include <math.h>

bool onnx_has_sparse_inputs(const tally_inference *m)
{
    if (!tally_net_takes_sparse(tally_net_of(&m->logits.net)) ||
        !tally_spec_provides(&tally_source_family, m->run.options->data,
                             "sparse_features"))
        return false;
    for (size_t i = 0; m->encoding && i < m->source.features; i++)
        if (fpclassify(m->encoding[i].from) != FP_ZERO || m->encoding[i].asinh ||
            !isnormal((float)(1 / m->encoding[i].by)))
            return false;
    return true;
}

tally_status onnx_sparse_inputs(const tally_inference *m, onnx_graph *g, onnx_sparse *x)
{
    const size_t count = m->source.features;

    x->indices = onnx_list_input(g, "indices", ONNX_INT64, "entries");
    x->values = onnx_list_input(g, "values", ONNX_FLOAT, "entries");
    if (!m->encoding) return TALLY_OK;
    TALLY_SCOPED float *factor = tally_allocate(count, sizeof *factor);

    if (!factor) return TALLY_FAIL(MEMORY, "no memory for %zu features", count);
    for (size_t i = 0; i < count; i++)
        factor[i] = (float)(1 / m->encoding[i].by);
    const onnx_value all = onnx_constant(g, NULL, 1, &count, factor);

    x->values =
        onnx_binary(g, "Mul", x->values, onnx_binary(g, "Gather", all, x->indices));
    return TALLY_OK;
}

void onnx_write_embedding_bag(onnx_translator *t, const net_weights *nodes,
                              const onnx_sparse *x)
{
    const onnx_attribute axis[] = {onnx_ints("axes", 1, (int64_t[]){1}), {0}};
    onnx_graph *g = t->out;
    const onnx_value rows =
        onnx_binary(g, "Gather", onnx_get(t, nodes->node[0], ONNX_PLAIN), x->indices);
    onnx_value y = onnx_apply(g, "Unsqueeze", 1, &x->values, axis);

    y = onnx_binary(g, "MatMul", y, rows);
    y = onnx_apply(g, "Squeeze", 1, &y, axis);
    y = onnx_binary(g, "Add", y, onnx_get(t, nodes->node[1], ONNX_PLAIN));
    onnx_set(t, nodes->y[1], y, ONNX_PLAIN);
}

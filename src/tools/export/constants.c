/* constants.c — nodes that do not depend on the samples, as initializers of an ONNX graph.
 *
 * A weight or buffer keeps its PyTorch name.  A function of weights, such as the matrix of
 * weight normalization, is computed once here (constant folding). */

#include "base/allocation.h"
#include "model/net.h"
#include "tools/export/translate.h"

/* The tensor that a leaf reads; NULL for other nodes. */
static const tally_torch_tensor *tensor_of(const onnx_translator *t,
                                           const tally_node *n)
{
    const tally_torch_model *m = t->tensors;
    const tally_leaf *leaf = n->options;
    const bool buffer = n->op == &tally_leaf_buffer;

    if (!buffer && (n->op != &tally_leaf_input || leaf->slot != NET_WEIGHTS))
        return NULL;
    for (size_t i = buffer ? m->weights : 0; i < (buffer ? m->count : m->weights);
         i++) {
        const tally_tensor *own = m->tensors[i].own;
        const tally_shape shape = tally_shape_of(own->dimensions, own->shape);

        if (own->span.first == leaf->offset && tally_shape_equal(&shape, &n->shape))
            return &m->tensors[i];
    }
    return NULL;
}

static tally_status run(const tally_node *y, const tally_values *const *x,
                        const tally_values *const *results)
{
    const tally_graph_pass pass = {.weight = 1};
    tally_call call = {.options = y->options, .x = x, .y = results, .pass = &pass};
    const size_t bytes = y->op->room ? y->op->room(&call) : 0;
    TALLY_SCOPED void *room = call.room = tally_allocate(bytes + 1, 1);

    if (!room) return TALLY_FAIL(MEMORY, "no memory for %zu bytes", bytes);
    return y->op->run(&call);
}

static tally_values values_of(const tally_node *n, tally_real *at)
{
    return (tally_values){
        .at = at, .count = tally_shape_values(&n->shape), .shape = n->shape};
}

static tally_real *fold(onnx_translator *t, tally_node *n);

/* Computes all results of the operation whose first result is y. */
static void compute(onnx_translator *t, tally_node *y)
{
    tally_values values[TALLY_OPERANDS_MOST + TALLY_RESULTS_MOST];
    const tally_values *pointers[TALLY_OPERANDS_MOST + TALLY_RESULTS_MOST];
    const size_t count = y->operands + (y->op->results ? y->op->results : 1);

    for (size_t i = 0; i < count && !t->g->status; i++) {
        tally_node *n = i < y->operands ? y->x[i] : &y[i - y->operands];

        values[i] = values_of(n, i < y->operands ? fold(t, n) : NULL);
        pointers[i] = &values[i];
        if (i < y->operands || t->g->status) continue;
        onnx_entry *e = onnx_entry_of(t, n);
        if (!t->g->status)
            e->folded =
                tally_arena_allocate(&t->memory, values[i].count, sizeof *e->folded);
        values[i].at = e->folded;
        if (!e->folded)
            tally_graph_refuse(t->g, TALLY_MEMORY, "no memory for %zu values",
                               values[i].count);
    }
    if (!t->g->status) t->g->status = run(y, pointers, pointers + y->operands);
}

static tally_real *fold(onnx_translator *t, tally_node *n)
{
    n = onnx_resolve(t, n);
    const onnx_entry *e = onnx_entry_of(t, n);

    if (t->g->status) return NULL;
    const tally_torch_tensor *tensor = tensor_of(t, n);
    if (tensor) return tensor->at;
    if (n->op->is_view) return fold(t, n->x[0]);
    if (!n->op->run)
        tally_graph_refuse(
            t->g, TALLY_UNSUPPORTED,
            "operation %s reads values that are not tensors of the model",
            n->op->about.name);
    else if (!e->folded)
        compute(t, n - n->result);
    return t->g->status ? NULL : e->folded;
}

onnx_value onnx_initializer(onnx_translator *t, tally_node *n, const tally_shape *shape)
{
    const size_t count = tally_shape_values(shape);
    const tally_real *values = fold(t, n);
    TALLY_SCOPED float *floats =
        values ? tally_allocate(count + 1, sizeof *floats) : NULL;

    if (!floats) {
        tally_graph_refuse(t->g, TALLY_MEMORY, "no memory for %zu values", count);
        return (onnx_value){""};
    }
    for (size_t i = 0; i < count; i++)
        floats[i] = (float)values[i];
    const tally_torch_tensor *tensor =
        tally_shape_equal(shape, &n->shape) ? tensor_of(t, n) : NULL;
    return onnx_constant(t->out, tensor ? tensor->name : NULL, shape->count,
                         shape->size, floats);
}

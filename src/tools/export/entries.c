/* entries.c — what the ONNX translator knows of each node: whether it is constant, and
 * which node defines it. */

#include "base/allocation.h"
#include "tools/export/translate.h"

#include <stdlib.h>

static bool is_constant(onnx_translator *t, tally_node *n)
{
    if (n->shape.set || tally_node_is(n, &tally_op_row_count) ||
        tally_node_is(n, &tally_op_weight))
        return false;
    for (size_t i = 0; i < n->operands; i++)
        if (!onnx_entry_of(t, n->x[i])->is_constant) return false;
    return true;
}

onnx_entry *onnx_entry_of(onnx_translator *t, tally_node *n)
{
    if (t->g->status) return &t->failed;
    if (n->number < t->capacity && t->entries[n->number]) return t->entries[n->number];
    onnx_entry *e = NULL;

    if (!tally_array_reserve(&t->entries, &t->capacity, t->g->count,
                             sizeof(onnx_entry *)))
        e = tally_arena_allocate(&t->memory, 1, sizeof *e);
    if (!e) {
        tally_graph_refuse(t->g, TALLY_MEMORY, "no memory for node %zu", n->number);
        return &t->failed;
    }
    t->entries[n->number] = e;
    e->is_constant = is_constant(t, n);
    return e;
}

void onnx_translator_close(onnx_translator *t)
{
    tally_arena_free(&t->memory);
    free(t->entries);
}

static void expand(onnx_translator *t, tally_node *y)
{
    tally_node *to[TALLY_RESULTS_MOST] = {NULL};

    y->op->define(t->g, y, to);
    for (size_t k = 0; k < TALLY_RESULTS_MOST; k++)
        if (to[k] && to[k] != &y[k]) onnx_entry_of(t, &y[k])->definition = to[k];
}

tally_node *onnx_resolve(onnx_translator *t, tally_node *n)
{
    const onnx_entry *e = onnx_entry_of(t, n);

    if (t->g->status || t->writer_of(n) || !n->op->define) return n;
    if (!e->definition) expand(t, n - n->result);
    return e->definition ? onnx_resolve(t, e->definition) : n;
}

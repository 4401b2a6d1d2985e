/* graph.c — creates nodes, shares equal ones, and frees them together.
 *
 * The results of an operation and its options are one allocation.  Nodes with the same
 * operation, options and operands are one node (common subexpression elimination by a
 * hash table), so what a derivative shares with the forward pass is computed once. */

#include "graph/graph.h"

#include "graph/op/op.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_graph *tally_graph_open(tally_mode mode)
{
    tally_graph *g = calloc(1, sizeof *g);

    if (g) g->mode = mode;
    return g;
}

void tally_graph_close(tally_graph *g)
{
    if (!g) return;
    for (size_t i = g->count; i-- > 0;) /* the first result frees the others */
        if (g->nodes[i]->result == 0) free(g->nodes[i]);
    free(g->nodes);
    free(g->index);
    free(g->targets);
    free(g);
}

tally_mode tally_graph_mode(const tally_graph *g)
{
    return g->mode;
}

void tally_graph_compute_in(tally_graph *g, tally_compute compute)
{
    assert(g->count == 0);
    g->compute = compute;
}

tally_compute tally_graph_compute(const tally_graph *g)
{
    return g->compute;
}

void tally_graph_round_by(tally_graph *g, tally_rounding *round, const void *options)
{
    assert(g->count == 0 && g->compute == TALLY_COMPUTE_FLOAT);
    g->round = round;
    g->round_options = options;
}

bool tally_graph_reduces_precision(const tally_graph *g)
{
    return g->round || g->compute != TALLY_COMPUTE_FLOAT;
}

void tally_graph_name(tally_graph *g, const char *error_prefix)
{
    g->error_prefix = error_prefix;
}

tally_node *tally_graph_refuse(tally_graph *g, tally_status status, const char *format,
                               ...)
{
    char message[512];
    va_list arguments;

    if (g->status) return g->nothing;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    g->status = tally_fail(status, __FILE__, __LINE__, __func__, "%s%s%s",
                           g->error_prefix ? g->error_prefix : "",
                           g->error_prefix ? ": " : "", message);
    return g->nothing;
}

/* ---- sharing equal nodes ---- */

static size_t mix(size_t hash, size_t value)
{
    return (hash ^ value) * (size_t)0x9e3779b97f4a7c15u ^ hash >> 29;
}

static size_t hash_of(const tally_node *n)
{
    const unsigned char *bytes = n->options;
    size_t hash = mix(7, (size_t)(uintptr_t)n->op);

    for (size_t i = 0; i < n->operands; i++) {
        assert(n->x[i]);
        hash = mix(hash, n->x[i]->number + 1);
    }
    for (size_t i = 0; i < n->op->about.options_size; i++)
        hash = mix(hash, bytes[i]);
    return hash;
}

static bool are_equal(const tally_node *a, const tally_node *b)
{
    size_t bytes = a->op->about.options_size;

    return a->op == b->op && a->operands == b->operands &&
           memcmp(a->x, b->x, a->operands * sizeof *a->x) == 0 &&
           (bytes == 0 || memcmp(a->options, b->options, bytes) == 0);
}

/* The hash table entry of a node equal to n, or the free entry where n belongs. */
static size_t *find_entry(const tally_graph *g, const tally_node *n)
{
    size_t i = hash_of(n) & (g->index_size - 1);

    while (g->index[i] && !are_equal(g->nodes[g->index[i] - 1], n))
        i = (i + 1) & (g->index_size - 1);
    return &g->index[i];
}

/* Reserves space for one more operation, and keeps the hash table at most half full. */
static bool reserve(tally_graph *g)
{
    if (g->count + TALLY_RESULTS_MOST <= g->capacity) return true;
    size_t capacity = g->capacity ? 2 * g->capacity : 256;
    tally_node **nodes = realloc(g->nodes, capacity * sizeof *nodes);
    size_t *index = calloc(2 * capacity, sizeof *index);

    if (nodes) g->nodes = nodes;
    if (!nodes || !index) {
        free(index);
        return false;
    }
    free(g->index);
    g->index = index;
    g->index_size = 2 * capacity;
    g->capacity = capacity;
    for (size_t i = 0; i < g->count; i++)
        if (nodes[i]->result == 0) *find_entry(g, nodes[i]) = i + 1;
    return true;
}

static tally_node *make(const tally_operation *op, const void *options, size_t operands,
                        tally_node *const *x)
{
    size_t results = op->results ? op->results : 1, bytes = op->about.options_size;
    tally_node *y = calloc(1, results * sizeof *y + bytes);

    if (!y) return NULL;
    if (bytes) memcpy(y + results, options, bytes);
    for (size_t k = 0; k < results; k++) {
        y[k] = (tally_node){.op = op,
                            .options = bytes ? y + results : NULL,
                            .operands = operands,
                            .result = k};
        if (operands) memcpy(y[k].x, x, operands * sizeof *x);
    }
    return y;
}

static void add(tally_graph *g, tally_node *y, size_t *entry)
{
    size_t results = y->op->results ? y->op->results : 1;

    *entry = g->count + 1;
    for (size_t k = 0; k < results; k++) {
        y[k].number = g->count;
        g->nodes[g->count++] = &y[k];
    }
}

tally_node *tally_apply(tally_graph *g, const tally_operation *op, const void *options,
                        size_t operands, tally_node *const *x)
{
    assert(operands <= TALLY_OPERANDS_MOST && op->results <= TALLY_RESULTS_MOST);
    if (g->status) return g->nothing;
    tally_node *y = reserve(g) ? make(op, options, operands, x) : NULL;

    if (!y)
        return tally_graph_refuse(g, TALLY_MEMORY, "no memory for node %zu", g->count);
    size_t *entry = find_entry(g, y);

    if (*entry) {
        free(y);
        return g->nodes[*entry - 1];
    }
    if (op->shape)
        op->shape(g, y);
    else if (operands > 0) /* otherwise it is a scalar */
        y->shape = x[0]->shape;
    add(g, y, entry);
    return g->status ? g->nothing : y;
}

tally_node *tally_node_copy(tally_graph *g, const tally_node *y, size_t operands,
                            tally_node *const *x)
{
    size_t unlisted;

    if (g->status) return g->nothing;
    tally_node *copy = reserve(g) ? make(y->op, y->options, operands, x) : NULL;

    if (!copy)
        return tally_graph_refuse(g, TALLY_MEMORY, "no memory for node %zu", g->count);
    for (size_t k = 0; k < (y->op->results ? y->op->results : 1); k++)
        copy[k].shape = y[k].shape;
    add(g, copy, &unlisted);
    return copy;
}

/* ---- kernels and their definitions ---- */

tally_node *tally_node_now(tally_node *n)
{
    while (n->instead)
        n = n->instead;
    return n;
}

/* By address, because a program may give its own operation any name. */
bool tally_node_is(const tally_node *n, const tally_operation *op)
{
    static const tally_about *const *const compiled[] =
        TALLY_EACH_ISA(tally_op_members);

    if (!n->op || n->result != 0) return false;
    /* Layers are compiled for each instruction set too, so either may be the twin. */
    return n->op == op || tally_isa_twin(&n->op->about, compiled) ==
                              tally_isa_twin(&op->about, compiled);
}

tally_node *tally_definition(tally_graph *g, const tally_node *y)
{
    tally_node *to[TALLY_RESULTS_MOST] = {NULL};

    if (g->status) return g->nothing;
    y->op->define(g, y, to);
    if (!g->status && to[0] && to[0] != y) return to[0];
    return tally_graph_refuse(g, TALLY_UNSUPPORTED, "operation %s has no definition",
                              y->op->about.name);
}

bool tally_expand(tally_graph *g, tally_node *y)
{
    tally_node *to[TALLY_RESULTS_MOST] = {NULL};

    if (y->instead) return true;
    if (!y->op->define) {
        tally_graph_refuse(g, TALLY_UNSUPPORTED, "operation %s has no derivative",
                           y->op->about.name);
        return false;
    }
    y->op->define(g, y, to);
    if (g->status) return false;
    for (size_t k = 0; k < (y->op->results ? y->op->results : 1); k++)
        if (to[k] && to[k] != &y[k]) y[k].instead = to[k];
    return true;
}

/* derive.c — automatic differentiation: derivatives are added to the graph as nodes.
 *
 *     gradient   reverse mode: from y back to x, each operation turns the gradients
 *                of its results into gradients of its operands
 *     tangent    J v:  J^T u is linear in u, so its gradient at u along v is J v
 *
 * Townsend, A new trick for calculating Jacobian vector products, 2017: operations
 * therefore need only a reverse-mode rule.  Derivatives are ordinary nodes, and can be
 * differentiated again.  A kernel without a gradient is replaced by its definition. */

#include "graph/graph.h"
#include "graph/op/frozen.h"
#include "graph/op/numbered.h"

#include <stdlib.h>

typedef struct node_facts {
    bool is_end;
    bool is_seen;         /* of a first result */
    bool is_on;           /* likewise: depends on an end */
    tally_node *gradient; /* NULL: zero */
} node_facts;

/* The subgraph between y and the nodes that it is differentiated by, its ends. */
typedef struct path {
    tally_graph *g;
    node_facts *nodes;  /* by node number */
    tally_node **order; /* its first results, in topological order */
    size_t length;
} path;

static void close_path(path *p)
{
    free(p->nodes);
    free(p->order);
    *p = (path){0};
}

static bool open_path(path *p, tally_graph *g, size_t ends, tally_node *const *end)
{
    *p = (path){.g = g,
                .nodes = calloc(g->count, sizeof *p->nodes),
                .order = calloc(g->count, sizeof(tally_node *))};
    if (!p->nodes || !p->order) {
        tally_graph_refuse(g, TALLY_MEMORY, "no memory to differentiate %zu nodes",
                           g->count);
        return false;
    }
    for (size_t i = 0; i < ends; i++)
        p->nodes[tally_node_now(end[i])->number].is_end = true;
    return true;
}

static bool is_on(const path *p, const tally_node *n)
{
    return p->nodes[n->number].is_end || p->nodes[n->number - n->result].is_on;
}

/* Returns whether n depends on an end.  Recurses as deep as the graph. */
static bool walk(path *p, tally_node *n)
{
    n = tally_node_now(n);
    tally_node *first = n - n->result;

    if (p->nodes[n->number].is_end || p->nodes[first->number].is_seen)
        return is_on(p, n);
    p->nodes[first->number].is_seen = true;
    for (size_t i = 0; i < first->operands && !first->op->is_flat; i++)
        if (walk(p, first->x[i])) p->nodes[first->number].is_on = true;
    if (p->nodes[first->number].is_on) p->order[p->length++] = first;
    return p->nodes[first->number].is_on;
}

/* Replaces kernels that have no gradient by their definitions, which may contain
 * kernels again.  Returns whether there were any. */
static bool expand_kernels(const path *p)
{
    bool any = false;

    for (size_t i = 0; i < p->length; i++) {
        tally_node *first = p->order[i];

        if (first->op->gradient) continue;
        if (first->instead) /* a result that was not replaced is on the path */
            tally_graph_refuse(p->g, TALLY_UNSUPPORTED,
                               "operation %s defines only its first result",
                               first->op->about.name);
        any = tally_expand(p->g, first) || any;
    }
    return any && !p->g->status;
}

static bool find_path(path *p, tally_graph *g, size_t results, tally_node *const *y,
                      size_t ends, tally_node *const *end)
{
    for (;;) {
        if (g->status || !open_path(p, g, ends, end)) return false;
        for (size_t k = 0; k < results; k++)
            walk(p, y[k]);
        if (!expand_kernels(p)) return !g->status;
        close_path(p);
    }
}

static const tally_node *viewed(const tally_node *x)
{
    while (x->op->is_view)
        x = x->x[0];
    return x;
}

/* The result may overwrite sum, which therefore must not be a factor. */
static bool reads(const tally_node *term, const tally_node *sum)
{
    for (size_t i = 0; i < term->operands; i++)
        if (viewed(term->x[i]) == viewed(sum)) return true;
    return false;
}

/* sum + term for a term that nothing else reads.  An operation that can add to its
 * result does so. */
static tally_node *add_term(tally_graph *g, tally_node *sum, tally_node *term)
{
    if (g->status) return g->nothing;
    if (reads(term, sum)) return tally_add(g, sum, term);
    if (term->op == &tally_op_frozen_matmul && term->operands == 1) {
        tally_frozen_matmul_options o =
            *(const tally_frozen_matmul_options *)term->options;

        o.adds = 1;
        return tally_apply(g, term->op, &o, 2, (tally_node *[]){term->x[0], sum});
    }
    if (term->op == &tally_op_low_rank && term->operands == 2) {
        tally_low_rank_options o = *(const tally_low_rank_options *)term->options;

        o.adds = 1;
        return tally_apply(g, term->op, &o, 3,
                           (tally_node *[]){term->x[0], term->x[1], sum});
    }
    if (term->op == &tally_op_lora && term->result == 0 && term->operands == 3) {
        tally_lora_options o = *(const tally_lora_options *)term->options;

        o.adds = 1;
        tally_node *y =
            tally_apply(g, term->op, &o, 4,
                        (tally_node *[]){term->x[0], term->x[1], term->x[2], sum});

        if (!g->status && !term[1].instead) term[1].instead = y + 1;
        return y;
    }
    if (tally_node_is(term, &tally_op_scatter) && term->operands == 2)
        return tally_apply(g, term->op,
                           &(tally_scatter_options){term->shape.size[0], 1}, 3,
                           (tally_node *[]){term->x[0], term->x[1], sum});
    return tally_add(g, sum, term);
}

static void accumulate(path *p, tally_node *at, tally_node *gradient)
{
    at = tally_node_now(at);
    if (!gradient || !is_on(p, at)) return;
    gradient = tally_fit(p->g, gradient, &at->shape);
    tally_node **sum = &p->nodes[at->number].gradient;

    *sum = *sum ? add_term(p->g, *sum, gradient) : gradient;
}

static void backpropagate(path *p, tally_node *first)
{
    tally_node *dy[TALLY_RESULTS_MOST] = {NULL}, *dx[TALLY_OPERANDS_MOST] = {NULL};
    bool any = false;

    for (size_t k = 0; k < (first->op->results ? first->op->results : 1); k++) {
        if (p->nodes[first[k].number].is_end) continue;
        dy[k] = p->nodes[first[k].number].gradient;
        any = any || dy[k];
    }
    if (!any) return;
    first->op->gradient(p->g, first, dy, dx);
    for (size_t i = 0; i < first->operands && !p->g->status; i++)
        accumulate(p, first->x[i], dx[i]);
}

/* dx[i] <- the gradient of the sum over k of <y[k], dy[k]> with respect to at[i]. */
static void derive(tally_graph *g, size_t results, tally_node *const *y,
                   tally_node *const *dy, size_t count, tally_node *const *at,
                   tally_node **dx)
{
    path p = {0};
    bool found = find_path(&p, g, results, y, count, at);

    for (size_t k = 0; found && k < results; k++)
        accumulate(&p, y[k], dy[k]);
    for (size_t i = p.length; found && !g->status && i-- > 0;)
        backpropagate(&p, p.order[i]);
    for (size_t i = 0; i < count; i++) {
        dx[i] = found && !g->status ? p.nodes[tally_node_now(at[i])->number].gradient
                                    : NULL;
        if (!dx[i]) dx[i] = tally_fit(g, tally_constant(g, 0), &at[i]->shape);
    }
    close_path(&p);
}

void tally_gradient(tally_graph *g, tally_node *y, tally_node *seed, size_t count,
                    tally_node *const *at, tally_node **dx)
{
    if (!seed) seed = tally_constant(g, 1);
    derive(g, 1, &y, &seed, count, at, dx);
}

/* ---- tangents ---- */

/* u: a placeholder for a direction while a tangent is built.  It never runs. */
typedef struct direction {
    size_t number;
    tally_shape shape;
} direction;

static void shape_direction(tally_graph *g, tally_node *y)
{
    const direction *u = y->options;

    (void)g;
    y->shape = u->shape;
}

static const tally_operation any_direction = {
    .about = {.name = "direction", .options_size = sizeof(direction)},
    .shape = shape_direction,
};

void tally_tangent(tally_graph *g, size_t results, tally_node *const *y, size_t count,
                   tally_node *const *at, tally_node *const *v, tally_node **dy)
{
    tally_node **u = calloc(results + count, sizeof(tally_node *)), **transposed;

    if (!u) {
        tally_graph_refuse(g, TALLY_MEMORY, "no memory for a tangent of %zu nodes",
                           results);
        for (size_t k = 0; k < results; k++)
            dy[k] = g->nothing;
        return;
    }
    transposed = u + results;
    for (size_t k = 0; k < results; k++)
        u[k] = tally_apply(g, &any_direction, &(direction){g->count, y[k]->shape}, 0,
                           NULL);
    derive(g, results, y, u, count, at, transposed);
    derive(g, count, transposed, v, results, u, dy);
    free(u);
}

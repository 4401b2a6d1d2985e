/* recompute.c — activation checkpointing, as a pass over a differentiated graph.
 *
 *     forward    x_k = f_k(x_{k-1}) for each segment k; only the checkpoints x_k are kept
 *     backward   for k = K ... 1: f_k(x_{k-1}) again, then its gradient
 *
 * Chen, Xu, Zhang and Guestrin, Training Deep Nets with Sublinear Memory Cost, 2016,
 * arXiv:1604.06174.  The nodes of the backward pass are made to read copies of the forward
 * nodes.  Only what they read is copied, so the last matrix multiplication of a residual
 * block runs once, and the planner frees the originals by itself.  Departure: segments end by
 * a fixed rule, without a search over memory budgets.
 *
 * A copy has the options and operands of its original, hence the same bits: a dropout
 * mask is a function of its options.  Values without a batch dimension, such as the
 * statistics of batch norm, are kept, and buffer updates read the originals. */

#include "graph/recompute.h"

#include <stdlib.h>

/* A segment ends at the first cut that is this many times smaller than what the backward
 * pass reads of the segment.  A residual block reaches that alone, and a chain of equal
 * layers after four: the square root of a depth of 16. */
enum { LEAST_SAVING = 4 };

typedef struct node_facts {
    /* The first result of an operation holds these fields for all its results. */
    bool runs;
    bool is_backward; /* it runs, but neither for a cut nor for a buffer update */
    size_t block;     /* from 1; 0: not of the forward pass */
    tally_node *copy;
    /* Each result has the following fields for itself. */
    bool is_read;  /* by the backward pass */
    bool is_saved; /* likewise, or through a view; and it is an activation */
    bool is_kept;
} node_facts;

typedef struct block {
    size_t saved;   /* values per sample that the backward pass reads */
    size_t segment; /* its first block */
    /* Of the first block of a segment: a node of the backward pass before which the
     * segment is not recomputed.  NULL: none. */
    tally_node *gate;
    bool is_gated;
} block;

typedef struct pass {
    tally_graph *g;
    size_t count;      /* nodes before the pass */
    node_facts *nodes; /* by number */
    block *blocks;     /* from 1 */
} pass;

static tally_node *operand(const tally_node *n, size_t i)
{
    return tally_node_now(n->x[i]);
}

static node_facts *of_operation(const pass *p, const tally_node *n)
{
    return &p->nodes[n->number - n->result];
}

static size_t segment_of(const pass *p, const tally_node *n)
{
    return p->blocks[of_operation(p, n)->block].segment;
}

/* Whether the plan holds n in memory of its own, in proportion to the batch size. */
static bool is_activation(const tally_node *n)
{
    return n->shape.set && n->operands > 0;
}

/* The node whose memory n is in. */
static tally_node *stored_as(tally_node *n)
{
    while (n->op->is_view)
        n = operand(n, 0);
    return n;
}

/* ---- the forward and the backward pass ---- */

/* These three recurse as deep as the graph. */
static void mark_running(pass *p, const tally_node *n, bool is_backward)
{
    node_facts *facts = of_operation(p, n);

    if (facts->runs) return;
    facts->runs = true;
    facts->is_backward = is_backward;
    for (size_t i = 0; i < n->operands; i++)
        mark_running(p, operand(n, i), is_backward);
}

static void mark_block(pass *p, const tally_node *n, size_t number)
{
    node_facts *facts = of_operation(p, n);

    if (facts->block) return;
    facts->block = number;
    facts->is_backward = false;
    for (size_t i = 0; i < n->operands; i++)
        mark_block(p, operand(n, i), number);
}

/* A cut that a fused kernel has absorbed does not run, and its block is empty. */
static void classify(pass *p, tally_node *const *cuts, size_t count)
{
    const tally_graph *g = p->g;

    for (size_t i = 0; i < g->target_count; i++)
        if (g->targets[i].moves)
            mark_running(p, tally_node_now(g->targets[i].node), false);
    for (size_t i = 0; i < g->target_count; i++)
        mark_running(p, tally_node_now(g->targets[i].node), true);
    for (size_t k = 0; k < count; k++) {
        const tally_node *cut = tally_node_now(cuts[k]);

        if (of_operation(p, cut)->runs) mark_block(p, cut, k + 1);
    }
}

static void count_saved(pass *p)
{
    for (size_t i = 0; i < p->count; i++) {
        const tally_node *n = p->g->nodes[i];

        for (size_t k = 0; p->nodes[i].is_backward && k < n->operands; k++) {
            const tally_node *x = stored_as(operand(n, k));

            p->nodes[operand(n, k)->number].is_read = true;
            if (!is_activation(x) || p->nodes[x->number].is_saved) continue;
            p->nodes[x->number].is_saved = true;
            p->blocks[of_operation(p, x)->block].saved += tally_shape_values(&x->shape);
        }
    }
}

/* ---- checkpoints ---- */

/* Returns the last segment. */
static size_t find_segments(pass *p, tally_node *const *cuts, size_t count)
{
    size_t segment = 1, saved = 0, last = 0;

    for (size_t k = 1; k <= count; k++) {
        const tally_node *cut = tally_node_now(cuts[k - 1]);

        p->blocks[k].segment = segment;
        if (of_operation(p, cut)->block != k) continue;
        last = segment;
        saved += p->blocks[k].saved;
        if (saved < LEAST_SAVING * tally_shape_values(&cut->shape)) continue;
        segment = k + 1;
        saved = 0;
    }
    return last;
}

static void keep(pass *p, tally_node *n)
{
    p->nodes[n->number].is_kept = p->nodes[stored_as(n)->number].is_kept = true;
}

static bool is_output(const tally_graph *g, const tally_node *n)
{
    for (size_t i = 0; i < g->target_count; i++)
        if (tally_node_now(g->targets[i].node) == n) return true;
    return false;
}

/* Keeps what one segment passes to another.  The backward pass begins with the last
 * segment, which is therefore kept whole, unless the forward pass ends in an output: then
 * it is a pipeline stage, which runs other micro-batches in between. */
static void choose_kept(pass *p, tally_node *const *cuts, size_t count)
{
    size_t last = find_segments(p, cuts, count);

    if (is_output(p->g, tally_node_now(cuts[count - 1]))) last = 0;
    for (size_t i = 0; i < p->count; i++) {
        tally_node *n = p->g->nodes[i];
        size_t segment = segment_of(p, n);

        if (!segment || segment == last || !is_activation(n))
            p->nodes[i].is_kept = true;
        for (size_t k = 0; segment && k < n->operands; k++)
            if (segment_of(p, operand(n, k)) != segment) keep(p, operand(n, k));
    }
}

/* ---- copies ---- */

/* n, or its copy.  A copy that reads no other copy gets its segment's gate as one more
 * operand.  Its operation never looks at that, but the planner schedules it first. */
static tally_node *recomputed(pass *p, tally_node *n)
{
    node_facts *facts = of_operation(p, n);
    tally_node *gate = p->blocks[segment_of(p, n)].gate;
    tally_node like = *(n - n->result);

    if (p->nodes[n->number].is_kept) return n;
    if (facts->copy) return facts->copy + n->result;
    for (size_t i = 0; i < like.operands; i++) {
        like.x[i] = recomputed(p, operand(n, i));
        if (like.x[i] != operand(n, i)) gate = NULL;
    }
    if (gate && like.operands < TALLY_OPERANDS_MOST) like.x[like.operands++] = gate;
    facts->copy = tally_node_copy(p->g, n - n->result, like.operands, like.x);
    return facts->copy + n->result;
}

/* Differentiation made the nodes in the order of the backward pass, so the gate of a
 * segment is the last gradient of an activation before the first node that reads it. */
static void redirect(pass *p)
{
    tally_node *latest = NULL;

    for (size_t i = 0; i < p->count && !p->g->status; i++) {
        tally_node *n = p->g->nodes[i];

        if (!p->nodes[i].is_backward) continue;
        for (size_t k = 0; k < n->operands; k++) {
            tally_node *x = operand(n, k);
            block *first = &p->blocks[segment_of(p, x)];

            if (p->nodes[x->number].is_kept) continue;
            if (!first->is_gated) first->gate = latest;
            first->is_gated = true;
            n->x[k] = recomputed(p, x);
        }
        if (n->shape.set && p->nodes[i].is_read) latest = n;
    }
}

void tally_graph_recompute(tally_graph *g, tally_node *const *cuts, size_t count)
{
    if (g->status || count == 0) return;
    pass p = {.g = g,
              .count = g->count,
              .nodes = calloc(g->count, sizeof *p.nodes),
              .blocks = calloc(count + 1, sizeof *p.blocks)};

    if (p.nodes && p.blocks) {
        classify(&p, cuts, count);
        count_saved(&p);
        choose_kept(&p, cuts, count);
        redirect(&p);
    } else {
        tally_graph_refuse(g, TALLY_MEMORY, "no memory to recompute %zu nodes",
                           g->count);
    }
    free(p.nodes);
    free(p.blocks);
}

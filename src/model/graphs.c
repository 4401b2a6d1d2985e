/* graphs.c — the graphs of a network: one for each quantity that it can compute.
 *
 *     loss(w) = weight × sum over samples of loss(net(x, w), label)
 *
 * Every graph starts with the same forward pass, and the table `recipes` says what
 * follows.  Rumelhart, Hinton and Williams, Learning representations by back-propagating
 * errors, 1986; Pearlmutter, Fast Exact Multiplication by the Hessian, 1994.
 *
 * State: a plan and its activations for each quantity that has been used. */

#include "model/graphs.h"

#include "graph/plan.h"
#include "kernels/gemm/bf16.h"
#include "model/loss/pairs.h"
#include "model/output_loss.h"
#include "model/precision/precision.h"
#include "model/precision/quantization.h"
#include "model/stage/cuts.h"

#include <stdlib.h>

enum { RESULT, UNUSED, PER_SAMPLE }; /* outputs; UNUSED forces the loss to be scored */

/* From this vocabulary size on, the logits of a batch dominate its memory. */
enum { LARGE_VOCABULARY = 4096 };

/* A graph whose forward pass is built. */
typedef struct builder {
    net_graphs *n;
    tally_graph *g;
    net_weights w;
    tally_node *logits; /* one row for each label; or the output of a stage */
    bool soft_targets;
    tally_node **scratch; /* 3 × w.count */
} builder;

/* ---- losses ---- */

static tally_node *labels(const builder *b)
{
    const tally_leaf of_examples = {
        .shape = {1, {1}, 2}
    };

    if (!b->n->net.has_example_labels)
        return tally_classes_each(b->g, b->n->net.labels);
    return tally_apply(b->g, &tally_leaf_classes, &of_examples, 0, NULL);
}

/* The probability of each class, or the regression target. */
static tally_node *target(const builder *b)
{
    const size_t classes = b->n->classes;

    if (b->soft_targets)
        return tally_input(b->g, NET_TARGETS, 0, tally_rows_of(1, &classes));
    tally_node *one_hot = tally_one_hot(b->g, labels(b), classes);

    return classes == 1 ? tally_times(b->g, one_hot, TALLY_TARGET_UNIT) : one_hot;
}

/* The loss by its definition, which has derivatives of any order. */
static tally_node *defined_loss(const builder *b, bool scored)
{
    if (b->n->pairs)
        return tally_graph_refuse(b->g, TALLY_UNSUPPORTED,
                                  "the loss of preference pairs has only its gradient");
    tally_node *t = target(b), *each = tally_loss_rows(b->g, &b->n->loss, b->logits, t);

    if (scored)
        tally_output(b->g, tally_loss_record(b->g, each, b->logits, t), UNUSED, 0);
    if (b->n->is_packed) /* the target of a token that is not counted is 0 */
        each = tally_mul(b->g, each, tally_sum_over(b->g, t, TALLY_LAST));
    return tally_mul(b->g, tally_weight(b->g), tally_sum_over(b->g, each, TALLY_ALL));
}

/* The loss by its kernel, which accepts only hard labels and always adds to the score. */
static tally_node *loss(const builder *b, bool scored)
{
    const net_graphs *n = b->n;
    tally_node *f = NULL;

    if (b->soft_targets) return defined_loss(b, scored);
    if (n->is_packed || (n->net.labels > 1 && n->classes >= LARGE_VOCABULARY))
        f = tally_output_loss(b->g, &n->loss, n->pairs, b->logits, labels(b));
    if (!f && n->pairs) f = net_pairs_apply(b->g, n->pairs, b->logits, labels(b));
    return f ? f : tally_loss_apply(b->g, &n->loss, b->logits, labels(b));
}

/* ---- quantities ---- */

/* Last layer first, so that its part can be sent while earlier layers are computed. */
static void output_per_weight(const builder *b, tally_node *const *nodes)
{
    for (size_t i = b->w.count; i-- > 0;)
        tally_output(b->g, nodes[i], RESULT, b->w.offset[i]);
}

static tally_node **direction(const builder *b)
{
    for (size_t i = 0; i < b->w.count; i++)
        b->scratch[i] =
            tally_input(b->g, NET_DIRECTION, b->w.offset[i], b->w.node[i]->shape);
    return b->scratch;
}

static void add_loss(const builder *b)
{
    if (b->n->net.after)
        net_boundary_add_output(b->g, b->logits);
    else
        tally_output(b->g, loss(b, true), RESULT, 0);
}

static void add_gradient(const builder *b)
{
    const net_graphs *n = b->n;
    tally_node *top = n->net.after ? b->logits : loss(b, true);

    if (n->partition.count) {
        net_boundary_add_gradient(b->g, &n->net, &b->w, top, n->in_flight);
    } else {
        tally_gradient(b->g, top, NULL, b->w.count, b->w.node, b->scratch);
        output_per_weight(b, b->scratch);
    }
}

static void output_per_sample(const builder *b, tally_node *node)
{
    b->g->overwritten |= 1U << PER_SAMPLE;
    tally_output(b->g, node, PER_SAMPLE, 0);
}

static void add_loss_from_sums(const builder *b)
{
    output_per_sample(b, b->logits);
    add_loss(b);
}

/* The sums take the place of the table among the nodes. */
static void add_gradient_from_sums(const builder *b)
{
    b->w.node[b->w.count] = b->w.y[0];
    tally_gradient(b->g, loss(b, true), NULL, b->w.count + 1, b->w.node, b->scratch);
    output_per_weight(b, b->scratch);
    output_per_sample(b, b->scratch[b->w.count]);
}

static void add_hessian_product(const builder *b)
{
    const size_t count = b->w.count;
    tally_node *f = defined_loss(b, false), **v = direction(b);
    tally_node **dw = v + count, **product = dw + count;

    tally_gradient(b->g, f, NULL, count, b->w.node, dw);
    tally_tangent(b->g, count, dw, count, b->w.node, v, product);
    output_per_weight(b, product);
}

static void add_directional_derivative(const builder *b)
{
    tally_node *f = defined_loss(b, false), *derivative;

    tally_tangent(b->g, 1, &f, b->w.count, b->w.node, direction(b), &derivative);
    tally_output(b->g, derivative, RESULT, 0);
}

static void add_blockwise_gradient(const builder *b)
{
    net_graphs *n = b->n;
    tally_node *f = loss(b, true);

    if (!b->soft_targets) tally_output(b->g, f, UNUSED, 0);
    tally_blockwise_nodes(b->g, &n->blockwise, &n->net, &b->w, &n->loss, b->logits,
                          target(b), &n->heads);
}

static void add_input_gradient(const builder *b)
{
    tally_node *x = b->w.y[0], *dx;

    if (x->operands > 0) x = x->x[0]; /* before the permutation to channels-last */
    tally_gradient(b->g, loss(b, false), NULL, 1, &x, &dx);
    tally_output(b->g, dx, RESULT, 0);
}

static void add_output(const builder *b)
{
    b->g->overwritten |= 1U << RESULT;
    tally_output(b->g, b->w.y[b->n->output_end], RESULT, 0);
}

static void add_quantization(const builder *b)
{
    tally_quantization_nodes(b->g, loss(b, false), b->n->net.layout, NET_WEIGHTS);
}

/* Higher-order graphs compute in tally_real, whatever the precision of the network. */
static const struct recipe {
    void (*add)(const builder *b);
    tally_mode mode;
    bool higher_order, perturbs, reads_sums;
    bool emulates; /* bf16 too is rounded by nodes, not inside kernels */
} recipes[NET_QUANTITIES] = {
  /* clang-format off */
    [NET_LOSS] = {add_loss, TALLY_EVALUATES},
    [NET_GRADIENT] = {add_gradient, TALLY_TRAINS},
    [NET_HESSIAN_PRODUCT] = {add_hessian_product, TALLY_PROBES, .higher_order = true},
    [NET_HESSIAN_PRODUCT_EVAL] = {add_hessian_product, TALLY_EVALUATES,
                                  .higher_order = true},
    [NET_DIRECTIONAL_DERIVATIVE] = {add_directional_derivative, TALLY_PROBES,
                                    .higher_order = true},
    [NET_LOCAL_GRADIENT] = {add_blockwise_gradient, TALLY_TRAINS},
    [NET_FORWARD_GRADIENT] = {add_blockwise_gradient, TALLY_TRAINS,
                              .higher_order = true, .perturbs = true},
    [NET_INPUT_GRADIENT_TRAIN] = {add_input_gradient, TALLY_PROBES},
    [NET_INPUT_GRADIENT_EVAL] = {add_input_gradient, TALLY_EVALUATES},
    [NET_BATCH_LOSS] = {add_loss, TALLY_PROBES},
    [NET_UPDATING_LOSS] = {add_loss, TALLY_TRAINS},
    [NET_QUANTIZATION] = {add_quantization, TALLY_PROBES, .emulates = true},
    [NET_OUTPUT] = {add_output, TALLY_EVALUATES},
    [NET_LOSS_FROM_SUMS] = {add_loss_from_sums, TALLY_EVALUATES, .reads_sums = true},
    [NET_GRADIENT_FROM_SUMS] = {add_gradient_from_sums, TALLY_TRAINS, .reads_sums = true},
  /* clang-format on */
};

/* ---- planning and running ---- */

/* A network with one label for each sample keeps the shape of its output, unless that
 * sample is a packed token. */
static tally_node *row_per_label(const builder *b, tally_node *z)
{
    tally_shape shape = tally_rows_of(1, &b->n->classes);

    shape.size[0] = b->n->net.labels;
    if (b->n->net.after || (shape.size[0] == 1 && !b->n->is_packed)) return z;
    return tally_reshape(b->g, z, shape);
}

static void round_to_bf16(const void *options, const tally_real *x, size_t n,
                          tally_real *to)
{
    (void)options;
    tally_bf16_rounded(x, n, to);
}

static void build(net_graphs *n, tally_graph *g, const struct recipe *r)
{
    builder b = {.n = n,
                 .g = g,
                 .w = {.perturbs = r->perturbs},
                 .soft_targets = n->soft_targets && r->mode != TALLY_EVALUATES};

    if (n->is_sparse) b.w.input = r->reads_sums ? NET_SUMS : NET_SPARSE;
    if (r->emulates && n->precision.ops->compute == TALLY_COMPUTE_BF16) {
        tally_graph_round_by(g, round_to_bf16, NULL);
    } else if (!r->higher_order) {
        tally_graph_compute_in(g, n->precision.ops->compute);
        if (n->precision.ops->round)
            tally_graph_round_by(g, n->precision.ops->round, n->precision.options);
    }
    b.logits = row_per_label(&b, tally_net_nodes(&n->net, g, r->higher_order, &b.w));
    b.scratch = net_allocate_nodes(g, 3 * b.w.count + 1);
    if (b.scratch && !g->status) r->add(&b);
    if (n->recompute && !r->higher_order && !r->emulates && !g->status)
        tally_net_recompute(&n->net, g, &b.w);
    free(b.scratch);
    tally_net_weights_close(&b.w);
}

tally_status net_graphs_split(net_graphs *n, tally_layout *trained,
                              const net_split *split)
{
    if (split->stages < 2) return TALLY_OK;
    TALLY_TRY(net_partition_open(&n->partition, &n->net, trained, split, n->batch_size,
                                 n->recompute));
    const net_stage *own = &n->partition.stages[split->stage];

    n->in_flight = split->in_flight;
    return tally_net_keep_layers(&n->net, trained, own->first, own->end);
}

tally_status net_graphs_measure(net_graphs *n, net_quantity quantity, plan_bytes *bytes)
{
    tally_graph *g = tally_graph_open(recipes[quantity].mode);

    if (!g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    build(n, g, &recipes[quantity]);
    tally_status status = tally_graph_plan_measure(g, n->batch_size, bytes);

    tally_graph_close(g);
    return status;
}

/* Emulation forgoes the kernels and the recomputation that let a large model fit. */
tally_status net_graphs_measure_quantization(net_graphs *n, size_t *bytes)
{
    enum { EMULATION_BYTES_MAX = 256 << 20 };

    const bool emulates = !n->precision.ops->round || n->recompute;
    plan_bytes plan = {0};

    TALLY_TRY(net_graphs_measure(n, NET_QUANTIZATION, &plan));
    *bytes = emulates && plan.total > EMULATION_BYTES_MAX ? 0 : plan.total;
    return TALLY_OK;
}

tally_status net_graphs_plan(net_graphs *n, net_quantity quantity)
{
    if (n->plan[quantity]) return TALLY_OK;
    net_graphs_release(n, quantity);
    tally_graph *g = n->graph[quantity] = tally_graph_open(recipes[quantity].mode);

    if (!g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    build(n, g, &recipes[quantity]);
    return tally_graph_plan_open(&n->plan[quantity], g, n->batch_size);
}

void net_graphs_release(net_graphs *n, net_quantity quantity)
{
    tally_graph_plan_close(n->plan[quantity]);
    tally_graph_close(n->graph[quantity]);
    n->plan[quantity] = NULL;
    n->graph[quantity] = NULL;
}

/* Training and evaluation alternate rarely, and each has a workspace that can hold the
 * logits of hundreds of tokens. */
static void trim_idle_plan(net_graphs *n, net_quantity next)
{
    const tally_graph_plan *idle = n->plan[n->evaluates ? NET_LOSS : NET_GRADIENT];

    if (idle && n->evaluates != (next == NET_LOSS)) tally_graph_plan_trim(idle);
    n->evaluates = next == NET_LOSS;
}

tally_status net_graphs_run(net_graphs *n, const net_call *call,
                            const tally_batch *batch, tally_real *buffers)
{
    tally_graph_pass pass = net_pass_of(batch, buffers, n->seed);
    const tally_peers *peers = batch->samples.peers;
    const bool is_alone = batch->index == 0 && batch->is_last;
    const unsigned weights = 1U << NET_WEIGHTS | 1U << NET_TIED;
    tally_real unused = 0;

    TALLY_TRY(net_graphs_plan(n, call->quantity));
    if (n->pairs && !n->net.after) TALLY_TRY(net_pairs_begin(n->pairs, batch));
    trim_idle_plan(n, call->quantity);
    if (n->net.cached && n->net.has_example_labels) { /* the samples are examples */
        pass.count[1] = pass.count[0];
        pass.count[0] = 0;
    }
    pass.input[NET_WEIGHTS] = call->w;
    pass.input[NET_DIRECTION] = call->direction;
    pass.input[NET_HEADS] = n->heads.at;
    pass.output[RESULT] = call->result;
    pass.output[UNUSED] = &unused;
    pass.output[PER_SAMPLE] = call->per_sample;
    pass.weight /= (double)n->net.labels;
    pass.score = call->score;
    if (recipes[call->quantity].mode == TALLY_TRAINS)
        tally_graph_plan_reuse(n->plan[call->quantity], is_alone ? 0 : weights);
    if (batch->is_last) pass.listener = call->listener;
    if (peers && !peers->local_batch_norm) {
        pass.sum = peers->sum;
        pass.context = peers->context;
    }
    if (call->boundary)
        return net_boundary_run(n->plan[call->quantity], pass, call->boundary);
    return tally_graph_plan_run(n->plan[call->quantity], &pass);
}

void net_graphs_close(net_graphs *n)
{
    for (net_quantity i = 0; i < NET_QUANTITIES; i++)
        net_graphs_release(n, i);
    tally_net_close(&n->net);
    net_partition_close(&n->partition);
    net_pairs_close(n->pairs);
    tally_loss_close(&n->loss);
    tally_precision_close(&n->precision);
    free(n->heads.at);
}

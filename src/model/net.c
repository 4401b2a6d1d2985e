/* net.c — a network as an objective: its graph, run on some rows at a time.
 *
 *     loss(w) = weight sum over rows of loss(net(x, w), label)
 *     gradient = dloss/dw,  product = the Hessian times v,  slope = <gradient, v>
 *
 * Rumelhart, Hinton and Williams, Learning representations by back-propagating errors,
 * 1986; Pearlmutter, Fast Exact Multiplication by the Hessian, 1994.  Each layer's part of
 * the gradient is announced when it is final, last layer first, so that it can travel
 * while the layers below still work.
 *
 * State: a plan and its activations for each of these that has been asked for; those of
 * gradients and values are there from the start.  More rows than `batch` are cut into
 * pieces.  One thread at a time.  It knows nothing of ranks but their sum. */

#include "model/net.h"

#include "base/memory.h"
#include "model/adversarial/adversarial_training.h"
#include "model/forward_gradient.h"
#include "model/loss_scaling.h"
#include "model/samples.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

/* TEMPT and PROVOKE: how the loss moves with samples, while it learns and evaluates. */
typedef enum ask { GRADIENT, VALUE, PRODUCT, SLOPE, DETOUR, TEMPT, PROVOKE, ASKS } ask;

typedef struct network {
    tally_net net;
    size_t batch;           /* most rows at a time */
    size_t classes, labels; /* labels: of each row */
    uint64_t seed;          /* of random masks */
    tally_loss loss;
    tally_precision precision;
    tally_graph *graph[ASKS];     /* owned, as is all below */
    tally_graph_plan *plan[ASKS]; /* NULL: never asked for */
    net_samples rows;             /* that its graphs read */
    net_scaling scaling;
    tally_detour detour;
    net_heads heads;
    tally_adversary *adversary; /* borrowed; NULL: nobody moves samples */
} network;

/* ---- rows ---- */

/* Rows [first, first + count) of a call; last: no piece follows. */
typedef struct piece {
    size_t first, count;
    bool last;
} piece;

/* All ranks of a step that sum something run as many pieces, some of them empty. */
static piece cut_piece(const network *n, tally_samples s, size_t first)
{
    size_t most = s.peers && s.most > s.count ? s.most : s.count;
    size_t left = s.count > first ? s.count - first : 0;

    return (piece){first, left < n->batch ? left : n->batch, first + n->batch >= most};
}

/* Its first piece. */
static tally_status fetch(tally_objective *f, tally_samples s)
{
    network *n = f->inner;

    return net_samples_hold(&n->rows, s, cut_piece(n, s, 0).count);
}

/* ---- graphs ---- */

/* Mixed samples have several labels, and whatever is derived is of what is learnt. */
static bool is_mixed(const network *n, ask what)
{
    return n->rows.target && what != VALUE && what != PROVOKE;
}

/* The probability of each class. */
static tally_node *add_target(const network *n, tally_graph *g, ask what)
{
    tally_node *target;

    if (is_mixed(n, what))
        return tally_input(g, NET_TARGETS, 0, tally_rows_of(1, &n->classes));
    target = tally_one_hot(g, tally_classes_each(g, n->labels), n->classes);
    return n->classes == 1 ? tally_times(g, target, TALLY_TARGET_UNIT) : target;
}

/* weight times the sum of the losses.  What learns or evaluates is scored. */
static tally_node *add_loss(const network *n, tally_graph *g, ask what, tally_node *z)
{
    if (what != PRODUCT && what != SLOPE && !is_mixed(n, what))
        return tally_loss_apply(g, &n->loss, z, tally_classes_each(g, n->labels));
    tally_node *target = add_target(n, g, what);
    tally_node *each = tally_loss_rows(g, &n->loss, z, target);

    if (is_mixed(n, what) && (what == GRADIENT || what == DETOUR))
        tally_output(g, tally_loss_tell(g, each, z, target), 1, 0);
    return tally_mul(g, tally_weight(g), tally_sum_over(g, each, TALLY_ALL));
}

/* A row for each label; nets of one label a row may end in another shape. */
static tally_node *part_rows(const network *n, tally_graph *g, tally_node *z)
{
    tally_shape parted = tally_rows_of(1, &n->classes);

    parted.size[0] = n->labels;
    return n->labels > 1 ? tally_reshape(g, z, parted) : z;
}

/* dw[i] <- what is asked for of weights i; last layer first into output 0. */
static void derive(tally_graph *g, ask what, tally_node *loss, const net_weights *w)
{
    tally_node **v = calloc(3 * w->count + 1, sizeof(tally_node *));
    tally_node **dw = v + w->count, **moved = dw + w->count;

    if (!v) {
        tally_graph_refuse(g, TALLY_MEMORY, "no memory for %zu tensors", w->count);
        return;
    }
    for (size_t i = 0; what != GRADIENT && i < w->count; i++)
        v[i] = tally_input(g, NET_DIRECTION, w->offset[i], w->node[i]->shape);
    if (what == SLOPE) {
        tally_tangent(g, 1, &loss, w->count, w->node, v, &loss);
        tally_output(g, loss, 0, 0);
    } else {
        tally_gradient(g, loss, NULL, w->count, w->node, dw);
        if (what == PRODUCT)
            tally_tangent(g, w->count, dw, w->count, w->node, v, moved);
        for (size_t i = w->count; i-- > 0;)
            tally_output(g, what == PRODUCT ? moved[i] : dw[i], 0, w->offset[i]);
    }
    free(v);
}

static tally_status plan(network *n, ask what)
{
    static const tally_mode modes[] = {TALLY_TRAINS,   TALLY_EVALUATES, TALLY_PROBES,
                                       TALLY_PROBES,   TALLY_TRAINS,    TALLY_PROBES,
                                       TALLY_EVALUATES};
    bool moves = what == DETOUR && n->detour.forward;
    bool exact = what == PRODUCT || what == SLOPE || moves;
    net_weights w = {.moves = moves};

    if (n->plan[what]) return TALLY_OK;
    tally_graph_close(n->graph[what]);
    tally_graph *g = n->graph[what] = tally_graph_open(modes[what]);

    if (!g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    if (!exact) tally_graph_compute_in(g, n->precision.ops->compute);
    if (!exact && n->precision.ops->round)
        tally_graph_round_by(g, n->precision.ops->round, n->precision.options);
    tally_node *z = part_rows(n, g, tally_net_nodes(&n->net, g, exact, &w));
    tally_node *loss = add_loss(n, g, what, z);

    if (what == VALUE) tally_output(g, loss, 0, 0);
    if (what == TEMPT || what == PROVOKE) net_oppose_nodes(g, loss, w.y[0]);
    if (what == DETOUR) {
        if (!is_mixed(n, what)) tally_output(g, loss, 1, 0); /* it is scored so */
        tally_detour_nodes(g, &n->detour, &n->net, &w, &n->loss, z,
                           add_target(n, g, what), &n->heads);
    } else if (what != VALUE && what < TEMPT) {
        derive(g, what, loss, &w);
    }
    tally_net_weights_close(&w);
    TALLY_TRY(tally_graph_plan_open(&n->plan[what], g, n->batch));
    return TALLY_OK;
}

/* Moves what is learnt from, and what is scored if that is asked for. */
static tally_status oppose(network *n, ask what, const tally_graph_pass *pass)
{
    const ask how = what == VALUE ? PROVOKE : TEMPT;
    tally_adversary *a = n->adversary;

    if (!a || (what == VALUE ? !a->scores : what != GRADIENT && what != DETOUR))
        return TALLY_OK;
    TALLY_TRY(plan(n, how));
    return net_oppose(a, n->plan[how], pass, n->rows.x);
}

/* Adds up the pieces of a call.  v: a direction, or NULL. */
static tally_status run(tally_objective *f, ask what, const tally_real *w,
                        const tally_real *v, tally_samples s, tally_real *to,
                        tally_listener l, tally_score *score)
{
    network *n = f->inner;
    tally_real told = 0;
    piece p = {0};

    for (; !p.last; p.first += n->batch) {
        p = cut_piece(n, s, p.first);
        TALLY_TRY(net_samples_fetch(&n->rows, s, p.first, p.count, what != VALUE));
        tally_graph_pass pass = {
            .count = {p.count     },
            .input = {  n->rows.x,           w, v, n->rows.target, n->heads.at},
            .output = { to, &told},
            .buffers = f->buffers,
            .classes = n->rows.label,
            .adds = p.first > 0,
            .weight = s.weight / (double)n->labels,
            .score = score,
            .rows = s.rows ? s.rows + p.first : NULL,
            .seed = n->seed,
            .step = s.step
        };

        if (p.last) pass.listener = l;
        if (s.peers) {
            pass.sum = s.peers->sum;
            pass.context = s.peers->context;
        }
        TALLY_TRY(oppose(n, what, &pass));
        TALLY_TRY(tally_graph_plan_run(n->plan[what], &pass));
    }
    return TALLY_OK;
}

/* ---- the objective ---- */

static tally_status init(tally_objective *f, uint64_t seed, tally_real *w)
{
    network *n = f->inner;
    const tally_net *net = &n->net;

    n->seed = seed;
    memset(w, 0, f->layout.length * sizeof *w);
    for (size_t i = 0; i < net->count; i++) {
        const tally_layer *layer = &net->layers[i];

        if (layer->ops->init) TALLY_TRY(layer->ops->init(layer, seed, w));
        tally_layer_fill_buffers(layer, f->buffers);
    }
    net_scaling_reset(&n->scaling, f->buffers);
    return TALLY_OK;
}

/* Taken again until small numbers hold it. */
static tally_status gradient_scaled(tally_objective *f, const tally_real *w,
                                    tally_samples s, tally_real *g, tally_score *score)
{
    net_scaling *scaling = &((network *)f->inner)->scaling;
    const tally_score before = *score;
    const double weight = s.weight;
    bool again = true;

    while (again) {
        *score = before;
        s.weight = weight * net_scaling_begin(scaling, f);
        TALLY_TRY(run(f, GRADIENT, w, NULL, s, g, (tally_listener){0}, score));
        TALLY_TRY(net_scaling_end(scaling, f, s.peers, g, &again));
    }
    return TALLY_OK;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    const network *n = f->inner;
    bool nothing = s.count == 0 && !s.peers;

    if (!nothing) TALLY_TRY(plan(f->inner, GRADIENT)); /* it is there, unless spared */
    if (!nothing && !n->scaling.before)
        return run(f, GRADIENT, w, NULL, s, g, l, score);
    if (nothing)
        memset(g, 0, f->layout.length * sizeof *g);
    else
        TALLY_TRY(gradient_scaled(f, w, s, g, score));
    return tally_net_announce(&n->net, l);
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    tally_real sum;

    if (s.count == 0) return TALLY_OK;
    s.peers = NULL;
    return run(f, VALUE, w, NULL, s, &sum, (tally_listener){0}, score);
}

static tally_status along(tally_objective *f, const tally_real *w, tally_samples s,
                          const tally_real *v, tally_real *product, double *slope)
{
    ask what = product ? PRODUCT : SLOPE;
    tally_real sum = 0;

    if (product) memset(product, 0, f->layout.length * sizeof *product);
    TALLY_TRY(plan(f->inner, what));
    if (s.count > 0 || s.peers)
        TALLY_TRY(
            run(f, what, w, v, s, product ? product : &sum, (tally_listener){0}, NULL));
    if (slope) *slope = (double)sum;
    return TALLY_OK;
}

static tally_cost cost(const tally_objective *f, tally_samples s)
{
    return tally_net_cost(&((const network *)f->inner)->net, s.count);
}

static void close_network(tally_objective *f)
{
    network *n = f->inner;

    if (!n) return;
    for (size_t i = 0; i < ASKS; i++) {
        tally_graph_plan_close(n->plan[i]);
        tally_graph_close(n->graph[i]);
    }
    for (size_t i = 0; i < n->net.count; i++)
        tally_layer_close(&n->net.layers[i]);
    tally_loss_close(&n->loss);
    net_samples_close(&n->rows);
    tally_precision_close(&n->precision);
    net_scaling_close(&n->scaling);
    free(n->heads.at);
    free(n->net.layers);
    free(n);
}

static const tally_objective_ops ops = {
    .name = "net",
    .init = init,
    .gradient = gradient,
    .fetch = fetch,
    .value = value,
    .cost = cost,
    .close = close_network,
    .along = along,
};

/* ---- other ways to a gradient (detour.h) ---- */

bool tally_is_net(const tally_objective *f)
{
    return f->ops == &ops;
}

void tally_net_spare(tally_objective *f)
{
    network *n = f->inner;

    tally_graph_plan_close(n->plan[GRADIENT]);
    n->plan[GRADIENT] = NULL;
}

tally_status tally_net_plan_detour(tally_objective *f, const tally_detour *how)
{
    network *n = f->inner;

    n->detour = *how;
    TALLY_TRY(plan(n, DETOUR));
    tally_net_spare(f);
    return tally_heads_draw(&n->heads, how->seed);
}

tally_status tally_net_detour(tally_objective *f, const tally_real *w, tally_samples s,
                              tally_real *g, tally_listener l, tally_score *score)
{
    if (s.count > 0 || s.peers) return run(f, DETOUR, w, NULL, s, g, l, score);
    memset(g, 0, f->layout.length * sizeof *g);
    return tally_net_announce(&((const network *)f->inner)->net, l);
}

/* ---- opening ---- */

static tally_status allocate(tally_objective *f, network *n)
{
    TALLY_TRY(net_samples_open(&n->rows, f->source, n->batch));
    f->buffers = tally_allocate(f->kept.length, sizeof *f->buffers);
    if (!f->buffers)
        return TALLY_FAIL(MEMORY, "no memory for %zu running values", f->kept.length);
    for (size_t i = 0; i < n->net.count; i++)
        tally_layer_fill_buffers(&n->net.layers[i], f->buffers);
    net_scaling_reset(&n->scaling, f->buffers);
    return TALLY_OK;
}

static tally_status open_network(tally_objective *f, const char *precision,
                                 const char *model, const char *loss, size_t batch)
{
    network *n = calloc(1, sizeof *n);

    if (!n) return TALLY_FAIL(MEMORY, "no memory for model %s", model);
    f->inner = n;
    if (batch < 1 || batch > INT_MAX)
        return TALLY_FAIL(OPTION, "batches of %zu rows are not in [1, %d]", batch,
                          INT_MAX);
    n->net.layout = &f->layout;
    n->net.kept = &f->kept;
    n->batch = batch;
    n->classes = f->source->classes;
    n->labels = f->source->labels ? f->source->labels : 1;
    TALLY_TRY(tally_loss_open(&n->loss, loss));
    TALLY_TRY(tally_precision_open(&n->precision, precision));
    TALLY_TRY(tally_net_build(&n->net, model, f->source));
    TALLY_TRY(tally_memory_check((double)f->layout.length * sizeof(tally_real),
                                 "the %.1f million weights of the model",
                                 1e-6 * (double)f->layout.length));
    TALLY_TRY(net_scaling_open(&n->scaling, n->precision.ops->loss_scale,
                               n->precision.options, &f->kept));
    TALLY_TRY(allocate(f, n));
    TALLY_TRY(plan(n, GRADIENT));
    TALLY_TRY(plan(n, VALUE));
    return TALLY_OK;
}

const tally_layer *tally_net_layers(const tally_objective *f, size_t *count)
{
    const network *n = f->inner;

    *count = f->ops == &ops ? n->net.count : 0;
    return f->ops == &ops ? n->net.layers : NULL;
}

void tally_net_oppose(tally_objective *f, tally_adversary *a)
{
    ((network *)f->inner)->adversary = a;
}

tally_status tally_net_augment(tally_objective *f, const char *spec,
                               tally_partners partners)
{
    network *n = f->inner;

    TALLY_TRY(net_samples_augment(&n->rows, spec, partners));
    if (!n->rows.target) return TALLY_OK;
    tally_graph_plan_close(n->plan[GRADIENT]);
    n->plan[GRADIENT] = NULL;
    return plan(n, GRADIENT);
}

tally_status tally_net_open_in(tally_objective *f, const char *precision,
                               const char *model, const char *loss,
                               const tally_source *s, size_t batch)
{
    *f = (tally_objective){.ops = &ops, .source = s, .classifies = true};
    tally_status status = open_network(f, precision, model, loss, batch);

    if (status != TALLY_OK) tally_objective_close(f);
    TALLY_TRY(status);
    return TALLY_OK;
}

tally_status tally_net_open(tally_objective *f, const char *model, const char *loss,
                            const tally_source *s, size_t batch)
{
    return tally_net_open_in(f, "float", model, loss, s, batch);
}

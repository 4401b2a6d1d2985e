/* problem.c — the graphs of a training loss with class weights as hyperparameters.
 *
 * w and u are separate inputs, so that all derivatives follow from one definition. */

#include "train/research/task/bilevel/problem.h"

#include <string.h>

enum { PARAMETERS = 5 }; /* the input slot of u, after the network's */

/* What the graphs read and write. */
enum { BY_WEIGHTS, BY_PARAMETERS, SCORED }; /* outputs */

/* n softmax(u), 1 × n. */
static tally_node *class_weights(const bilevel_problem *p, tally_graph *g,
                                 tally_node *u)
{
    tally_node *e = tally_exp(g, u);

    return tally_times(g, tally_div(g, e, tally_sum_over(g, e, TALLY_ALL)),
                       (double)p->classes);
}

/* The loss of each sample, samples × 1, which is also added to the score. */
static tally_node *sample_losses(bilevel_problem *p, tally_graph *g, tally_node *z,
                                 tally_node *target)
{
    tally_node *each = tally_loss_rows(g, &p->net.loss, z, target);

    tally_output(g, tally_loss_record(g, each, z, target), SCORED, 0);
    return each;
}

/* This rank's part of G but for the decay. */
static tally_node *add_up(bilevel_problem *p, tally_graph *g, tally_node *z,
                          tally_node *u)
{
    tally_node *target = tally_one_hot(g, tally_classes(g), p->classes);
    tally_node *counts =
        tally_sum_over(g, tally_mul(g, target, class_weights(p, g, u)), TALLY_LAST);
    tally_node *each = tally_mul(g, counts, sample_losses(p, g, z, target));

    return tally_mul(g, tally_weight(g), tally_sum_over(g, each, TALLY_ALL));
}

static tally_node *add_parameters(const bilevel_problem *p, tally_graph *g)
{
    return tally_input(g, PARAMETERS, 0, tally_shape_of(1, &p->classes));
}

static void write_values(void *context, tally_graph *g, tally_node *z,
                         const net_weights *w)
{
    bilevel_problem *p = context;

    (void)w;
    sample_losses(p, g, z, tally_one_hot(g, tally_classes(g), p->classes));
}

static void write_gradients(void *context, tally_graph *g, tally_node *z,
                            const net_weights *w)
{
    bilevel_problem *p = context;
    tally_node *loss = add_up(p, g, z, add_parameters(p, g));
    TALLY_SCOPED tally_node **dw = tally_allocate(w->count + 1, sizeof(tally_node *));

    if (!dw) {
        tally_graph_refuse(g, TALLY_MEMORY, "no memory for %zu tensors", w->count);
        return;
    }
    tally_gradient(g, loss, NULL, w->count, w->node, dw);
    for (size_t i = w->count; i-- > 0;)
        tally_output(g, dw[i], BY_WEIGHTS, w->offset[i]);
}

/* How the gradient by w and u moves with w along a direction: the second part is also how
 * <direction, dG/dw> moves with u. */
static void write_hessian_products(void *context, tally_graph *g, tally_node *z,
                                   const net_weights *w)
{
    bilevel_problem *p = context;
    size_t n = w->count;
    tally_node *u = add_parameters(p, g), *loss = add_up(p, g, z, u);
    TALLY_SCOPED tally_node **at = tally_allocate(4 * (n + 1), sizeof(tally_node *));
    tally_node **dw = at + n + 1, **v = dw + n + 1, **moved = v + n + 1;

    if (!at) {
        tally_graph_refuse(g, TALLY_MEMORY, "no memory for %zu tensors", n);
        return;
    }
    memcpy(at, w->node, n * sizeof(tally_node *));
    at[n] = u;
    for (size_t i = 0; i < n; i++)
        v[i] = tally_input(g, NET_DIRECTION, w->offset[i], w->node[i]->shape);
    tally_gradient(g, loss, NULL, n + 1, at, dw);
    tally_tangent(g, n + 1, dw, n, at, v, moved);
    for (size_t i = n; i-- > 0;)
        tally_output(g, moved[i], BY_WEIGHTS, w->offset[i]);
    tally_output(g, moved[n], BY_PARAMETERS, 0);
}

tally_status bilevel_open(bilevel_problem *p, custom_specs specs, size_t batch,
                          size_t points)
{
    tally_layout *layout = &p->f->layout;
    const tally_source *s = p->f->source;

    p->classes = s->classes;
    TALLY_TRY(custom_net_open(&p->net, p->f, specs, s, s->classes, batch));
    p->length = layout->length;
    TALLY_TRY(
        tally_layout_add(layout, "trainer.class_weight", TALLY_BIAS, 1, &p->classes));
    TALLY_TRY(custom_plan_open(&p->training, &p->net, TALLY_TRAINS, false,
                               write_gradients, p));
    if (custom_net_is_reduced(&p->net))
        TALLY_TRY(custom_plan_open(&p->exact, &p->net, TALLY_TRAINS, true,
                                   write_gradients, p));
    TALLY_TRY(custom_plan_open(&p->hessian, &p->net, TALLY_PROBES, true,
                               write_hessian_products, p));
    TALLY_TRY(
        custom_plan_open(&p->values, &p->net, TALLY_EVALUATES, false, write_values, p));
    p->zero_u = tally_arena_allocate(&p->memory, p->classes, sizeof *p->zero_u);
    p->v = tally_arena_allocate(&p->memory, p->length, sizeof *p->v);
    p->q = tally_arena_allocate(&p->memory, p->length, sizeof *p->q);
    p->path = tally_arena_allocate(&p->memory, points, p->length * sizeof *p->path);
    return tally_arena_check(&p->memory, "%zu vectors of %zu weights", points + 2,
                             p->length);
}

void bilevel_close(bilevel_problem *p)
{
    custom_plan_close(&p->training);
    custom_plan_close(&p->exact);
    custom_plan_close(&p->hessian);
    custom_plan_close(&p->values);
    custom_net_close(&p->net);
    tally_arena_free(&p->memory);
}

static tally_status run_gradient(bilevel_problem *p, custom_plan *plan,
                                 const tally_real *w, const tally_real *u,
                                 tally_samples s, tally_real *g, tally_score *score)
{
    tally_real scored;
    const custom_pass pass = {
        .input = {[NET_WEIGHTS] = w, [PARAMETERS] = u  },
        .output = {[BY_WEIGHTS] = g,  [SCORED] = &scored},
        .score = score
    };

    memset(g, 0, p->length * sizeof *g);
    return custom_plan_run(plan, &p->net, p->f, s, &pass);
}

tally_status bilevel_training_gradient(bilevel_problem *p, const tally_real *w,
                                       tally_samples s, tally_real *g,
                                       tally_score *score)
{
    return run_gradient(p, &p->training, w, p->u, s, g, score);
}

static tally_status sum_over_ranks(const bilevel_problem *p, tally_real *v)
{
    const tally_peers *peers = p->train.peers;

    return peers ? peers->add(peers->context, v, p->length) : TALLY_OK;
}

tally_status bilevel_gradient(bilevel_problem *p, const tally_real *w,
                              const tally_real *u, tally_samples s, tally_real *g)
{
    TALLY_TRY(run_gradient(p, p->exact.plan ? &p->exact : &p->training, w, u, s, g,
                           &(tally_score){0}));
    return sum_over_ranks(p, g);
}

tally_status bilevel_value(bilevel_problem *p, const tally_real *w, tally_samples s,
                           tally_score *score)
{
    tally_real scored;
    const custom_pass pass = {
        .input = {[NET_WEIGHTS] = w}, .output = {[SCORED] = &scored}, .score = score};

    return custom_plan_run(&p->values, &p->net, p->f, s, &pass);
}

tally_status bilevel_hessian_product(bilevel_problem *p, const tally_real *w,
                                     const tally_real *x, tally_real *y, tally_real *by)
{
    tally_real scored, decay = (tally_real)p->decay;
    const custom_pass pass = {
        .input = {[NET_WEIGHTS] = w, [NET_DIRECTION] = x, [PARAMETERS] = p->u},
        .output = {y,                 by,                  &scored            }
    };

    memset(y, 0, p->length * sizeof *y);
    memset(by, 0, p->classes * sizeof *by);
    TALLY_TRY(custom_plan_run(&p->hessian, &p->net, p->f, p->train, &pass));
    TALLY_TRY(sum_over_ranks(p, y));
    for (size_t i = 0; i < p->length; i++)
        y[i] += decay * x[i];
    return TALLY_OK;
}

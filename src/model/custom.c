/* custom.c — a network whose losses the caller builds from graph nodes.
 *
 *     z = net(x, w),   outputs = write(z, w)
 *
 * For tasks that need more than the gradient of one loss, such as several losses or
 * weighted ones.  Each quantity has its own plan.  A large request runs as
 * micro-batches, whose outputs add up. */

#include "model/custom.h"

#include "model/precision/precision.h"

#include <string.h>

tally_status custom_net_open(custom_net *n, tally_objective *f, custom_specs specs,
                             const tally_source *s, size_t outputs, size_t batch)
{
    tally_source as = *s; /* as the model sees it: so many classes, one label */

    as.classes = outputs;
    as.labels = 0;
    n->net = (tally_net){.layout = &f->layout, .kept = &f->kept};
    n->batch = batch;
    TALLY_TRY(tally_loss_open(&n->loss, specs.loss));
    TALLY_TRY(tally_precision_open(&n->precision, specs.precision));
    TALLY_TRY(tally_net_build(&n->net, specs.model, &as));
    TALLY_TRY(net_scaling_open(&n->scaling, n->precision.ops->loss_scale,
                               n->precision.options, &f->kept));
    TALLY_TRY(tally_loader_open(&n->loader, s, batch));
    TALLY_TRY(tally_net_allocate_buffers(&n->net, &f->buffers));
    net_scaling_reset(&n->scaling, f->buffers);
    return TALLY_OK;
}

void custom_net_close(custom_net *n)
{
    tally_net_close(&n->net);
    tally_loss_close(&n->loss);
    tally_precision_close(&n->precision);
    net_scaling_close(&n->scaling);
    tally_loader_close(&n->loader);
}

tally_status custom_net_init(custom_net *n, tally_objective *f, uint64_t seed,
                             tally_real *w)
{
    n->seed = seed;
    net_scaling_reset(&n->scaling, f->buffers);
    return tally_net_init(&n->net, seed, w, f->buffers);
}

bool custom_net_is_reduced(const custom_net *n)
{
    return n->precision.ops->compute != TALLY_COMPUTE_FLOAT || n->precision.ops->round;
}

tally_status custom_net_gradient(custom_net *n, net_gradient *gradient,
                                 tally_objective *f, const tally_real *w,
                                 tally_samples s, tally_real *g, tally_score *score)
{
    if (!net_scaling_is_on(&n->scaling))
        return gradient(f, w, s, g, (tally_listener){0}, score);
    return net_scaling_gradient(&n->scaling, gradient, f, w, s, g, score);
}

double custom_net_loss_scale(const custom_net *n, const tally_objective *f)
{
    return net_scaling_is_on(&n->scaling)
               ? (double)f->buffers[n->scaling.first + SCALING_SCALE]
               : 1;
}

tally_status custom_plan_open(custom_plan *p, custom_net *n, tally_mode mode,
                              bool exact, custom_author *write, void *context)
{
    net_weights w = {0};

    p->graph = tally_graph_open(mode);
    if (!p->graph) return TALLY_FAIL(MEMORY, "no memory for a graph");
    if (!exact) tally_graph_compute_in(p->graph, n->precision.ops->compute);
    if (!exact && n->precision.ops->round)
        tally_graph_round_by(p->graph, n->precision.ops->round, n->precision.options);
    write(context, p->graph, tally_net_nodes(&n->net, p->graph, exact, &w), &w);
    tally_net_weights_close(&w);
    return tally_graph_plan_open(&p->plan, p->graph, n->batch);
}

void custom_plan_close(custom_plan *p)
{
    tally_graph_plan_close(p->plan);
    tally_graph_close(p->graph);
}

tally_status custom_plan_run(custom_plan *p, custom_net *n, tally_objective *f,
                             tally_samples s, const custom_pass *pass)
{
    for (size_t i = 0; i * n->batch < s.count; i++) {
        tally_batch batch;

        TALLY_TRY(tally_loader_load(&n->loader, s, i, false, &batch));
        tally_graph_pass one = net_pass_of(&batch, f->buffers, n->seed);

        memcpy(one.input, pass->input, sizeof one.input);
        memcpy(one.output, pass->output, sizeof one.output);
        one.input[NET_SAMPLES] = batch.x;
        one.score = pass->score;
        TALLY_TRY(tally_graph_plan_run(p->plan, &one));
    }
    return TALLY_OK;
}

/* custom.c — a model whose losses somebody else writes, in nodes.
 *
 *     z = net(x, w),   outputs = write(z, w)
 *
 * For trainers that ask more of a net than the slope of its one loss: several losses, or
 * weights in front of them.  A plan for each thing that is asked; more rows than fit are cut
 * into pieces, whose outputs add up. */

#include "model/custom.h"

#include <stdlib.h>
#include <string.h>

tally_status custom_net_open(custom_net *n, tally_objective *f, const char *model,
                             const char *loss, const tally_source *s, size_t outputs,
                             size_t batch)
{
    tally_source as = *s; /* as the model sees it: so many classes, one label */

    as.classes = outputs;
    as.labels = 0;
    n->net = (tally_net){.layout = &f->layout, .kept = &f->kept};
    n->batch = batch;
    TALLY_TRY(tally_loss_open(&n->loss, loss));
    TALLY_TRY(tally_net_build(&n->net, model, &as));
    TALLY_TRY(tally_loader_open(&n->loader, s, batch));
    TALLY_TRY(tally_net_allocate_buffers(&n->net, &f->buffers));
    return TALLY_OK;
}

void custom_net_close(custom_net *n)
{
    tally_net_close(&n->net);
    tally_loss_close(&n->loss);
    tally_loader_close(&n->loader);
}

tally_status custom_net_init(custom_net *n, tally_objective *f, uint64_t seed,
                             tally_real *w)
{
    n->seed = seed;
    return tally_net_init(&n->net, seed, w, f->buffers);
}

tally_status custom_plan_open(custom_plan *p, custom_net *n, tally_mode mode,
                              bool exact, custom_author *write, void *context)
{
    net_weights w = {0};

    p->graph = tally_graph_open(mode);
    if (!p->graph) return TALLY_FAIL(MEMORY, "no memory for a graph");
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

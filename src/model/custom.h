/* custom.h — a network whose losses the caller builds from graph nodes. */

#ifndef TALLY_MODEL_CUSTOM_H
#define TALLY_MODEL_CUSTOM_H

#include "model/loss_scaling.h"
#include "model/net.h"

/* It uses the layout, buffer layout and buffers of an objective f. */
typedef struct custom_net {
    tally_net net;
    tally_loss loss;
    tally_precision precision;
    net_scaling scaling;
    tally_loader loader;
    size_t batch; /* samples in a micro-batch */
    uint64_t seed;
} custom_net;

typedef struct custom_specs {
    const char *model, *loss, *precision;
} custom_specs;

/* The model has `outputs` values for each sample of s, whatever its labels are.
 * Allocates f->buffers; the caller may add tensors to f->layout.  Must be closed after
 * a failure, too.  Local. */
tally_status custom_net_open(custom_net *n, tally_objective *f, custom_specs specs,
                             const tally_source *s, size_t outputs, size_t batch);
void custom_net_close(custom_net *n);

/* The init of an objective.  Tensors that belong to no layer become 0. */
tally_status custom_net_init(custom_net *n, tally_objective *f, uint64_t seed,
                             tally_real *w);

/* Whether matrix multiplications have a lower precision than tally_real. */
bool custom_net_is_reduced(const custom_net *n);

/* Calls `gradient`, with loss scaling if the precision has it.  g must be proportional to
 * s.weight.  During the call, custom_net_loss_scale is the factor in that weight. */
tally_status custom_net_gradient(custom_net *n, net_gradient *gradient,
                                 tally_objective *f, const tally_real *w,
                                 tally_samples s, tally_real *g, tally_score *score);
double custom_net_loss_scale(const custom_net *n, const tally_objective *f);

typedef struct custom_plan {
    tally_graph *graph;
    tally_graph_plan *plan;
} custom_plan;

/* Adds the outputs of g, given the network's output z. */
typedef void custom_author(void *context, tally_graph *g, tally_node *z,
                           const net_weights *w);

/* exact: in full precision, and with derivatives beyond the first.  Local. */
tally_status custom_plan_open(custom_plan *p, custom_net *n, tally_mode mode,
                              bool exact, custom_author *write, void *context);
void custom_plan_close(custom_plan *p);

/* The inputs and outputs of a pass, by slot.  The loader supplies NET_SAMPLES. */
typedef struct custom_pass {
    const tally_real *input[TALLY_SLOTS_MOST];
    tally_real *output[TALLY_SLOTS_MOST];
    tally_score *score;
} custom_pass;

/* Outputs <- their sums over the samples of s; they are not written if s is empty.
 * Nothing is summed over ranks.  Local. */
tally_status custom_plan_run(custom_plan *p, custom_net *n, tally_objective *f,
                             tally_samples s, const custom_pass *pass);

#endif

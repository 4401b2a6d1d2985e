/* custom.h — a model whose losses somebody else writes, in nodes. */

#ifndef TALLY_MODEL_CUSTOM_H
#define TALLY_MODEL_CUSTOM_H

#include "model/loss_scaling.h"
#include "model/net.h"

/* The parts of an objective f: its layout, kept and buffers are those of f. */
typedef struct custom_net {
    tally_net net;
    tally_loss loss;
    tally_precision precision;
    net_scaling scaling;
    tally_loader loader;
    size_t batch; /* rows at a time */
    uint64_t seed;
} custom_net;

typedef struct custom_specs {
    const char *model, *loss, *precision;
} custom_specs;

/* The model ends in `outputs` values for each row of s, whatever its labels are.  More
 * tensors may be added to f->layout, and open takes memory for f->buffers.  What was opened
 * is closed also after a failure.  Local. */
tally_status custom_net_open(custom_net *n, tally_objective *f, custom_specs specs,
                             const tally_source *s, size_t outputs, size_t batch);
void custom_net_close(custom_net *n);

/* As the init of an objective: tensors that are no layer's become 0. */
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

/* Writes what is wanted of a net that ends in z, as outputs of g. */
typedef void custom_author(void *context, tally_graph *g, tally_node *z,
                           const net_weights *w);

/* exact: in full precision, and with derivatives beyond the first.  Local. */
tally_status custom_plan_open(custom_plan *p, custom_net *n, tally_mode mode,
                              bool exact, custom_author *write, void *context);
void custom_plan_close(custom_plan *p);

/* What a pass brings and takes, as the graph numbers them: input NET_SAMPLES is fetched. */
typedef struct custom_pass {
    const tally_real *input[TALLY_SLOTS_MOST];
    tally_real *output[TALLY_SLOTS_MOST];
    tally_score *score;
} custom_pass;

/* Outputs <- their sums over the rows of s; they are not written where s has none.  Nothing
 * is summed over ranks.  Local. */
tally_status custom_plan_run(custom_plan *p, custom_net *n, tally_objective *f,
                             tally_samples s, const custom_pass *pass);

#endif

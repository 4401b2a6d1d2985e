/* policy_network.h — a player's policy network: from observations to action
 * distributions. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_RL_POLICY_NETWORK_H
#define TALLY_TRAIN_RESEARCH_TASK_RL_POLICY_NETWORK_H

#include "tally/graph.h"

#include "model/net.h"
#include "train/research/task/rl/action.h"

enum { POLICY_ROWS = 1024 /* at a time */ };

typedef enum policy_pass {
    POLICY_VALUES,
    POLICY_JVP,
    POLICY_VJP,
    POLICY_PASSES
} policy_pass;

typedef struct policy_net {
    const policy_action *action;
    size_t sees, actions; /* actions: their number, or their dimension */
    size_t outputs;
    size_t first, tensors; /* of the layout: which are its own */
    const tally_layout *layout;
    tally_net mlp; /* without layers if the player has no observations */
    tally_layout no_buffers;
    tally_graph *graph[POLICY_PASSES];
    tally_graph_plan *plan[POLICY_PASSES];
    double flops; /* of the passes for which a simulated rank has not been charged */
} policy_net;

/* Adds the tensors of player `number`, from 1, to the layout, which is borrowed.  Local. */
tally_status policy_net_open(policy_net *n, const tally_environment *e, size_t number,
                             const tally_sizes *hidden, tally_layout *layout);
void policy_net_close(policy_net *n);

/* Draws the first weights into the flat vector w.  deviation: of numbers. */
tally_status policy_net_init(const policy_net *n, uint64_t seed, double deviation,
                             tally_real *w);

/* These functions take `rows` time steps, with J the Jacobian of z by w.  values: z <- the
 * outputs, rows × outputs, for the observations, rows × sees.  push: dz <- J v.  pull: g <- g +
 * J^T dz, in this network's tensors only. */
tally_status policy_net_values(policy_net *n, const tally_real *w,
                               const tally_real *observation, size_t rows,
                               tally_real *z);
tally_status policy_net_jvp(policy_net *n, const tally_real *w,
                            const tally_real *observation, size_t rows,
                            const tally_real *v, tally_real *dz);
tally_status policy_net_vjp(policy_net *n, const tally_real *w,
                            const tally_real *observation, size_t rows,
                            const tally_real *dz, tally_real *g);

#endif

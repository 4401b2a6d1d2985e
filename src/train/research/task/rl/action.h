/* action.h — action distributions, parameterized by the outputs of a policy network.
 *
 * z are the outputs for one time step; n is the number of discrete actions, or the
 * dimension of a continuous one. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_RL_ACTION_H
#define TALLY_TRAIN_RESEARCH_TASK_RL_ACTION_H

#include "tally/environment.h"

typedef struct policy_action {
    size_t (*outputs)(size_t n); /* values of z */
    void (*draw)(const tally_real *z, size_t n, tally_chance *chance, double *action);
    double (*log)(const tally_real *z, size_t n,
                  const double *action); /* its density */
    /* dz <- weight times the gradient of that by z */
    void (*score)(const tally_real *z, size_t n, const double *action, double weight,
                  tally_real *dz);
    /* that gradient times dz */
    double (*slope)(const tally_real *z, size_t n, const double *action,
                    const tally_real *dz);
    /* dz <- weight F dz, where F is the Fisher information of z: the Hessian of the
     * divergence below at equal arguments */
    void (*fisher)(const tally_real *z, size_t n, double weight, tally_real *dz);
    /* KL(at z || at `to`) */
    double (*divergence)(const tally_real *z, const tally_real *to, size_t n);
} policy_action;

extern const policy_action
    policy_discrete; /* one of n discrete actions: a softmax of z */
extern const policy_action
    policy_continuous; /* n normal deviates: means, log deviations */

#endif

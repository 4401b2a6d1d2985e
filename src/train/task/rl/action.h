/* action.h — how a player draws an action by what its net says, and what follows of that
 * for learning.
 *
 * z are the outputs of the net for one moment; n is how many words there are, or how many
 * numbers an action has. */

#ifndef TALLY_TRAIN_TASK_RL_ACTION_H
#define TALLY_TRAIN_TASK_RL_ACTION_H

#include "tally/environment.h"

typedef struct policy_action {
    size_t (*outputs)(size_t n); /* values of z */
    void (*draw)(const tally_real *z, size_t n, tally_chance *chance, double *action);
    double (*log)(const tally_real *z, size_t n,
                  const double *action); /* its density */
    /* dz <- weight times the slope of that by z */
    void (*score)(const tally_real *z, size_t n, const double *action, double weight,
                  tally_real *dz);
    /* that slope times dz */
    double (*slope)(const tally_real *z, size_t n, const double *action,
                    const tally_real *dz);
    /* dz <- weight F dz, F the Fisher information of z: the second slope of the
     * divergence below where both are equal */
    void (*fisher)(const tally_real *z, size_t n, double weight, tally_real *dz);
    /* KL(at z || at `to`) */
    double (*divergence)(const tally_real *z, const tally_real *to, size_t n);
} policy_action;

extern const policy_action policy_words; /* one of n words: a softmax of z */
extern const policy_action
    policy_numbers; /* n normal deviates: means, log deviations */

#endif

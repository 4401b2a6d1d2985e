/* gtrpo.c — trust regions under partial observability: the KL divergence of episodes.
 *
 *     KL = E over episodes of the sum over their moments h of KL(p(. | y_h) || q(. | y_h))
 *     A  = r_h + V(y_h+1, a_h, y_h) - V(y_h, a_h-1, y_h-1)
 *
 * Azizzadenesheli, Yue and Anandkumar, Policy Gradient in Partially Observable
 * Environments, 2018, arXiv:1810.07900.  An observation does not determine the state,
 * so the value function also reads the previous observation and action.  The steps are
 * those of trpo.c; V is the regression in advantage.c.  Departure: advantages span several
 * steps, by lambda. */

#include "train/research/task/rl/policy.h"

const policy_solver policy_gtrpo = {
    .name = "gtrpo", .step = policy_trpo_step, .is_natural = true, .recalls = true};

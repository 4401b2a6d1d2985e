/* byzantine.h — wraps a learner in an attack, for studies of robustness. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_BYZANTINE_H
#define TALLY_TRAIN_COMMON_LEARNER_BYZANTINE_H

#include "train/common/learner/learner.h"

/* From now on the attack changes or delays what l sends.  The attack is borrowed; NULL, or
 * one without ops, leaves l honest. */
void byzantine_wrap(tally_learner *l, tally_attack *attack);

/* l takes local steps whose gradients are never sent.  They stay honest, and their time
 * counts towards the delay of the next learner that sends under the same attack. */
void byzantine_defer(tally_learner *l);

/* Wraps the learner of the rounds in the attack that byzantine_defer has left to it. */
void byzantine_wrap_rounds(tally_learner *l, tally_attack *a);

/* These enclose a gradient.  A straggler is slower by a factor on its time. */
double byzantine_begin_gradient(const tally_learner *l);
void byzantine_end_gradient(tally_learner *l, double begin);

/* Attacks l->g, which is complete and clipped, and may point it elsewhere. */
tally_status byzantine_submit(tally_learner *l, const tally_step *t);

/* Whether that needs the optimizer's whole proposal in l->g. */
bool byzantine_needs_proposal(const tally_learner *l);

/* Applies l's attack to v in place, for a message that bypasses tally_learner_submit.  Collective. */
tally_status byzantine_falsify(tally_learner *l, uint64_t step, tally_real *v);

/* Whether an attack changes gradients or messages, instead of only delaying them.  a may be NULL. */
bool byzantine_alters(const tally_attack *a);

/* What to try after a divergence, with or without such an attack. */
const char *byzantine_divergence_advice(const tally_attack *a);

#endif

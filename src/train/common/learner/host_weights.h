/* host_weights.h — the processes of a host hold one copy of the weights, and each updates a part. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_HOST_WEIGHTS_H
#define TALLY_TRAIN_COMMON_LEARNER_HOST_WEIGHTS_H

#include "tally/exchange.h"
#include "tally/rule.h"

#include "train/common/learner/fused.h"

typedef struct host_weights host_weights;

/* Moves *w and the state that replicas of the elementwise `rule` have in common to shared memory.
 * They must be equal on all ranks of x.  *h is NULL if the rank is alone on its host, or shared
 * memory is too small; close it also after a failure.  Collective. */
tally_status host_weights_open(host_weights **h, const tally_exchange *x,
                               tally_rule *rule, tally_real **w);

/* Before the rule is closed; the pointers to what was moved become NULL.  h may be NULL. */
void host_weights_close(host_weights *h);

/* Updates this rank's part of s, as fused_apply does.  No rank may be reading the
 * weights.  Local. */
tally_status host_weights_apply(const host_weights *h, const scaled_update *u,
                                tally_span s);

/* Waits until all parts are updated.  Collective. */
tally_status host_weights_wait(const host_weights *h);

#endif

/* fused.h — runs other passes over the gradient together with the optimizer's. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_FUSED_H
#define TALLY_TRAIN_COMMON_LEARNER_FUSED_H

#include "tally/rule.h"

typedef tally_status fused_work(const void *context, tally_span block);

/* Calls `work` for blocks of s that fit into a core's cache, or for all of s if the optimizer
 * needs that.  With an elementwise optimizer the threads divide the blocks, and `work` must not
 * fail. */
tally_status fused_each_block(const tally_rule *r, tally_span s, fused_work *work,
                              const void *context);

/* The arguments of tally_rule_apply, for the gradient `factor` times `agreed`.  A factor other
 * than 1 requires values and an elementwise optimizer. */
typedef struct scaled_update {
    tally_rule *rule;
    const tally_step *t;
    tally_real *w;
    tally_view agreed;
    tally_real factor, *workspace;
} scaled_update;

/* Updates s, without writing the scaled gradient to memory. */
tally_status fused_apply(const scaled_update *u, tally_span s);

#endif

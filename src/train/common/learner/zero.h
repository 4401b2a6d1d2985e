/* zero.h — an optimizer whose state is sharded over the data-parallel ranks. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_ZERO_H
#define TALLY_TRAIN_COMMON_LEARNER_ZERO_H

#include "tally/rule.h"

#include "parallel/buckets/comm_timer.h"
#include "parallel/buckets/shard.h"

typedef struct learner_zero {
    tally_exchange *exchange; /* borrowed: a sharded exchange */
    tally_rule *rule;         /* borrowed: open on shard.layout */
    bucket_shard shard;
    tally_slot *slots; /* owned: those of the rule, as TALLY_SHARDED */
    comm_timer *timer; /* borrowed, set by the trainer; NULL: nothing is timed */
} learner_zero;

/* Opens and starts `rule` on this rank's shard.  w: all initial weights, which the rule may
 * change.  Close *z also after a failure, and after the rule.  Local. */
tally_status learner_zero_open(learner_zero **z, tally_exchange *x, tally_rule *rule,
                               const char *spec, tally_real *w);
void learner_zero_close(learner_zero *z); /* NULL is fine */

/* Updates this rank's slice of w in the buckets that make up s, by its slice of g, and
 * gathers the others.  Spans come last first; w is complete when the one that starts at 0
 * returns.  Collective. */
tally_status learner_zero_apply(learner_zero *z, const tally_step *t, tally_span s,
                                tally_real *w, tally_real *g);

#endif

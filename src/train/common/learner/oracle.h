/* oracle.h — answers an optimizer's queries beyond its gradient. */

#ifndef TALLY_TRAIN_COMMON_LEARNER_ORACLE_H
#define TALLY_TRAIN_COMMON_LEARNER_ORACLE_H

#include "tally/objective.h"
#include "tally/rule.h"

#include "base/allocation.h"
#include "train/common/learner/batch_statistics.h"
#include "train/common/learner/replication.h"

typedef struct learner_oracle {
    tally_objective *f; /* borrowed */
    tally_comm *comm;  /* borrowed: ranks that hold the same weights; NULL: none else */
    tally_samples s;   /* those of the step, borrowed */
    tally_score score; /* theirs, where the gradient was taken */
    learner_peers peers; /* for losses */
    tally_comm *clock;   /* a simulated rank is charged for each query; may be NULL */
    double gradient_seconds;
    tally_sharded sum;      /* of gradients and products, in rank order */
    tally_sum sum_by_hosts; /* replaces it if several hosts have several ranks */
    tally_arena memory;     /* owns the arrays below */
    tally_real *buffers;    /* f's, saved during a query; NULL before the first */
    struct work_distribution *work; /* owned; NULL before the first use */
    work_replication replication;
} learner_oracle;

/* Allocates and sends nothing before the first query.  Local. */
void learner_oracle_open(learner_oracle *o, tally_objective *f, tally_comm *comm);
void learner_oracle_close(learner_oracle *o);

/* A gradient of s is there; what it added to a score is `after` less `before`. */
void learner_oracle_record(learner_oracle *o, tally_samples s,
                           const tally_score *before, const tally_score *after);

/* The callbacks for an optimizer; o must not move. */
tally_oracle learner_oracle_for_rules(learner_oracle *o);

#endif

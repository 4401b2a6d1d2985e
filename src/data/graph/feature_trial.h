/* feature_trial.h — which features of the nodes help, by ridge regressions on some training nodes. */

#ifndef TALLY_DATA_GRAPH_FEATURE_TRIAL_H
#define TALLY_DATA_GRAPH_FEATURE_TRIAL_H

#include "data/graph/graph_parse.h"
#include "data/graph/propagate.h"

typedef struct tally_feature_choice {
    double own_by, neighbors_by; /* divisors of hop 0, and of the other hops */
    bool has_embedding;
    bool is_embedding_optional; /* the model must also predict without it */
} tally_feature_choice;

typedef struct tally_feature_trial {
    const tally_edges *graph;
    const tally_hops *hops;
    size_t training; /* its first rows */
    bool may_divide, may_embed;
} tally_feature_trial;

/* Changes *c, which starts with divisors of 1.  The result is the same on every machine.  Local. */
tally_status tally_feature_trial_run(const tally_feature_trial *t,
                                     tally_feature_choice *c);

#endif

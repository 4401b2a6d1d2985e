/* candidate.h — the options that --strategy auto or async chooses, in place of that strategy. */

#ifndef TALLY_PLAN_METHOD_CANDIDATE_H
#define TALLY_PLAN_METHOD_CANDIDATE_H

#include "plan/request/settings.h"

enum { CANDIDATE_ALL_SERVE = -1, CANDIDATE_FLAGS_MAX = 256 };

/* A field that is NULL or 0 is left to the request and the recipe. */
typedef struct plan_candidate {
    const char *strategy, *trainer, *consistency, *exchange, *mix;
    const char *compression, *density, *optimizer;
    uint64_t every, overlap; /* the local steps of `consistency`, or else of the mix */
    int servers;             /* or CANDIDATE_ALL_SERVE */
    uint64_t batch, accumulate, epochs, steps;
    bool balances;
} plan_candidate;

/* Adds its options to the settings. */
tally_status candidate_apply(const plan_candidate *c, settings *s);

/* Writes them as flags, for the user. */
void candidate_print(const plan_candidate *c, char flags[CANDIDATE_FLAGS_MAX]);

bool candidate_has_only_strategy(const plan_candidate *c);

#endif

/* choice.h — what --strategy auto has chosen, as a run keeps it. */

#ifndef TALLY_PLAN_COST_CHOICE_H
#define TALLY_PLAN_COST_CHOICE_H

#include "plan/method/candidate.h"

#include <jansson.h>

enum { AUTO_FLAGS_MAX = CANDIDATE_FLAGS_MAX, AUTO_REASON_MAX = 512 };

/* Zeroed in a run without that strategy. */
typedef struct auto_choice {
    plan_candidate
        options; /* zeroed in a resumed run, which has them among its stored ones */
    char flags[AUTO_FLAGS_MAX]; /* the same in print; empty if nothing was chosen */
    bool is_async, sets_batch;
    char reason[AUTO_REASON_MAX];
    double seconds;   /* that measuring took; 0: nothing was measured */
    int ranks, hosts; /* that train; 0: all */
    int idle_ranks;
    bool keeps_fastest; /* the idle hosts are the slowest, instead of the last */
    double expected_seconds, one_host_seconds; /* of the run; 0: not predicted */
    double
        gain_of_one_rank; /* per host, if that is worth suggesting; it is not stored */
} auto_choice;

void auto_choice_set(auto_choice *choice, plan_candidate options, bool is_async);

/* An object of these fields, or null if nothing was chosen; owned by the caller. */
json_t *auto_choice_json(const auto_choice *choice);

/* Reads that object; anything else zeroes the choice. */
void auto_choice_read(auto_choice *choice, const json_t *json);

#endif

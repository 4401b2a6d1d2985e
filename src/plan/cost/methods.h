/* methods.h — the methods that --strategy auto chooses from, and the steps that they lose. */

#ifndef TALLY_PLAN_COST_METHODS_H
#define TALLY_PLAN_COST_METHODS_H

#include "plan/method/candidate.h"

typedef struct auto_method {
    const char *name;
    plan_candidate options;
    double extra_steps; /* to a given loss, as a share of the planned ones */
    double steps_per_doubling, rounds_lost; /* what longer rounds add to the steps */
    bool is_local;                          /* it takes rounds of local steps */
    bool sends_signs;
    bool is_coarse;      /* its messages have about a bit per weight */
    bool suits_one_host; /* it saves more than bytes */
    bool sends_rows;     /* of the table of a model for sparse input */
} auto_method;

enum {
    AUTO_EXACT = 0,
    AUTO_ROW_SERVER = 14,
    AUTO_FIXED_SERVER = AUTO_ROW_SERVER + 2, /* needs no derived recipe */
    AUTO_SERVER, /* this and the later ones are those of --strategy async */
    AUTO_METHODS = AUTO_SERVER + 6,
    AUTO_MAX_LOCAL_STEPS = 512
};

extern const auto_method auto_methods[AUTO_METHODS];

static inline bool auto_has_servers(size_t method)
{
    return method >= AUTO_FIXED_SERVER;
}

typedef struct auto_rounds {
    uint64_t every, overlap; /* 0 without local steps */
} auto_rounds;

/* The factor on the planned steps with which a method keeps the quality. */
double auto_step_factor(const auto_method *m, int replicas, auto_rounds rounds,
                        double steps);

#endif

/* prediction.h — the methods that --strategy auto chooses from, and their time to a given loss.
 *
 * Everything here is a function of its arguments, so ranks with the same measurements make the
 * same choice. */

#ifndef TALLY_RUN_AUTO_PREDICTION_H
#define TALLY_RUN_AUTO_PREDICTION_H

#include "run/auto/choice.h"
#include "run/auto/speeds.h"
#include "train/cost.h"

typedef struct auto_method {
    const char *name, *flags;
    bool local;   /* it takes rounds of local steps */
    double steps; /* to a given loss, relative to all-reduce */
    double steps_per_doubling, rounds_lost; /* what longer rounds add to the steps */
} auto_method;

enum { AUTO_EXACT = 0, AUTO_SERVER = 7, AUTO_METHODS = 8, AUTO_MAX_LOCAL_STEPS = 512 };

extern const auto_method auto_methods[AUTO_METHODS];

/* Of one method in one run. */
typedef struct auto_terms {
    bool usable;
    double work; /* seconds that an exchange computes on one rank alone */
} auto_terms;

typedef struct auto_conditions {
    cost_job job; /* without options and work, which are a method's */
    uint64_t steps;
    auto_speeds speeds;
    const tally_config *options[AUTO_METHODS]; /* of the usable methods; borrowed */
    auto_terms terms[AUTO_METHODS];
} auto_conditions;

typedef struct auto_plan {
    size_t method;
    uint64_t every, overlap; /* with local steps */
    double step_seconds;
    double steps;  /* relative to all-reduce */
    bool balances; /* --balance is added */
} auto_plan;

/* One method at its best settings; step_seconds is infinite if it has none. */
auto_plan auto_predict(const auto_conditions *c, size_t method);

/* The usable method with the least step_seconds x steps, or all-reduce if that is close.  It
 * depends on timings only if that is clearly faster. */
auto_plan auto_best_plan(const auto_conditions *c);

/* Sets the flags and the reason of a choice that has its seconds. */
void auto_explain(const auto_conditions *c, const auto_plan *plan, auto_choice *choice);

#endif

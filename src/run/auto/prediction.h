/* prediction.h — the methods that --strategy auto chooses from, and their time to a given loss.
 *
 * Everything here is a function of its arguments, so ranks with the same measurements make the
 * same choice. */

#ifndef TALLY_RUN_AUTO_PREDICTION_H
#define TALLY_RUN_AUTO_PREDICTION_H

#include "comm/network.h"
#include "run/auto/choice.h"

typedef enum auto_pattern {
    AUTO_ALL_REDUCE,
    AUTO_VOTE,
    AUTO_LOW_RANK, /* two all-reduces of factors, after the backward pass */
    AUTO_SHARDED,  /* compressed to the owners of the shards, and compressed back */
    AUTO_GATHER    /* compressed to all, or to the owners if that sends less */
} auto_pattern;

typedef struct auto_method {
    const char *name, *flags;
    auto_pattern pattern;
    bool local;   /* it takes --mix.every and --mix.overlap */
    double steps; /* to a given loss, relative to all-reduce */
    double steps_per_doubling, rounds_lost; /* what longer rounds add to the steps */
} auto_method;

enum { AUTO_EXACT = 0, AUTO_METHODS = 7 };

extern const auto_method auto_methods[AUTO_METHODS];

/* Of one method in one run. */
typedef struct auto_terms {
    bool usable;
    double work;  /* seconds that an exchange computes on one rank alone */
    double bytes; /* of the compressed vector */
} auto_terms;

typedef struct auto_conditions {
    tally_network network; /* of the replicas */
    double compute;        /* seconds of a step without an exchange */
    double backward;       /* of which a gradient bucket can be sent */
    double pass;           /* seconds to read and write a vector of all weights */
    uint64_t steps;
    size_t weights, buckets;
    size_t factors[2]; /* values in the all-reduces of AUTO_LOW_RANK */
    auto_terms terms[AUTO_METHODS];
} auto_conditions;

typedef struct auto_plan {
    size_t method;
    uint64_t every, overlap; /* with local steps */
    double step_seconds;
    double steps; /* relative to all-reduce */
} auto_plan;

/* One method at its best settings; step_seconds is infinite if it has none. */
auto_plan auto_predict(const auto_conditions *c, size_t method);

/* The usable method with the least step_seconds x steps, or all-reduce if that is close. */
auto_plan auto_best_plan(const auto_conditions *c);

/* Sets the flags and the reason of a choice that has its seconds. */
void auto_explain(const auto_conditions *c, const auto_plan *plan, auto_choice *choice);

#endif

/* conditions.h — all that --strategy auto knows about a job, on hosts that need not exist.  Local. */

#ifndef TALLY_PLAN_COST_CONDITIONS_H
#define TALLY_PLAN_COST_CONDITIONS_H

#include "plan/cost/choice.h"
#include "plan/cost/methods.h"
#include "plan/cost/rates.h"
#include "plan/cost/workload.h"
#include "plan/facts.h"

/* The measured times, in seconds on one rank.  It has no pointers, so ranks can gather it. */
typedef struct auto_timings {
    workload load;
    double flop;               /* of a matrix product */
    double pass;               /* over all weights */
    double update;             /* of the optimizer, on all weights */
    double work[AUTO_METHODS]; /* of encoding and decoding; infinite: it is ruled out */
    double serve[AUTO_METHODS]; /* the same on a parameter server, for each push */
    cost_gpu gpu;
} auto_timings;

/* What a program measures itself; see tally_dist_optimizer_costs.  Zero: nothing. */
typedef struct program_costs {
    double (*timer)(void *context, const char *flags);
    void *context;
    cost_gpu gpu;
} program_costs;

/* All pointers are borrowed. */
typedef struct auto_conditions {
    const settings *request;
    const plan_facts *facts; /* NULL for a program, which gives its steps */
    double steps;
    cost_job job;           /* only the network of all replicas, and the statistics */
    const tally_comm *comm; /* with its topology; NULL: all hosts have as many ranks */
    size_t base; /* the method of the request as it is: all-reduce, or the server */
    bool may_drop_hosts;
    bool is_fine_tuning, has_own_shards;
    bool may_dedicate, may_colocate; /* servers on their own ranks, or on all */
    rank_rates rates;                /* from which the timings follow */
    program_costs program;           /* of this rank */
    auto_timings timings;            /* of the slowest rank */
    const double *times; /* of each rank of comm, relative to that; NULL: equal */
    auto_speeds speeds;
    double step_samples;   /* of each of the given steps, on any workers; or 0 */
    double samples;        /* on which one rank would train; 0: not known */
    double max_batch;      /* the largest global one of equal quality; 0: it is fixed */
    double critical_batch; /* the largest for a server, whose gradients are stale */
    double too_large[AUTO_METHODS]; /* a batch size that exceeds the memory, or 0 */
    double max_clients;             /* of a server, if the memory limits them; else 0 */
    int part, parts; /* ranks may divide the methods among them; 0: they do not */
} auto_conditions;

static inline bool auto_is_own_method(const auto_conditions *c, size_t method)
{
    return !c->parts || (int)method % c->parts == c->part;
}

/* Whether fewer ranks can train on the same samples with these options. */
bool auto_suits_fewer_hosts(const settings *request);

/* Whether no option ties samples or roles to the numbers of the ranks. */
bool auto_suits_any_ranks(const settings *request);

/* Whether a result may depend on the order in which ranks finish, as with --balance or a server. */
bool auto_may_follow_timings(const auto_conditions *c);

/* Whether the user has given the steps or the epochs. */
bool auto_has_fixed_length(const auto_conditions *c);

/* If all replicas share a host, each of them stands for one. */
int auto_count_hosts(const auto_conditions *c);
const char *auto_host_word(int nodes);

/* The network of the job's first hosts. */
tally_network auto_network_on(const auto_conditions *c, int hosts);

/* The options that select a method for the request. */
plan_candidate auto_candidate(const auto_conditions *c, size_t method);

/* The same with rounds of a typical length, with which the recipe keeps the density of the messages. */
plan_candidate auto_typical_candidate(const auto_conditions *c, size_t method);

/* plan_compute on those hosts. */
tally_status auto_options_on(const auto_conditions *c, int hosts,
                             const plan_candidate *candidate, settings *plan);

/* Sets the timings of a method with these options, as on a rank of `clock`. */
typedef tally_status auto_timer(auto_conditions *c, const tally_config *o,
                                size_t method, const tally_comm *clock);

/* Completes conditions that have their load: finds the batch sizes and methods that suit the request,
 * and has those timed.  Without a clock they take no time. */
tally_status auto_assess_methods(auto_conditions *c, auto_timer *timer,
                                 const tally_comm *clock);

#endif

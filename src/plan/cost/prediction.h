/* prediction.h — the time of a whole run with one method, batch size and number of hosts.
 *
 * Everything here is a function of its arguments, so ranks with the same measurements make the
 * same choice. */

#ifndef TALLY_PLAN_COST_PREDICTION_H
#define TALLY_PLAN_COST_PREDICTION_H

#include "plan/cost/conditions.h"

typedef struct auto_plan {
    size_t method;
    int hosts;
    uint64_t batch, accumulate; /* as flags; 0: none is added */
    int servers; /* as a flag; 0: none is added; CANDIDATE_ALL_SERVE: every rank */
    auto_rounds rounds;
    bool balances;        /* --balance is added */
    bool has_epoch_limit; /* see plan_mode */
    /* What auto_predict finds: */
    int workers;
    double clients; /* workers for each server, which keeps copies for them; or 0 */
    double micro_batch, global_batch;
    double step_factor;  /* on the planned steps, to keep the quality */
    bool extends;        /* the run takes those steps */
    double steps;        /* that it takes */
    uint64_t epochs;     /* as a flag, which extends the run of a server */
    double step_seconds; /* of which it computes: */
    double compute;
    double seconds; /* of training and evaluation */
    double cost; /* the same with all steps that the quality needs; may be infinite */
} auto_plan;

/* train_cost, with the buckets and the batch normalization that a new run with these options would
 * have on that network. */
tally_status plan_step_cost(cost_job job, step_cost *cost);

/* The job of a method with these options on that network, without its computation. */
cost_job auto_cost_job(const auto_conditions *c, const tally_config *o, size_t method,
                       tally_network network);

/* Completes a plan.  o: its options, with its rounds. */
void auto_predict(const auto_conditions *c, const tally_config *o, auto_plan *plan);

/* The time of its computation, relative to that on the slowest rank of the job. */
double auto_relative_time(const auto_conditions *c, const auto_plan *plan);

/* The seconds that Muon adds to a step, local or synchronous, if a FLOP takes `flop` seconds. */
double auto_orthogonalization_seconds(const workload *w, double flop,
                                      const cost_job *job, bool is_local);

/* The steps of a run with these options. */
double auto_count_steps(const auto_conditions *c, const tally_config *o, int replicas);

/* Whether a choice may add --steps or --epochs to this plan. */
bool auto_may_extend(const auto_conditions *c, const auto_plan *plan);

/* The time of the evaluations in so many epochs, and the end of the run. */
double auto_evaluation_seconds(const workload *w, const tally_network *net,
                               double epochs);

#endif

/* cost.h — time and bytes of a training step, on a network that need not exist.
 *
 * A trainer asks its mix, a mix the exchange (parallel/exchange/cost.h), and an exchange its
 * collectives (comm/collective/cost.h).  Costs are means over whole rounds of a long run, without
 * evaluation and checkpoints.  All functions are local, and depend only on their arguments. */

#ifndef TALLY_TRAIN_COMMON_COST_H
#define TALLY_TRAIN_COMMON_COST_H

#include "tally/run.h"

#include "base/family.h"
#include "parallel/exchange/cost.h"
#include "train/common/table_cost.h"

/* What communication depends on in a model.  It has no pointers, so ranks can gather it. */
typedef struct cost_sizes {
    size_t weights, buffers;
    size_t factors[2]; /* values in the two all-reduces of PowerSGD */
    size_t norm_layers,
        norm_channels; /* of all batch normalization that may be synchronized */
    cost_table table;
} cost_sizes;

cost_sizes cost_sizes_of(const tally_objective *f, size_t powersgd_rank);

/* Seconds for all weights, if they are on a GPU; otherwise zero. */
typedef struct cost_gpu {
    double pass, update; /* as in cost_job, but in the GPU's memory */
    double copy;         /* to the host, or from it */
} cost_gpu;

typedef struct cost_job {
    const tally_config *options;
    tally_network network; /* of the replicas */
    cost_sizes sizes;
    /* Seconds on one rank.  All but the first are 0 where only gradients and links count. */
    double compute; /* of a step */
    double work;    /* of an exchange: encoding and decoding */
    double pass;    /* to read and write all weights */
    /* serve: the time of a parameter server for decoding a whole push and encoding its reply. */
    double serve;
    double update; /* of the optimizer, which is part of `compute`; 0: not known */
    bool
        is_modeled; /* `compute` follows from plan/cost/rates.h too, as in a simulation */
    cost_gpu gpu;   /* `work`, `pass` and `update` remain those of the host, unless: */
    bool
        is_timed_by_program; /* `work` is a whole exchange or round on the weights' device */
    /* Only for the trainer server: rank 0's speed over the mean speed; 0: the speeds are equal. */
    double first_rank_speed;
    /* Only for the trainers admm and layerwise. */
    tally_objective *net;
    size_t samples;
    double flops;     /* per second */
    tally_span steps; /* over which a growing network's cost is the mean; empty: all */
    /* Set by run_describe_statistics and plan_step_cost. */
    size_t buckets;
    bool shares_statistics;
    bool sends_rows; /* of the table; the buckets then hold the other tensors */
} cost_job;

static inline bool cost_has_gpu(const cost_job *job)
{
    return job->gpu.copy > 0;
}

typedef struct step_cost {
    double compute, work; /* seconds */
    /* The seconds that a rank waits, and the bytes that it sends, by purpose. */
    tally_transfer exchange, statistics, control;
    double hidden; /* seconds of the exchange that the backward pass can overlap */
    double first_compute; /* of rank 0, under admm and layerwise */
    double mean_compute;  /* over the ranks, under admm */
    double service;       /* of a parameter server for a push, without TCP */
    int workers;          /* batches of a step; 0: it takes all samples */
} step_cost;

tally_transfer step_cost_communication(const step_cost *cost);

/* The time of the whole step, with overlap. */
double step_cost_seconds(const step_cost *cost);

/* Returns TALLY_UNSUPPORTED if the trainer has no cost model or cannot train this model, and
 * TALLY_OPTION if the options do not suit the ranks. */
tally_status train_cost(const cost_job *job, step_cost *cost);

/* ---- for trainers and mixes ---- */

/* Each defines one beside its code.  `chosen` are its options.  *cost has the job's compute
 * time, and all ranks as workers. */
typedef tally_status cost_function(const void *chosen, const cost_job *job,
                                   step_cost *cost);

cost_function lockstep_cost, server_cost, row_server_cost, hogwild_cost, admm_cost,
    layerwise_cost;

#define MIX(name) cost_function mix_cost_##name;
#include "train/other/local/list.def"
#undef MIX

/* The public tables have no field for a cost, so each family looks it up; NULL: there is none. */
typedef cost_function *cost_lookup(const tally_about *member);
tally_status cost_of_member(cost_lookup *function_of, const tally_family *family,
                            const char *spec, const cost_job *job, step_cost *cost);

/* Calls the function of the job's mix. */
tally_status cost_of_mix(const cost_job *job, step_cost *cost);

/* The job's exchange on one of `parts` equal parts of the weights. */
tally_status cost_of_exchange(const cost_job *job, size_t parts, exchange_cost *cost);

/* coding_cost.c: the seconds that a rank computes for the exchange of all weights, and for the passes over
 * them that a round adds. */
double cost_of_coding(const cost_job *job, const exchange_cost *all, int round_passes);

/* coding_cost.c: those of a server's worker for a push and its reply, of so many bytes in all. */
double cost_of_push_coding(const cost_job *job, double bytes);

/* The part of job->compute that is not the update. */
double cost_gradient_seconds(const cost_job *job);

/* Whether TCP takes the time of the job's processors; and the seconds in which a rank sends and
 * receives so many messages, or a transfer's bytes. */
bool cost_uses_tcp(const cost_job *job);
double cost_message_seconds(const cost_job *job, double messages);
double cost_tcp_seconds(const cost_job *job, tally_transfer transfer);

/* The seconds of a transfer that no computation can overlap: TCP, and the copies within a node.
 * A GPU computes meanwhile. */
double cost_host_seconds(const cost_job *job, tally_transfer transfer);

/* The rows of the table that so many ranks touch in a step, and the seconds to copy rows. */
double cost_of_touched_rows(const cost_job *job, int ranks);
double cost_of_row_copies(const cost_job *job, double rows);
double cost_of_row_compression(const cost_job *job, double values);

/* An all-reduce of a vector as long as the weights. */
tally_transfer cost_of_vector_sum(const cost_job *job);

/* loop/agreement.c: the reports of a step, beside a transfer that is waited for so long. */
tally_transfer step_agreement_cost(const tally_network *net, double waiting);

/* learner/batch_statistics.c: synchronized batch normalization in a step. */
tally_transfer batch_statistics_cost(const cost_job *job);

/* server/cost.c: the ranks that compute gradients; 0 if the options have no such cost model. */
int server_count_workers(const void *chosen, const char *consistency, int ranks);

/* server/cost.c: the CPU seconds in which a worker and a server code a push and its reply. */
tally_status server_time_push(const char *codec, size_t values, double *worker,
                              double *server);

/* synchronous/cost.c */
tally_status synchronous_cost(const cost_job *job, step_cost *cost);

/* local/rounds.c: local steps whose updates go through the exchange. */
typedef struct round_schedule {
    double steps;           /* of a round */
    size_t fragments;       /* that are sent in turn */
    double overlap;         /* steps that are computed while one is sent */
    double agreement_steps; /* between two agreements */
    double vector_sums;     /* all-reduces of other state in a round */
} round_schedule;

tally_status mix_rounds_cost(const cost_job *job, round_schedule schedule,
                             step_cost *cost);

#endif

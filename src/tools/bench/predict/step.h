/* step.h — a step of every exchange, on ranks that are not there. */

#ifndef TALLY_CLI_BENCH_STEP_H
#define TALLY_CLI_BENCH_STEP_H

#include "comm/transport/sim/sim.h"
#include "plan/cost/choice.h"
#include "plan/facts.h"
#include "run/auto/workload.h"
#include "tools/bench/bench.h"
#include "tools/bench/predict/methods.h"
#include "tools/bench/strategies/table.h"

/* So many ranks on each node, and what a message costs between them. */
typedef struct bench_cluster {
    int node;         /* 0: all on one */
    const sim *given; /* borrowed; NULL: the links are measured */
    tally_network measured;
    double headers;   /* of --link: the share that packet headers add to its bytes */
    const char *name; /* of --link, if there are several; else NULL */
} bench_cluster;

/* What a rank computes with: operations a second of large products, bytes a second from
 * memory. */
typedef rank_rates bench_core;

/* What a step on one rank asks of its core: operations, and bytes moved for each sample
 * and for the weights, however few samples there are.  All 0: nobody knows. */
typedef struct bench_load {
    double flops, sample_bytes, weight_bytes;
} bench_load;

/* What is to be trained. */
typedef struct bench_plan {
    bench_methods methods;
    cost_job job;          /* what depends on neither the method nor the ranks */
    double batch, compute; /* samples of a step on one rank, its seconds on `core` */
    workload work; /* as measured; `compute` is for the slowest rank, and for `core` */
    double orthogonalization; /* the time that Muon adds to `work`, as a share of it */
    bench_load load;
    bench_core core;
    const plan_facts *facts; /* of `run`; NULL: every row has `batch` */
    bool is_compute_given;   /* for `batch`, which all rows then have */
    bool assumes_rates;      /* nothing is timed; all times follow from `core` */
    size_t threads;          /* of a rank */
    const strategies_job *strategies; /* whose rows these include; may be NULL */
    bool is_estimated;                /* the model is too large to build */
    bool strong;                      /* the ranks share one batch; else each has one */
    tally_run run;                    /* that was measured; it owns job.net */
    tally_comm *alone;                /* of that run; owned */
    const tally_comm *clock;          /* the same; NULL: only gradients take time */
    struct auto_timings *first_timings; /* of a search, for later ones; may be NULL */
} bench_plan;

/* Seconds of a step by one exchange; samples a second, of all ranks. */
typedef struct bench_step {
    const char *name;
    double work, step, samples;
    double compute; /* as a mean over the workers */
    int workers;    /* the ranks that compute */
    int stages;     /* as from strategies_count_stages */
    double batch;   /* samples of a worker */
    double
        epochs; /* that tally train derives; 0: the steps are given, or there is no plan */
    step_cost cost;
    auto_choice choice; /* of the strategy's search */
    bool is_given, has_local_steps, is_lockstep;
} bench_step;

tally_network bench_network_of(const bench_cluster *c, int ranks);

static inline rank_rates bench_assumed_rates(const bench_plan *p)
{
    return p->assumes_rates ? p->core : (rank_rates){0};
}

/* The seconds for which the busiest of so many ranks computes in a step. */
double bench_compute_seconds(const bench_plan *p, int ranks);

/* The FLOP/s of ADMM, whose step is no gradient. */
double bench_flops(const bench_plan *p);

/* Seconds that a core would need for so much of a batch by its rates alone. */
double bench_load_seconds(const bench_load *l, const bench_core *core, double share);

/* A given compute time is that of the batch which tally train derives on so many ranks. */
tally_status bench_plan_fix_batch(bench_plan *p, const bench_cluster *c, int ranks);

/* The plan with the data set that --parameters stands for.  The result borrows *facts. */
bench_plan bench_with_samples(bench_plan p, const settings *request, int ranks,
                              plan_facts *facts);

/* A step of a strategy of p->strategies.  *planned <- the options of its run, which the caller closes,
 * after a failure too. */
tally_status bench_step_of_strategy(const bench_plan *p, const bench_cluster *c,
                                    int ranks, const char *name, settings *planned,
                                    bench_step *s);

/* The row borrows from s, and has neither options nor layers. */
strategies_row bench_row_of(const bench_step *s, const bench_cluster *c, int ranks);

/* All methods that suit so many ranks, fastest first, but full-batch trainers last: how many. */
int bench_steps(const bench_plan *p, const bench_cluster *c, int ranks,
                bench_step steps[BENCH_METHODS_MAX]);

/* A step of all-reduce on so many ranks; its samples are NAN if it has no prediction. */
bench_step bench_plain_step(const bench_plan *p, const bench_cluster *c, int ranks);

#define BENCH_NCCL "nccl"

/* A step of PyTorch's DDP with NCCL's ring all-reduce. */
tally_status bench_step_of_nccl(const bench_plan *p, const bench_cluster *c, int ranks,
                                bench_step *s);

/* Returns TALLY_OPTION if the given method is not among them. */
tally_status bench_steps_check(const bench_plan *p, const bench_cluster *c, int ranks);

#endif

/* sync.h — the state of a program that owns its loop: see tally/sync.h. */

#ifndef TALLY_API_SYNC_H
#define TALLY_API_SYNC_H

#include "tally/run.h"
#include "tally/sync.h"

#include "api/sync_passes.h"
#include "parallel/buckets/gradient_sync.h"
#include "run/health/stall.h"

/* A gradient in the program's memory, and the arrays of all: see tally_sync_summarize. */
typedef struct sync_input {
    tally_real *values;
    const tally_real *earlier;
    double weight;
} sync_input;

typedef struct sync_inputs {
    tally_real *const *values;
    const tally_real *const *earlier;
    const double *weights;
} sync_inputs;

struct tally_sync {
    /* What the program sets before open. */
    tally_run settings;        /* collects options by tally_run_set; never opened */
    tally_objective objective; /* empty: says that the program has the gradient */
    tally_layout layout;
    tally_observer observer;

    /* Set by open; owned unless noted. */
    bool opened, watched, is_exact, returns_signs;
    bool has_agreed;             /* on the step and the method of restored states */
    const tally_config *options; /* borrowed from the settings */
    tally_comm *given;           /* borrowed */
    tally_comm *split;           /* of a comm that has a watchdog already; else NULL */
    tally_comm *comm;            /* one of these two */
    tally_span *buckets;
    size_t bucket_count;
    tally_exchange exchange;
    gradient_sync gradient; /* its buffer also receives the result */
    tally_state passes;
    stall_monitor stall;
    struct tally_folder *folder;
    struct tally_metrics *metrics;
    struct tally_timeline *timeline;

    /* The current step. */
    tally_status failure; /* of a step, whose messages may still be pending */
    bool in_step;
    bool *ready;        /* of each tensor */
    size_t first_ready; /* tensors [first_ready, count) are all ready */
    double began, last_ended;
    sync_inputs inputs;
    double *summary; /* of this rank */

    uint64_t step;  /* finished steps, with those before a restored state */
    uint64_t taken; /* finished steps of this process */
    tally_spent spent;
    tally_traffic earlier; /* of other jobs on the same comm */
};

/* Gives a run with its own objective the plan for these ranks (NULL: one) and tensors.  Local. */
tally_status program_plan(tally_run *run, const tally_comm *comm,
                          const tally_layout *layout);

/* Returns `status` if that trainer, which may be NULL, is ADMM.  The message recommends `strategies`. */
tally_status sync_refuse_admm(const char *trainer, tally_status status,
                              const char *strategies);

/* Returns the status of a part of a step.  After a failure only close is left. */
tally_status sync_guard(tally_sync *s, tally_status status);

/* Precedes the first collective of a step.  Collective. */
tally_status sync_prepare_step(tally_sync *s);

/* tally_sync_ready without its checks, and without a poll. */
tally_status sync_mark_ready(tally_sync *s, size_t i);

/* tally_sync_reduce without error feedback. */
tally_status sync_reduce_in_place(tally_sync *s, double rate,
                                  tally_real *const *tensors, const double *weights);

/* Records the time since `begin` as that of the exchange. */
void sync_count_exchange(tally_sync *s, double begin);

/* Records a step whose last wait for the other ranks began at time `begin`. */
tally_status sync_end_step(tally_sync *s, double begin);

#endif

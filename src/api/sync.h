/* sync.h — the state of a program that owns its loop: see tally/sync.h. */

#ifndef TALLY_API_SYNC_H
#define TALLY_API_SYNC_H

#include "tally/run.h"
#include "tally/sync.h"

#include "api/sync_passes.h"
#include "base/allocation.h"
#include "kernels/device/sums.h"
#include "parallel/buckets/zero_mask.h"
#include "parallel/device/device_exchange.h"
#include "run/health/stall.h"

/* A gradient in the program's memory: see tally_sync_summarize. */
typedef struct sync_input {
    void *values;
    const void *earlier;
    double weight;
    device_type type;
} sync_input;

/* Arrays with an entry for each tensor, which a call may use as it likes. */
typedef struct sync_workspace {
    size_t *indices, *places; /* places[indices[k]] is k */
    device_tensor *tensors;
    double *sums;
    tally_span *spans;
} sync_workspace;

struct tally_sync {
    /* What the program sets before open. */
    tally_run settings;        /* collects options by tally_run_set; never opened */
    tally_objective objective; /* empty: says that the program has the gradient */
    tally_layout layout;
    tally_observer observer;
    device_allocator allocator;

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
    gradient_sync
        gradient; /* its buffer, once a step needs one, also receives the result */
    tally_state passes;
    zero_mask zeros;
    stall_monitor stall;
    struct tally_folder *folder;
    struct tally_metrics *metrics;
    struct tally_timeline *timeline;
    tally_arena arena; /* holds the arrays that have an entry for each tensor */
    device_type *types;
    sync_workspace work;

    /* Where the tensors are: see sync_memory.c. */
    device *device; /* the host, or the accelerator */
    device *accelerator;
    int gpu;      /* its number; -1: it was given, and takes all calls for a GPU */
    void *stream; /* of the latest call */
    device_sums sums;
    device_exchange on_device; /* opened by the first step that needs it */

    /* The current step. */
    tally_status failure;       /* of a step, whose messages may still be pending */
    bool in_step, is_on_device; /* the latter: not by tally_sync_begin */
    bool *ready;                /* of each tensor */
    size_t first_ready;         /* tensors [first_ready, count) are all ready */
    double began, last_ended;
    sync_input *inputs;
    bool is_summarized; /* all inputs are set */
    double *summary;    /* of this rank */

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

/* Opens the exchange that the options describe, in place of an earlier one. */
tally_status sync_open_exchange(tally_sync *s);

/* Precedes the first collective of a step.  Collective. */
tally_status sync_prepare_step(tally_sync *s);

/* Opens s->on_device, unless it is open. */
tally_status sync_open_on_device(tally_sync *s);

/* tally_sync_begin for the program's own tensors. */
tally_status sync_begin_on_device(tally_sync *s, double rate);

/* Updates s->ready and s->first_ready. */
void sync_mark_ready(tally_sync *s, size_t i);

/* ---- sync_memory.c ---- */

/* Makes s take the calls for a GPU to that device, which it then owns.  Before the first of them. */
tally_status sync_use_accelerator(tally_sync *s, device *d);

/* ---- sync_gradients.c: the calls of tally/sync.h, on s->inputs ---- */

/* Of the first `count` of s->work.indices, which are not ready. */
tally_status sync_send(tally_sync *s, double rate, size_t count);
tally_status sync_summarize(tally_sync *s, double *summary);
tally_status sync_complete(tally_sync *s, double rate, const double *summary,
                           tally_sync_result kind, double scale);
tally_status sync_reduce(tally_sync *s, double rate);
tally_status sync_find_table(tally_sync *s, size_t i, int *verdict);

/* Input i for a kernel. */
static inline device_tensor sync_tensor(const tally_sync *s, size_t i, double factor)
{
    const sync_input in = s->inputs[i];

    return (device_tensor){s->layout.tensors[i].span, in.values, in.earlier,
                           (tally_real)factor, in.type};
}

/* ---- sync_reduce.c ---- */

/* Whether s->inputs are vectors of tally_real in host memory, for an exchange without kernels. */
bool sync_can_reduce_in_place(const tally_sync *s);

/* Their whole step, without error feedback. */
tally_status sync_reduce_in_place(tally_sync *s, double rate);

/* ---- records ---- */

/* Records the time since `begin` as that of the exchange. */
void sync_count_exchange(tally_sync *s, double begin);

/* Records a step whose last wait for the other ranks began at time `begin`. */
tally_status sync_end_step(tally_sync *s, double begin);

#endif

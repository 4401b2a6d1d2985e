/* worker.h — a rank of trainer hogwild, and the memory that all ranks share. */

#ifndef TALLY_TRAIN_HOGWILD_WORKER_H
#define TALLY_TRAIN_HOGWILD_WORKER_H

#include "base/allocation.h"
#include "train/common/learner/learner.h"
#include "train/common/step_reporter.h"

/* Non-finite gradients in a row, per rank, by which a run has diverged; and at its end. */
enum { MAX_REJECTED = 8, MAX_REJECTED_AT_END = 2 };

/* At the start of the window; then the sums of each rank, the weights, the buffers. */
typedef struct state {
    alignas(64) _Atomic uint64_t next;              /* ticket */
    alignas(64) _Atomic uint64_t done;              /* tickets, in no order */
    alignas(64) _Atomic uint64_t rejected_in_a_row; /* non-finite gradients */
    alignas(64) _Atomic uint64_t refused;           /* since the start or resume */
    alignas(64) _Atomic bool stop;
    _Atomic bool has_diverged; /* set together with stop */
} state;

/* A rank's score since the start.  Only that rank writes it. */
typedef struct sums {
    alignas(64) _Atomic double loss_sum;
    _Atomic uint64_t correct, count;
} sums;

/* What a rank sends to rank 0 at the end. */
typedef struct summary {
    tally_worker_tale worker;
    tally_tale stats; /* of its own pushes */
} summary;

typedef struct worker {
    const struct hogwild *options; /* borrowed, as are the next five */
    tally_comm *comm;
    tally_objective *f;
    const tally_sampler *sampler; /* NULL: f reads no data */
    const tally_schedule *schedule;
    tally_tale *stats;
    double patience;
    step_reporter reporter;
    tally_arena arena;     /* holds the owned arrays */
    tally_learner learner; /* the run's learner, with u as its weights */
    tally_window *window;  /* owned: the shared-memory window */
    state *state;
    sums *sums;
    tally_real *shared;    /* the shared weights */
    tally_real *buffers;   /* the shared buffers, such as running statistics */
    tally_real *v, *u, *g; /* owned */
    uint64_t *rows;        /* owned */
    uint64_t steps;        /* gradients of this rank */
    uint64_t end;          /* one past the last ticket */
    tally_score reported;  /* of all ranks, so far */
    summary mine, *others; /* others: owned, on rank 0 */
    tally_request yield;
    tally_request *receives, **receive_list; /* for others; owned, on rank 0 */
} worker;

/* On rank 0, reports each completed step: as many gradients as ranks, from whichever ranks. */
tally_status hogwild_report(worker *h);

/* Before the first ticket and after the last: rank 0 collects the statistics of all,
 * and reports why the run ends if steps are left. */
tally_status hogwild_expect_summaries(worker *h);
tally_status hogwild_finish(worker *h);

#endif

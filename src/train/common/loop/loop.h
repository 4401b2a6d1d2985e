/* loop.h — what the loops in which all ranks count the same steps have in common.
 *
 * A loop supplies one function that takes a step.  This driver calls it until the run ends,
 * and keeps the step counter, the learning rate, the timing, the agreement and the ledger:
 *
 *     train_loop_begin_step
 *     train_loop_begin_gradient ... train_loop_end_gradient
 *     train_loop_agree                 before any weight changes
 *     train_loop_end_step */

#ifndef TALLY_TRAIN_COMMON_LOOP_LOOP_H
#define TALLY_TRAIN_COMMON_LOOP_LOOP_H

#include "base/allocation.h"
#include "parallel/buckets/gradient_sync.h"
#include "train/common/balance/balancer.h"
#include "train/common/balance/token_balance.h"
#include "train/common/learner/learner.h"
#include "train/common/loop/agreement.h"
#include "train/common/loop/timing.h"

typedef struct train_loop train_loop;

/* An implementation begins its own struct with the train_loop. */
typedef struct train_loop_ops {
    tally_status (*open)(train_loop *l); /* collective */
    void (*close)(train_loop *l);        /* also after an open that failed */
    tally_status (*step)(train_loop *l);
    /* Optional: the samples of a step, which are then prefetched. */
    tally_samples (*batch)(train_loop *l, uint64_t step);
    /* Optional: completes pending communication after a step has diverged. */
    tally_status (*drain)(train_loop *l);
    /* Optional: adds what the exchange has not sent. */
    tally_status (*complete_ledger)(train_loop *l, tally_ledger *ledger);
} train_loop_ops;

/* The compute time that a rank declares, for studies. */
typedef struct train_speed {
    double flops; /* per second; read by simulated comms only */
    double nap;   /* seconds of sleep before each gradient */
} train_speed;

struct train_loop {
    /* Borrowed from the run. */
    tally_comm *comm;
    tally_comm *replicas; /* the ranks with the same part of the model; usually comm */
    tally_learner *learner;
    tally_mix *mix;
    const tally_sampler *sampler; /* NULL: the objective reads no data */
    tally_sampler undivided; /* is that sampler if equal batches miss the shares' sum */

    tally_arena memory; /* is freed after close */
    gradient_sync sync; /* sends what the learner proposes; the loop sets its buffer */
    size_t syncs_per_step; /* 1, unless the loop's open says otherwise */
    uint64_t step;         /* completed steps */
    tally_step t;          /* the current one */
    tally_score score;     /* of this rank, since the last agreement */
    bool adds_hosts_first; /* in sums beside the exchange; see learner_peers */

    /* Private to loop.c. */
    const train_loop_ops *ops;
    tally_run *run;
    double flops;
    uint64_t *rows;  /* indices of a batch */
    uint64_t merged; /* steps that the current one stands for, by the batch schedule */
    bool agrees;     /* in the current step */
    /* The backward pass has checked the gradient from this index on. */
    size_t unchecked;
    step_summary verdict;
    step_timing timing;
    step_agreement agreement;
    token_balance tokens; /* zeroed, unless texts are divided by their tokens */
    balancer balancer;    /* zeroed, unless the shares are measured */
    double blocked;       /* seconds of waiting for messages before the current step */
};

/* Before the run's checkpoint is read: the state that the batch schedule needs.  Local. */
tally_status train_loop_open_state(tally_run *run);

/* Trains to the end of the run; l is zeroed.  Collective. */
tally_status train_loop_run(train_loop *l, const train_loop_ops *ops, tally_run *run,
                            train_speed speed);

/* Whether the run logs or saves the result of the next step. */
bool train_loop_is_observed(const train_loop *l);

/* This rank's samples in a step, valid until the next call.  alone: see trainer_batch. */
tally_samples train_loop_batch(train_loop *l, uint64_t step, bool alone);

/* Sets l->t.  agrees: the step will call train_loop_agree. */
void train_loop_begin_step(train_loop *l, bool agrees);

/* *at <- the point at which the optimizer wants the gradient of s.  overlaps: the gradient's
 * listener is train_loop_send_ready. */
tally_status train_loop_begin_gradient(train_loop *l, tally_samples s, bool overlaps,
                                       const tally_real **at);
void train_loop_end_gradient(train_loop *l);

/* A tally_listener of the loop: sends the buckets that the backward pass has completed. */
tally_status train_loop_send_ready(void *loop, tally_span s);

/* Exchanges l->score, stop requests and the health of g, and meanwhile prefetches the next
 * batch.  Returns TALLY_DIVERGED or TALLY_MISMATCH on all ranks.  Collective. */
tally_status train_loop_agree(train_loop *l, const tally_real *g);

/* Its two halves, for a loop that has more to send before it waits. */
tally_status train_loop_send_report(train_loop *l, const tally_real *g);
tally_status train_loop_await_reports(train_loop *l);

/* Model averaging after the current step.  Collective. */
tally_status train_loop_mix(train_loop *l);

/* With --balance: counts the time of this step, and may change the batch shares.  Collective. */
tally_status train_loop_balance(train_loop *l);

void train_loop_end_step(train_loop *l);

#endif

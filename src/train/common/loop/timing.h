/* timing.h — where the time of a step goes, and which rank delays the others. */

#ifndef TALLY_TRAIN_COMMON_LOOP_TIMING_H
#define TALLY_TRAIN_COMMON_LOOP_TIMING_H

#include "parallel/buckets/comm_timer.h"
#include "train/pace.h"
#include "train/synchronous/report.h"
#include "train/synchronous/straggler.h"

typedef struct step_timing {
    /* The loop sets these, and opens `straggler`.  Pointers are borrowed. */
    comm_timer comm;                /* its comm */
    tally_spent *spent;             /* is brought up to date after each step */
    const tally_observer *observer; /* is warned of stragglers */
    const double *delayed;          /* seconds for which an attack has slept so far */
    /* idle: seconds that gradients have waited for other stages; or NULL. */
    const double *idle;
    double nap;              /* seconds of sleep for each gradient */
    double overlapped_share; /* of the backward passes, beside which buckets are sent */

    struct {
        double time, cpu, exposed, delayed, idle;
    } at_start; /* of the current step */

    /* backward: simulated seconds of the backward pass that are still to spend. */
    double backward;
    double backward_nap,
        nap_left;      /* its seconds of sleep: all, and those still to come */
    double starved;    /* seconds without a CPU since the last report */
    double reported;   /* spent->gradient at the last report */
    double unreported; /* seconds of the steps since the last agreement */
    double wait_began, wire_before; /* when this rank began to wait for the reports */
    trainer_pace pace;
    trainer_straggler straggler;
} step_timing;

/* Step `number`, from 1, begins. */
void step_timing_begin_step(step_timing *t, uint64_t number);

/* Naps, and charges a simulated rank `seconds` for its gradient.  With `overlaps`, the
 * backward pass is charged later, in shares that add up to 1. */
void step_timing_begin_gradient(step_timing *t, double seconds, bool overlaps);
void step_timing_backward(step_timing *t, double share);

/* report <- this rank's time since its last report; NULL: it reports nothing now. */
void step_timing_end_gradient(step_timing *t, compute_time *report);

/* Enclose the prefetch of the next batch, which counts as gradient time. */
double step_timing_begin_prefetch(step_timing *t);
void step_timing_end_prefetch(step_timing *t, double begin);

/* This rank begins to wait for the reports of a step. */
void step_timing_await_reports(step_timing *t);

/* verdict: of the step's agreement, or NULL without one.  all: the times that it has
 * gathered, or NULL.  Rank 0 warns of a rank that computes longer than the others. */
void step_timing_end_step(step_timing *t, const step_summary *verdict,
                          const compute_time *all);

/* Between two steps: adds the time since `began`, in which messages of earlier steps have arrived,
 * and the wait for the slowest rank.  Collective. */
tally_status step_timing_align(step_timing *t, double began);

/* result <- the total and median step time, and the overlap. */
void step_timing_summarize(step_timing *t, tally_result *result);

#endif

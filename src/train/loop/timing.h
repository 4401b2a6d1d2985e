/* timing.h — where the time of lockstep's steps goes, and who holds them up. */

#ifndef TALLY_TRAIN_LOOP_TIMING_H
#define TALLY_TRAIN_LOOP_TIMING_H

#include "train/pace.h"
#include "train/synchronous/report.h"
#include "train/synchronous/straggler.h"

typedef struct trainer_timing {
    tally_run *run;    /* borrowed; run->spent is what this keeps */
    double flops, nap; /* options of the trainer */
    double work; /* declared seconds of the gradient, for simulated comms; else 0 */
    /* When the step began: the time, the processor's time of this thread, exposed and
     * the attack's lingered seconds. */
    double begun, busy, exposed_before, lingered;
    /* When this rank turned to the comm: the time, tally_blocked, and the accounts. */
    double turned, blocked, *working, *waiting;
    double moved;           /* tally_busy when it turned away */
    double hidden, exposed; /* seconds of the exchange beside the gradient, and not */
    double gradients, starved; /* at the last report: run->spent.gradient; since then:
                                  seconds without a processor */
    double heard_from, wire;   /* when it began to wait for the reports, and what
                                run->spent.wire was */
    double unheard;            /* seconds of steps since the last reports */
    trainer_pace pace;
    trainer_straggler straggler;
} trainer_timing;

/* Local. */
tally_status trainer_timing_open(trainer_timing *t, tally_run *run, double flops,
                                 double nap);
void trainer_timing_close(trainer_timing *t);

/* Step `number` begins, with its gradient. */
void trainer_timing_begin_step(trainer_timing *t, uint64_t number);

/* Before a gradient: naps, and declares its work to simulated comms: all of it, or what
 * comes before the backward pass, which then declares its own span by span. */
void trainer_timing_begin_gradient(trainer_timing *t, tally_samples s, bool all);
void trainer_timing_pass(trainer_timing *t, tally_span s);

/* After it: what the others are to know of its time since they last heard; NULL: they
 * hear nothing now. */
void trainer_timing_end_gradient(trainer_timing *t, step_report *mine);

/* Around all that has to do with other ranks: in between this rank computes nothing.
 * working, waiting: the accounts in run->spent for what passes.  For a trace: next is
 * what this rank does then. */
tally_status trainer_timing_turn_to_comm(trainer_timing *t, double *working,
                                         double *waiting);
void trainer_timing_turn_away(trainer_timing *t, const char *next);

/* Around what is read for the next gradient meanwhile. */
double trainer_timing_begin_reading(trainer_timing *t);
void trainer_timing_end_reading(trainer_timing *t, double begin);

/* From now on this rank waits for the reports of a step. */
void trainer_timing_await_reports(trainer_timing *t);

/* The step is done.  ready: when the last rank had its gradient, by the common clock; all:
 * the reports, NULL when there were none.
 * Tells on rank 0 who computes longer than the others. */
void trainer_timing_end_step(trainer_timing *t, double ready, const step_report *all);

/* run->result <- steps, their median, and the overlap. */
void trainer_timing_tell(trainer_timing *t);

#endif

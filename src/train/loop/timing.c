/* timing.c — where the time of lockstep's steps goes, and who holds them up.
 *
 *     gradient   from the start of a step to its report, less what was exposed
 *     exposed    turned to the other ranks: working (encode, decode) or waiting
 *     wait       of the waiting, until the last rank had its gradient; wire: after that
 *     hidden     of the exchange, what went on while this rank computed
 *     apply      what is left of the step
 *
 * Reports say when each rank had its gradient, by one clock: what a rank waits until
 * then is for its peers, what it waits after that is for bytes. */

#include "train/loop/timing.h"

#include "comm/monitor/trace.h"
#include "comm/monitor/watch.h"
#include "train/batch.h"
#include "train/nap.h"

#include <math.h>

tally_status trainer_timing_open(trainer_timing *t, tally_run *run, double flops,
                                 double nap)
{
    *t = (trainer_timing){.run = run, .flops = flops, .nap = nap};
    TALLY_TRY(trainer_pace_open(&t->pace));
    return trainer_straggler_open(&t->straggler, run->comm->size,
                                  run->options->patience);
}

void trainer_timing_close(trainer_timing *t)
{
    trainer_pace_close(&t->pace);
    trainer_straggler_close(&t->straggler);
}

/* ---- a gradient ---- */

void trainer_timing_begin_step(trainer_timing *t, uint64_t number)
{
    tally_comm *c = t->run->comm;

    t->begun = tally_now(c);
    t->busy = trainer_busy(c);
    t->exposed_before = t->exposed;
    t->lingered = t->run->attack.lingered;
    tally_trace_turn(c->trace, "gradient", t->begun);
    tally_trace_step(c->trace, number);
}

void trainer_timing_begin_gradient(trainer_timing *t, tally_samples s, bool all)
{
    tally_comm *c = t->run->comm;

    trainer_nap(c, t->nap);
    t->moved = tally_busy(c);
    t->work = trainer_batch_seconds(t->run, s, t->flops);
    tally_spend(c, all ? t->work : t->work / 3);
}

/* The backward pass is two thirds of the work, spread over the weights. */
void trainer_timing_pass(trainer_timing *t, tally_span s)
{
    double share = (double)s.count / (double)t->run->f->layout.length;

    tally_spend(t->run->comm, t->work * 2 / 3 * share);
    tally_trace_about(t->run->comm->trace, s.first);
}

void trainer_timing_end_gradient(trainer_timing *t, step_report *mine)
{
    tally_comm *c = t->run->comm;
    tally_spent *spent = &t->run->spent;
    double now = tally_now(c), exposed = t->exposed - t->exposed_before;
    double asleep = t->nap + t->run->attack.lingered - t->lingered;

    tally_trace_turn(c->trace, NULL, now);
    spent->gradient += now - t->begun - exposed;
    t->starved += trainer_starved(c, t->begun, t->busy, asleep + exposed);
    if (!mine) return;
    mine->computed = (float)(spent->gradient - t->gradients);
    mine->starved = (float)t->starved;
    t->gradients = spent->gradient;
    t->starved = 0;
}

double trainer_timing_begin_reading(trainer_timing *t)
{
    double begin = tally_now(t->run->comm);

    tally_trace_turn(t->run->comm->trace, "read ahead", begin);
    return begin;
}

void trainer_timing_end_reading(trainer_timing *t, double begin)
{
    double end = tally_now(t->run->comm);

    tally_trace_turn(t->run->comm->trace, NULL, end);
    t->run->spent.gradient += end - begin;
}

/* ---- the other ranks ---- */

/* What was under way before now was hidden. */
tally_status trainer_timing_turn_to_comm(trainer_timing *t, double *working,
                                         double *waiting)
{
    const tally_spent *spent = &t->run->spent;
    tally_comm *c = t->run->comm;

    t->working = working;
    t->waiting = waiting;
    t->turned = tally_now(c);
    tally_trace_call_waits(c->trace, waiting == &spent->wait ? "wait" : "wire");
    tally_trace_turn(c->trace, working == &spent->encode ? "encode" : "decode",
                     t->turned);
    t->blocked = tally_blocked(c);
    TALLY_TRY(tally_poll(c));
    t->hidden += tally_busy(c) - t->moved;
    return TALLY_OK;
}

void trainer_timing_turn_away(trainer_timing *t, const char *next)
{
    tally_comm *c = t->run->comm;
    double now = tally_now(c), seconds = now - t->turned;
    double waited = fmin(tally_blocked(c) - t->blocked, seconds); /* but for rounding */

    tally_trace_turn(c->trace, next, now);
    t->moved = tally_busy(c);
    if (c->size == 1) return;
    t->exposed += seconds;
    *t->waiting += waited;
    *t->working += seconds - waited;
}

void trainer_timing_await_reports(trainer_timing *t)
{
    t->heard_from = tally_common_now(t->run->comm);
    t->wire = t->run->spent.wire;
}

/* ---- a step ---- */

/* Waiting began when the last rank had its gradient `late` seconds later: up to then it
 * was for peers. */
static void account_for_peers(trainer_timing *t, double late)
{
    tally_spent *spent = &t->run->spent;
    double for_peers = fmin(fmax(late, 0), spent->wire - t->wire);

    spent->wait += for_peers;
    spent->wire -= for_peers;
}

static const char *host_of(const void *context, int rank)
{
    return tally_watch_host(context, rank);
}

static void tell_of_stragglers(trainer_timing *t, double seconds,
                               const step_report *all)
{
    const tally_run *run = t->run;
    char sentence[512];

    if (run->comm->rank == 0 && run->observer.warned &&
        trainer_straggler_add(&t->straggler, all, seconds, host_of, run->comm, sentence,
                              sizeof sentence) >= 0)
        run->observer.warned(run->observer.context, sentence);
}

void trainer_timing_end_step(trainer_timing *t, double ready, const step_report *all)
{
    tally_spent *spent = &t->run->spent;
    tally_comm *c = t->run->comm;
    double now = tally_now(c), seconds = now - t->begun;

    if (all) account_for_peers(t, ready - t->heard_from);
    tally_trace_turn(c->trace, NULL, now);
    tally_trace_call_waits(c->trace, "wait"); /* from here on, for whoever is late */
    tally_trace_add(c->trace, "step", t->begun, now);
    if (all) tally_trace_add(c->trace, "ready", ready + c->ahead, ready + c->ahead);

    trainer_pace_add(&t->pace, seconds);
    t->unheard += seconds;
    if (all) tell_of_stragglers(t, t->unheard, all);
    if (all) t->unheard = 0;
    spent->steps += seconds;
    spent->exchange = t->exposed;
    spent->apply = fmax(0, spent->steps - spent->gradient - spent->exchange);
}

void trainer_timing_tell(trainer_timing *t)
{
    tally_result *result = &t->run->result;

    trainer_pace_tell(&t->pace, result);
    result->overlap = t->hidden > 0 ? t->hidden / (t->hidden + t->exposed) : 0;
}

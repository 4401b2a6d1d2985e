/* timing.c — where the time of a step goes, and which rank delays the others.
 *
 *     gradient   from the start of a step to its report, less exposed communication
 *     exchange   exposed communication: parallel/buckets/comm_timer.c
 *     apply      the rest of the step
 *
 * The summary says, by one clock, when the last rank had its gradient.  Until that
 * time a rank waits for its peers (wait); after it, for bytes (wire). */

#include "train/common/loop/timing.h"

#include "comm/monitor/trace.h"
#include "comm/monitor/watch.h"
#include "comm/transport/sim/sim.h"
#include "train/nap.h"

#include <math.h>

/* ---- a gradient ---- */

void step_timing_begin_step(step_timing *t, uint64_t number)
{
    tally_comm *c = t->comm.comm;

    comm_timer_skip_statistics(&t->comm);
    t->at_start.time = tally_now(c);
    t->at_start.cpu = trainer_busy(c);
    t->at_start.exposed = t->comm.exposed;
    t->at_start.delayed = *t->delayed;
    t->at_start.idle = t->idle ? *t->idle : 0;
    t->comm.busy = comm_timer_busy(&t->comm);
    tally_trace_turn(c->trace, "gradient", t->at_start.time);
    tally_trace_step(c->trace, number);
}

/* The backward pass is two thirds of the work. */
void step_timing_begin_gradient(step_timing *t, double seconds, bool overlaps)
{
    t->nap_left = t->backward_nap = overlaps ? t->nap * 2 / 3 * t->overlapped_share : 0;
    trainer_nap(t->comm.comm, t->nap - t->backward_nap);
    t->backward = seconds * 2 / 3;
    tally_spend(t->comm.comm, overlaps ? seconds / 3 : seconds);
}

static void continue_nap(step_timing *t, double seconds)
{
    if (!(seconds > 0)) return;
    trainer_nap(t->comm.comm, seconds);
    t->nap_left -= seconds;
}

void step_timing_backward(step_timing *t, double share)
{
    continue_nap(t, fmin(t->backward_nap * share, t->nap_left));
    tally_spend(t->comm.comm, t->backward * share);
}

void step_timing_end_gradient(step_timing *t, compute_time *report)
{
    tally_comm *c = t->comm.comm;
    double idle = t->idle ? *t->idle - t->at_start.idle : 0;

    continue_nap(t, t->nap_left);
    comm_timer_add_statistics(&t->comm);
    t->comm.wait += idle;
    t->comm.exposed += idle;
    double now = tally_now(c), exposed = t->comm.exposed - t->at_start.exposed;
    double asleep = t->nap + *t->delayed - t->at_start.delayed;

    tally_trace_turn(c->trace, NULL, now);
    t->spent->gradient += now - t->at_start.time - exposed;
    t->starved +=
        trainer_starved(c, t->at_start.time, t->at_start.cpu, asleep + exposed);
    if (!report) return;
    report->computed = (float)(t->spent->gradient - t->reported);
    report->starved = (float)t->starved;
    t->reported = t->spent->gradient;
    t->starved = 0;
}

double step_timing_begin_prefetch(step_timing *t)
{
    double begin = tally_now(t->comm.comm);

    tally_trace_turn(t->comm.comm->trace, "read ahead", begin);
    return begin;
}

void step_timing_end_prefetch(step_timing *t, double begin)
{
    double end = tally_now(t->comm.comm);

    tally_trace_turn(t->comm.comm->trace, NULL, end);
    t->spent->gradient += end - begin;
}

/* ---- the end of a step ---- */

void step_timing_await_reports(step_timing *t)
{
    t->wait_began = tally_common_now(t->comm.comm);
    t->wire_before = t->comm.wire;
}

/* Blocked time before the last rank was ready counts as wait, not as wire. */
static void attribute_to_peers(step_timing *t, double ready)
{
    double seconds =
        fmin(fmax(ready - t->wait_began, 0), t->comm.wire - t->wire_before);

    t->comm.wait += seconds;
    t->comm.wire -= seconds;
}

static const char *host_of(const void *comm, int rank)
{
    return tally_watch_host(comm, rank);
}

static void warn_of_stragglers(step_timing *t, const compute_time *all)
{
    const tally_observer *o = t->observer;
    tally_comm *c = t->comm.comm;
    char message[512];

    if (c->rank == 0 && o->warned && !t->idle && /* stages differ by design */
        trainer_straggler_add(&t->straggler, all, t->unreported, host_of, c, message,
                              sizeof message) >= 0)
        o->warned(o->context, message);
    t->unreported = 0;
}

static void update_spent(step_timing *t, double seconds)
{
    tally_spent *spent = t->spent;

    spent->steps += seconds;
    spent->exchange = t->comm.exposed;
    spent->encode = t->comm.encode;
    spent->decode = t->comm.decode;
    spent->wait = t->comm.wait;
    spent->wire = t->comm.wire;
    spent->apply = fmax(0, spent->steps - spent->gradient - spent->exchange);
}

/* The modeled work of the exchange is half encoding and half decoding. */
static void charge_overheads(comm_timer *t)
{
    const sim_charges charges = sim_charges_of(t->comm);
    const double coding = charges.coding / sim_speed_of(t->comm);

    if (coding > 0) {
        const double begin = tally_now(t->comm), middle = begin + coding / 2;

        tally_trace_interrupt(t->comm->trace, "encode", begin, middle);
        tally_trace_interrupt(t->comm->trace, "decode", middle, begin + coding);
    }
    tally_spend(t->comm, charges.coding + charges.update);
    t->encode += coding / 2;
    t->decode += coding / 2;
    t->exposed += coding;
}

void step_timing_end_step(step_timing *t, const step_summary *verdict,
                          const compute_time *all)
{
    tally_comm *c = t->comm.comm;

    charge_overheads(&t->comm);
    double now = tally_now(c), seconds = now - t->at_start.time;

    tally_trace_turn(c->trace, NULL, now);
    tally_trace_call_waits(c->trace, "wait"); /* later waits are for slower ranks */
    tally_trace_add(c->trace, "step", t->at_start.time, now);
    trainer_pace_add(&t->pace, seconds);
    t->unreported += seconds;
    if (verdict) {
        const double ready = verdict->ready;

        tally_trace_add(c->trace, "ready", ready + c->ahead, ready + c->ahead);
        attribute_to_peers(t, ready);
        warn_of_stragglers(t, all);
    }
    comm_timer_add_statistics(&t->comm);
    update_spent(t, seconds);
}

tally_status step_timing_align(step_timing *t, double began)
{
    const double transfer = tally_now(t->comm.comm) - began;
    double wait;

    TALLY_TRY(trainer_pace_align(&t->pace, t->comm.comm, transfer, &wait));
    t->comm.wire += transfer;
    t->comm.wait += wait;
    t->comm.exposed += transfer + wait;
    update_spent(t, transfer + wait);
    return TALLY_OK;
}

void step_timing_summarize(step_timing *t, tally_result *result)
{
    double overlapped = t->comm.overlapped;

    trainer_pace_tell(&t->pace, result);
    result->overlap = overlapped > 0 ? overlapped / (overlapped + t->comm.exposed) : 0;
}

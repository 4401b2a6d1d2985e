/* comm_timer.c — the time that a rank spends communicating instead of computing.
 *
 *     exposed      inside a section: working (encode, decode) or blocked (wait, wire)
 *     overlapped   communication that progressed between two sections */

#include "parallel/buckets/comm_timer.h"

#include "comm/comm.h"
#include "comm/monitor/trace.h"
#include "comm/usage.h"

#include <math.h>

static double blocked_so_far(const comm_timer *t)
{
    return tally_blocked(t->comm) + (t->part ? tally_blocked(t->part) : 0);
}

double comm_timer_busy(const comm_timer *t)
{
    return tally_busy(t->part ? t->part : t->comm);
}

void comm_timer_skip_statistics(comm_timer *t)
{
    if (t->comm->usage) t->statistics = t->comm->usage->seconds[COMM_STATISTICS];
}

void comm_timer_add_statistics(comm_timer *t)
{
    const double before = t->statistics;

    comm_timer_skip_statistics(t);
    t->wire += t->statistics - before;
    t->exposed += t->statistics - before;
}

tally_status comm_timer_enter(comm_timer *t, comm_section section)
{
    if (!t) return TALLY_OK;
    tally_comm *c = t->comm;

    comm_timer_add_statistics(t);
    t->section = section;
    t->entered = tally_now(c);
    tally_trace_call_waits(c->trace, section == COMM_MEET ? "wait" : "wire");
    tally_trace_turn(c->trace, section == COMM_RECEIVE ? "decode" : "encode",
                     t->entered);
    t->blocked = blocked_so_far(t);
    TALLY_TRY(tally_poll(c));
    if (t->part) TALLY_TRY(tally_poll(t->part));
    t->overlapped += comm_timer_busy(t) - t->busy;
    return TALLY_OK;
}

void comm_timer_leave(comm_timer *t, const char *next)
{
    if (!t) return;
    tally_comm *c = t->comm;
    double now = tally_now(c), seconds = now - t->entered;
    double blocked =
        fmin(blocked_so_far(t) - t->blocked, seconds); /* against rounding */

    tally_trace_turn(c->trace, next, now);
    t->busy = comm_timer_busy(t);
    comm_timer_skip_statistics(t);
    if (c->size == 1) return;
    t->exposed += seconds;
    *(t->section == COMM_MEET ? &t->wait : &t->wire) += blocked;
    *(t->section == COMM_RECEIVE ? &t->decode : &t->encode) += seconds - blocked;
}

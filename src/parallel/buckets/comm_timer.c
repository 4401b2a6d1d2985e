/* comm_timer.c — the time that a rank spends communicating instead of computing.
 *
 *     exposed      inside a section: working (encode, decode) or blocked (wait, wire)
 *     overlapped   communication that progressed between two sections */

#include "parallel/buckets/comm_timer.h"

#include "comm/monitor/trace.h"

#include <math.h>

tally_status comm_timer_enter(comm_timer *t, comm_section section)
{
    if (!t) return TALLY_OK;
    tally_comm *c = t->comm;

    t->section = section;
    t->entered = tally_now(c);
    tally_trace_call_waits(c->trace, section == COMM_MEET ? "wait" : "wire");
    tally_trace_turn(c->trace, section == COMM_RECEIVE ? "decode" : "encode",
                     t->entered);
    t->blocked = tally_blocked(c);
    TALLY_TRY(tally_poll(c));
    t->overlapped += tally_busy(c) - t->busy;
    return TALLY_OK;
}

void comm_timer_leave(comm_timer *t, const char *next)
{
    if (!t) return;
    tally_comm *c = t->comm;
    double now = tally_now(c), seconds = now - t->entered;
    double blocked =
        fmin(tally_blocked(c) - t->blocked, seconds); /* against rounding */

    tally_trace_turn(c->trace, next, now);
    t->busy = tally_busy(c);
    if (c->size == 1) return;
    t->exposed += seconds;
    *(t->section == COMM_MEET ? &t->wait : &t->wire) += blocked;
    *(t->section == COMM_RECEIVE ? &t->decode : &t->encode) += seconds - blocked;
}

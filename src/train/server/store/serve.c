/* serve.c — the messages of a server: receives that are always posted, replies that go
 * out when a worker may start.
 *
 *     from each worker   its next piece, or the note after the last
 *     to each worker     a note, and the slice as it is now
 *
 * With a worker of the same node the notes alone are messages (near.c).  A worker has
 * at most in_flight pushes under way, which bounds memory and queues.  What it is sent is a
 * copy, so the weights go on changing while it travels.  Nothing blocks on one worker:
 * a dead rank costs the batches that it holds (failure_detection.c). */

#include "train/server/store/serve.h"

#include "comm/monitor/trace.h"
#include "comm/transport/sim/sim.h"

#include <math.h>

static const size_t STEP = SIZE_MAX, LOSS = SIZE_MAX - 1;

tally_status tally_store_tick(tally_store *s, bool steps)
{
    if (fair_share_release(s)) s->changed = true;
    do { /* an answer after each loss, as in a replay */
        TALLY_TRY(tally_store_answer(s));
        TALLY_TRY(tally_store_look_for_silence(s));
    } while (s->changed);
    if (!steps || s->reporting) return TALLY_OK;
    const double begin = tally_store_now(s);

    TALLY_TRY(tally_store_report(s));
    if (tally_store_now(s) - begin > tally_server_check_interval(s->job))
        s->listens_since = tally_store_now(s);
    return tally_store_answer(s);
}

/* ---- waiting ---- */

/* Steps that are done but not reported bound what may come in. */
static bool is_full(const tally_store *s)
{
    return tally_store_step(s) - step_reporter_done(&s->reporter) >= SCORES_KEPT - 1 &&
           tally_store_coordinates(s) && tally_store_has_report(s);
}

size_t tally_store_watch(tally_store *s, tally_request **list)
{
    size_t *whose = s->wire->whose, n = 0;

    for (int k = 0; k < s->count && !is_full(s); k++) {
        int m = (int)((s->tale->pushes + (uint64_t)k) % (uint64_t)s->count);
        tally_client *p = &s->clients[m];
        tally_request *next = tally_client_next_receive(p);

        if (next->active && (p->presence != LOST || s->phase < CLOSING)) {
            list[n] = next;
            whose[n++] = (size_t)m;
        }
    }
    if (s->wire->steps.in.active) {
        list[n] = &s->wire->steps.in;
        whose[n++] = STEP;
    }
    if (s->wire->losses.in.active) {
        list[n] = &s->wire->losses.in;
        whose[n++] = LOSS;
    }
    return n;
}

/* What request `which` brought, into the state of the server. */
static tally_status handle(tally_store *s, size_t which, const tally_note *what)
{
    size_t whose = s->wire->whose[which];

    if (whose == STEP) {
        s->wire->step_due = true;
        return TALLY_OK;
    }
    if (whose == LOSS) return tally_store_follow_loss(s);
    tally_client *p = &s->clients[whose];
    TALLY_TRY(tally_store_heard(s, p));
    TALLY_TRY(tally_store_answer(s)); /* if it is back */
    TALLY_TRY(tally_store_receive(s, p, what->bytes));
    if (!p->ready) return TALLY_OK;
    if (s->arrivals.replays) return tally_store_replay(s);
    return tally_store_take_push(s, p, p->push.in_flight);
}

tally_status tally_store_take(tally_store *s, size_t which, const tally_note *what)
{
    TALLY_TRY(handle(s, which, what));
    return tally_store_answer(s);
}

tally_status tally_store_wait(tally_store *s, double deadline, bool *any)
{
    tally_request **list = s->wire->watched;
    size_t n = tally_store_watch(s, list);
    tally_note note;
    double begin = tally_store_now(s);
    int which;

    TALLY_TRY(tally_server_wait(s->job, list, n, deadline, &which, &note));
    double end = tally_store_now(s);
    if (deadline > 0) tally_trace_interrupt(s->job->comm->trace, "wait", begin, end);
    s->idle += end - begin;
    *any = which >= 0;
    return *any ? tally_store_take(s, (size_t)which, &note) : TALLY_OK;
}

tally_status tally_store_drain(tally_store *s)
{
    bool any = true;

    while (any && !is_full(s))
        TALLY_TRY(tally_store_wait(s, 0, &any));
    return tally_store_tick(s, false);
}

tally_status tally_store_poll(tally_store *s)
{
    const char *before = tally_trace_do(s->job->comm, "serve");
    const tally_status status = tally_store_drain(s);

    tally_trace_do(s->job->comm, before);
    return status;
}

tally_status tally_store_serve_next(tally_store *s, double *seconds)
{
    tally_request **list = s->wire->watched;
    const size_t count = tally_store_watch(s, list);
    const double deadline = tally_store_now(s) + *seconds;
    tally_note note;
    int which;

    if (count == 0) {
        const double pause = fmin(*seconds, tally_server_check_interval(s->job));

        sim_delay(s->job->comm, pause * sim_speed_of(s->job->comm));
        *seconds -= pause;
        return tally_store_tick(s, false);
    }
    TALLY_TRY(tally_server_wait(s->job, list, count, deadline, &which, &note));
    const double left = fmax(0, deadline - tally_store_now(s));

    s->idle += *seconds - left;
    *seconds = left;
    if (which >= 0) TALLY_TRY(tally_store_take(s, (size_t)which, &note));
    return tally_store_tick(s, false);
}

/* ---- the loop ---- */

tally_status tally_store_serve(tally_store *s)
{
    tally_trace_do(s->job->comm, "serve");
    while (s->phase != CLOSED) {
        bool any;

        tally_trace_step(s->job->comm->trace, tally_store_step(s) + 1);
        TALLY_TRY(tally_store_wait(s, (double)INFINITY, &any));
        TALLY_TRY(tally_store_tick(s, true));
    }
    tally_trace_do(s->job->comm, "finish");
    return TALLY_OK;
}

tally_status tally_store_start(tally_store *s)
{
    TALLY_TRY(tally_store_open_wire(s));
    s->reporter.begun = tally_store_now(s);
    TALLY_TRY(tally_store_expect_note(s, &s->wire->steps));
    TALLY_TRY(tally_store_expect_note(s, &s->wire->losses));
    s->changed = true;
    TALLY_TRY(tally_store_answer(s));
    return s->arrivals.replays ? tally_store_replay(s) : TALLY_OK;
}

/* task.c — collectives in pieces: a list of state machines that each comm advances.
 *
 *     start     append, advance once
 *     poll      look at the requests of all tasks (of each that goes in order, at the
 *               first) together; advance the task that has one done; until none has
 *     wait      the same, blocking, until t is done
 *
 * One look costs one turn of the library's progress, however many tasks there are:
 * between hosts that is a system call, and there are some tens of tasks.
 *
 * A task that spins waits for memory, which nothing can look at for us: while there is
 * one, each task is advanced in turn, oldest first.  A wait repeats this, and soon yields
 * in between, for there may be more ranks than cores.  Without progress it sleeps: a rank
 * that only yields uses up the share of a busy core that the awaited one could have had.
 *
 * A task that fails leaves the list without being done.  Its error goes to the call that
 * advanced it, or from the progress thread to the next poll or wait.
 *
 * Waiting for one task must move the others too: the peer may wait for another one
 * first, and would never reach ours.  Memory: one pointer per request of all open
 * collectives, grown as they open, so that starting them allocates nothing. */

#include "base/system/running_clock.h"
#include "comm/comm.h"
#include "comm/monitor/trace.h"
#include "comm/nodes.h"
#include "comm/polling.h"
#include "comm/progress.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

enum { HOT_ROUNDS = 100 }; /* before a wait reads the clock and yields */

tally_status tally_requests_test(tally_comm *c, tally_request *r, size_t n, bool *busy)
{
    *busy = false;
    for (size_t i = 0; i < n; i++) {
        bool done;

        if (!r[i].active) continue;
        TALLY_TRY(tally_test(c, &r[i], &done, NULL));
        if (!done) *busy = true;
    }
    return TALLY_OK;
}

static tally_status reserve(tally_comm *c, size_t count)
{
    if (count <= c->waited_room) return TALLY_OK;
    tally_request **more = realloc(c->waited, count * sizeof *more);
    if (!more) return TALLY_FAIL(MEMORY, "no memory to wait for %zu messages", count);
    c->waited = more;
    c->waited_room = count;
    return TALLY_OK;
}

tally_status tally_task_open(tally_task *t)
{
    tally_comm *c = t->comm;

    t->counted = true;
    c->waited_most += t->request_count;
    TALLY_SCOPED_PROGRESS(c); /* the progress thread reads the array that may move */
    return reserve(c, c->waited_most);
}

/* Room for the tasks on the list, of which some may never have been opened. */
static tally_status reserve_listed(tally_comm *c)
{
    size_t count = 0;

    for (const tally_task *t = c->tasks; t; t = t->next)
        count += t->request_count;
    return reserve(c, count);
}

/* The link to t, or the null link at the end of the list. */
static tally_task **link_to(const tally_task *t)
{
    tally_task **at = &t->comm->tasks;

    while (*at && *at != t)
        at = &(*at)->next;
    return at;
}

static void unlist(tally_task *t)
{
    tally_task **at = link_to(t);

    if (*at) *at = t->next;
    if (t->comm->watch) tally_hooks_of(t->comm)->done(t->comm, t);
    tally_trace_end(t->comm->trace, t);
}

/* Tasks have been under way since the last look, as far as c->tasks says. */
static void see(tally_comm *c)
{
    double now = tally_now(c);

    if (c->tasks) c->busy += now - c->seen;
    c->seen = now;
    tally_trace_ended(c->trace, now);
}

double tally_busy(tally_comm *c)
{
    TALLY_SCOPED_PROGRESS(c);
    return c->busy;
}

double tally_blocked(tally_comm *c)
{
    TALLY_SCOPED_PROGRESS(c);
    return c->blocked;
}

static tally_status go_on(tally_task *t)
{
    tally_comm *c = t->comm;

    c->advancing++;
    tally_status status = t->advance(t);
    c->advancing--;
    if (status) t->done = false;
    if (status || t->done) unlist(t);
    TALLY_TRY(status);
    return TALLY_OK;
}

/* One that has ended may be what others wait for. */
static tally_status advance(tally_task *t)
{
    TALLY_TRY(go_on(t));
    if (!t->done) return TALLY_OK;
    for (tally_task *f = t->comm->tasks, *next; f; f = next) {
        next = f->next;
        if (!f->follows) continue;
        TALLY_TRY(go_on(f));
        if (f->done) next = t->comm->tasks; /* and others may wait for this one */
    }
    return TALLY_OK;
}

tally_status tally_task_start(tally_task *t)
{
    TALLY_SCOPED_PROGRESS(t->comm);
    tally_task **last = link_to(t);

    see(t->comm);
    assert(!*last);
    *last = t;
    t->next = NULL;
    t->done = false;
    if (t->comm->watch) tally_hooks_of(t->comm)->begin(t->comm, t);
    tally_trace_begin(t->comm->trace, t, t->comm->seen);
    TALLY_TRY(reserve_listed(t->comm));
    TALLY_TRY(advance(t));
    if (!t->done) tally_progress_wake(t->comm);
    if (t->done && t->comm->trace)
        tally_trace_ended(t->comm->trace, tally_now(t->comm));
    return TALLY_OK;
}

/* Points c->waited at what the tasks wait for; how many. */
static size_t collect(tally_comm *c)
{
    size_t count = 0;

    for (const tally_task *t = c->tasks; t; t = t->next)
        for (size_t i = 0; i < t->request_count; i++) {
            const size_t k = t->oldest + i;
            tally_request *r =
                &t->requests[k < t->request_count ? k : k % t->request_count];

            if (!r->active) continue;
            c->waited[count++] = r;
            if (t->in_order) break;
        }
    return count;
}

static tally_task *owner_of(const tally_comm *c, const tally_request *r)
{
    tally_task *t = c->tasks;

    while (!t->requests || r < t->requests || r >= t->requests + t->request_count)
        t = t->next;
    return t;
}

static void count_blocked(tally_comm *c, double begin)
{
    double now = tally_now(c);

    c->blocked += now - begin;
    tally_trace_wait(c->trace, begin, now);
}

/* Blocks until a request of some task is done, then advances that task, which alone has
 * anything to do; *moved: not so until the deadline. */
static tally_status advance_next(tally_comm *c, double deadline, bool *moved)
{
    size_t count = collect(c);
    int which;

    double begin = deadline > 0 ? tally_now(c) : 0;
    TALLY_TRY(tally_wait_some(c, c->waited, count, deadline, &which, NULL));
    if (deadline > 0) count_blocked(c, begin);
    *moved = which >= 0;
    if (*moved) TALLY_TRY(advance(owner_of(c, c->waited[which])));
    see(c);
    return TALLY_OK;
}

static tally_status advance_each(tally_comm *c)
{
    for (tally_task *t = c->tasks, *next; t; t = next) {
        next = t->next;
        TALLY_TRY(advance(t));
    }
    see(c);
    return TALLY_OK;
}

static const tally_task *first_that_spins(const tally_comm *c)
{
    const tally_task *t = c->tasks;

    while (t && !t->spins)
        t = t->next;
    return t;
}

tally_status tally_task_advance(tally_comm *c)
{
    bool moved = true;

    if (first_that_spins(c)) return advance_each(c);
    while (c->tasks && moved)
        TALLY_TRY(advance_next(c, -(double)INFINITY, &moved));
    see(c);
    return TALLY_OK;
}

tally_status tally_poll(tally_comm *c)
{
    TALLY_SCOPED_PROGRESS(c);
    TALLY_TRY(tally_progress_status(c));
    if (!c->tasks && c->ops->poll) c->ops->poll(c);
    TALLY_TRY(tally_task_advance(c));
    return TALLY_OK;
}

/* ---- waiting for memory ---- */

typedef struct vigil { /* one wait, while tasks that spin are under way */
    unsigned rounds;
    double start, patience;
    tally_idle idle;
    bool lost_cpu;     /* a yield has lasted long */
    double long_from;  /* 0: not yet set */
    uint64_t received; /* under a virtual clock: the messages up to `start` */
} vigil;

/* Yields or sleeps, and reports a wait that lasts too long, each time it doubles. */
static void rest(vigil *w, tally_comm *c, const tally_task *t)
{
    if (w->rounds++ < HOT_ROUNDS) return;
    tally_tell_wait(c, t->requests[0].peer, t->requests[0].tag);
    const double time = tally_now(c), idle = tally_idle_seconds(&w->idle, time);

    if (w->long_from <= 0) w->long_from = time + TALLY_POLL_LONG;
    const bool is_long = time >= w->long_from,
               shares_cpu = w->lost_cpu || tally_polling_seconds() < TALLY_POLL_LONG;
    /* On a shared CPU each yield may lose a time slice, whereas a sleep ends on time. */
    const double limit = is_long && shares_cpu ? 0 : TALLY_POLL_LONG;

    /* The awaited rank may first need a message that this one has started. */
    if (is_long && c->ops->poll) c->ops->poll(c);
    tally_polling_pause(idle, limit);
    if (idle < limit) w->lost_cpu = tally_now(c) - time > TALLY_POLL_LONG;
    if (!c->stalled || !(c->patience > 0) || isinf(c->patience)) return;
    double now = tally_running_seconds();
    if (w->patience <= 0) w->start = now;
    w->patience = fmax(w->patience, c->patience);
    if (now - w->start < w->patience) return;
    c->stalled(c->stalled_context, c, t->requests[0].peer, t->requests[0].tag,
               w->patience);
    w->patience *= 2;
}

/* A virtual clock stands still while a rank polls.  So the rank blocks for a fraction of the time
 * since its last message, and after days for ever, which lets the simulator find a deadlock. */
static tally_status rest_in_simulation(vigil *w, tally_comm *c)
{
    const double now = tally_now(c);
    uint64_t received = 1;
    bool moved;

    for (int channel = 0; channel < TALLY_CHANNELS; channel++)
        received += c->traffic[channel].messages_received;
    if (received != w->received) *w = (vigil){.start = now, .received = received};
    const double idle = now - w->start;

    return advance_next(c, idle < 1e6 ? now + 1e-5 + idle / 8 : (double)INFINITY,
                        &moved);
}

static tally_status wait_for(tally_task *t)
{
    tally_comm *c = t->comm;
    vigil w = {0};

    while (!t->done) {
        const tally_task *spinning = first_that_spins(c);
        bool moved = *link_to(t) || !t->advance; /* then another task marks it done */

        TALLY_TRY(tally_progress_status(c));
        if (moved && !spinning) TALLY_TRY(advance_next(c, (double)INFINITY, &moved));
        if (!moved)
            return TALLY_FAIL(ABORTED,
                              "a collective cannot finish after an earlier error");
        if (!spinning) continue;
        double begin = tally_now(c);
        const double calls = comm_call_seconds ? *comm_call_seconds : 0;
        TALLY_TRY(advance_each(c));
        if (comm_call_seconds) *comm_call_seconds = calls; /* these count as blocked */
        const bool rests = !t->done && first_that_spins(c);

        if (rests && !c->ops->spend) rest(&w, c, spinning);
        count_blocked(c, begin);
        if (rests && c->ops->spend) TALLY_TRY(rest_in_simulation(&w, c));
    }
    return TALLY_OK;
}

/* The window of pairwise.c may hold back t's messages in favor of tasks that other ranks start only after t. */
static tally_status wait_with_priority(tally_task *t)
{
    tally_nodes *topology = t->comm->topology;

    if (!topology || !topology->pairwise_queue || !*link_to(t)) return wait_for(t);
    topology->awaited = t;
    tally_status status = advance(t);

    if (!status) status = wait_for(t);
    topology->awaited = NULL;
    return status;
}

tally_status tally_task_wait(tally_task *t)
{
    TALLY_SCOPED_PROGRESS(t->comm);
    tally_status status = wait_with_priority(t);
    tally_tell_go_on(t->comm);
    TALLY_TRY(status);
    return TALLY_OK;
}

void tally_task_drop(tally_task *t)
{
    tally_comm *c = t->comm;

    if (!c) return;
    TALLY_SCOPED_PROGRESS(c);
    unlist(t);
    tally_trace_ended(c->trace, c->trace ? tally_now(c) : 0);
    if (t->counted) c->waited_most -= t->request_count;
    t->counted = false;
    for (size_t i = 0; i < t->request_count; i++)
        tally_abandon(c, &t->requests[i]);
}

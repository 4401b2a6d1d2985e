/* work.c — the life of an operation: start, advance, wait, release.
 *
 * A wait takes the lock for one poll at a time, so that other threads can start and wait
 * for operations of their own meanwhile. */

#include "base/digits.h"
#include "base/system/running_clock.h"
#include "base/text.h"
#include "comm/collective/shm.h"
#include "comm/comm.h"
#include "comm/monitor/watch.h"
#include "comm/process_group/world.h"
#include "comm/progress.h"
#include "comm/tags.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DESCRIPTION_BYTES = 320, LISTED_RANKS = 8, SHORT_BYTES = 64 << 10 };

enum { MIN_BYTES_PER_SECOND = 1 << 30 }; /* of a message within a host */

void tally_pg_lock(tally_pg_world *world)
{
    if (world->comm->progress)
        tally_progress_enter(world->comm);
    else
        pthread_mutex_lock(&world->mutex);
}

void tally_pg_unlock(tally_pg_world *world)
{
    if (world->comm->progress)
        tally_progress_leave(world->comm);
    else
        pthread_mutex_unlock(&world->mutex);
}

/* On one host a message is usually microseconds away, and sleeping would delay it.  A
 * rank that waits longer, for one that evaluates or writes a checkpoint, frees its core. */
void tally_pg_pause(tally_pg_world *world, double idle)
{
    tally_comm *c = world->comm;
    const double spin = c->nodes > 1 ? tally_polling_seconds() : 20e-3;

    if (c->ops
            ->spend) /* a simulated clock advances only in the transport's own waits */
        tally_messenger_poll(&world->messenger, tally_now(c) + 1e-3);
    else
        tally_polling_pause(idle, spin);
}

static bool is_collective(const tally_pg_work *w)
{
    return w->transfers.signature.is_collective;
}

/* On a link with latency, the buckets of a gradient should not wait for each other. */
static bool may_overlap(const tally_pg_work *earlier, const tally_pg_work *w)
{
    if (earlier->call.kind != TALLY_PG_ALL_REDUCE ||
        w->call.kind != TALLY_PG_ALL_REDUCE ||
        w->transfers.signature.key - earlier->transfers.signature.key >=
            tally_pg_concurrent(w->group))
        return false;
    const uintptr_t a = (uintptr_t)earlier->outputs[0].data,
                    b = (uintptr_t)w->outputs[0].data;

    return a + earlier->outputs[0].bytes <= b || b + w->outputs[0].bytes <= a;
}

static bool may_run(const tally_pg_work *w)
{
    const tally_pg_work *earlier = w->group->world->unfinished;

    for (; is_collective(w) && earlier != w; earlier = earlier->next)
        if (earlier->group == w->group && is_collective(earlier) &&
            !may_overlap(earlier, w))
            return false;
    return true;
}

tally_status tally_pg_failure(tally_pg_world *world)
{
    world->failure_returned = true;
    return tally_fail(world->messenger.failure, __FILE__, __LINE__, __func__, "%s",
                      world->messenger.failure_text);
}

/* ---- advance ---- */

static void finish(tally_pg_world *world, tally_pg_work **at)
{
    tally_pg_work *w = *at;

    *at = w->next;
    if (!w->next) world->unfinished_end = at;
    if (world->comm->watch) tally_hooks_of(world->comm)->done(world->comm, &w->record);
    if (w->released) {
        free(w);
        return;
    }
    w->done = true;
    w->next = world->finished;
    world->finished = w;
}

/* Returns whether an operation has moved on. */
static bool start_rounds(tally_pg_world *world)
{
    bool moved = false;

    for (tally_pg_work **at = &world->unfinished, *w; (w = *at);) {
        const bool is_stopped = world->messenger.failure || world->messenger.leaving;

        if (!is_stopped && w->transfers.awaited != TALLY_ANY)
            w->transfers.awaited = tally_shm_poll(w->group->shm, &moved);
        if (is_stopped || w->transfers.pending || w->transfers.awaited != TALLY_ANY ||
            !may_run(w)) {
            at = &w->next;
            continue;
        }
        moved = true;
        if (!tally_pg_next_round(w)) finish(world, at);
    }
    return moved;
}

void tally_pg_advance(tally_pg_world *world)
{
    start_rounds(world);
    do
        tally_messenger_poll(&world->messenger, -(double)INFINITY);
    while (start_rounds(world));
}

/* ---- start ---- */

static tally_pg_signature signature_of(tally_pg *g, const tally_pg_call *call,
                                       const tally_pg_buffer *outputs)
{
    bool collective = call->kind < TALLY_PG_SEND;
    bool in_place = call->kind >= TALLY_PG_BROADCAST && call->kind <= TALLY_PG_REDUCE;

    return (tally_pg_signature){.context = g->context,
                                .key = collective ? ++g->started : call->tag,
                                .bytes = in_place ? outputs[0].bytes : 0,
                                .root = collective ? call->peer : 0,
                                .kind = (uint8_t)call->kind,
                                .dtype = (uint8_t)call->dtype,
                                .reduction = (uint8_t)call->reduction,
                                .is_collective = collective};
}

/* The watchdog compares the ranks' records, and names the rank that is behind. */
static void record(tally_pg_work *w)
{
    static const char *const phrases[TALLY_PG_SEND] = {
        "barrier of", "broadcast of",      "all_reduce of",
        "reduce of",  "reduce_scatter on", "all_gather on",
        "gather on",  "scatter on",        "all_to_all on"};
    tally_comm *c = w->group->world->comm;
    const tally_hooks *hooks = tally_hooks_of(c);
    uint64_t bytes = w->transfers.signature.bytes;

    if (!hooks || !w->group->is_recorded || !is_collective(w)) return;
    w->record = (tally_task){.comm = c,
                             .what = phrases[w->call.kind],
                             .unit = bytes ? "bytes" : "ranks",
                             .tag = GROUP_HEADER_TAG,
                             .amount = bytes ? bytes : (uint64_t)c->size};
    hooks->begin(c, &w->record);
}

/* Within a node, a short collective takes less time than waking the progress thread. */
static void try_to_finish(const tally_pg_work *w)
{
    tally_pg_world *world = w->group->world;
    tally_comm *c = world->comm;

    if (world->unfinished != w || !c->progress || c->nodes > 1 || !is_collective(w) ||
        w->transfers.signature.bytes > SHORT_BYTES)
        return;
    for (const double end = tally_now(c) + TALLY_POLL_SHORT;
         !w->done && tally_now(c) < end;)
        tally_pg_advance(world);
}

static tally_status enqueue(tally_pg_work *w)
{
    tally_pg_world *world = w->group->world;
    const tally_messenger *m = &world->messenger;

    if (m->failure) return tally_pg_failure(world);
    if (m->leaving) return TALLY_FAIL(OPTION, "this rank has left its process groups");
    w->transfers.signature = signature_of(w->group, &w->call, w->outputs);
    record(w);
    *world->unfinished_end = w;
    world->unfinished_end = &w->next;
    tally_pg_advance(world);
    try_to_finish(w);
    if (world->unfinished && world->task.done && tally_task_start(&world->task))
        tally_messenger_fail(&world->messenger, TALLY_MEMORY, "%s",
                             tally_error_sentence());
    return TALLY_OK;
}

tally_status tally_pg_start(tally_pg *group, const tally_pg_call *call,
                            const tally_pg_buffer *inputs,
                            const tally_pg_buffer *outputs, tally_pg_work **work)
{
    *work = NULL;
    TALLY_TRY(tally_pg_call_check(call, inputs, outputs, group->rank, group->size));
    size_t in = (size_t)call->input_count, out = (size_t)call->output_count;
    tally_pg_work *w = calloc(1, sizeof *w + (in + out) * sizeof *inputs);

    if (!w)
        return TALLY_FAIL(MEMORY, "no memory to start %s",
                          tally_pg_kind_name(call->kind));
    w->group = group;
    w->call = *call;
    w->transfers.awaited = TALLY_ANY;
    w->report_after = group->world->comm->patience;
    w->outputs = w->inputs + in;
    if (in) memcpy(w->inputs, inputs, in * sizeof *inputs);
    if (out) memcpy(w->inputs + in, outputs, out * sizeof *outputs);

    tally_pg_lock(group->world);
    tally_status status = enqueue(w);
    tally_pg_unlock(group->world);
    if (status)
        free(w);
    else
        *work = w;
    return status;
}

/* ---- wait ---- */

/* The operation that has to finish first: w, or the collective that runs before it. */
static const tally_pg_work *blocker_of(const tally_pg_work *w)
{
    const tally_pg_work *first = w->group->world->unfinished;

    if (may_run(w)) return w;
    while (first->group != w->group || !is_collective(first))
        first = first->next;
    return first;
}

static void describe_call(const tally_pg_work *w, char *text, size_t capacity,
                          size_t *used)
{
    const tally_pg *g = w->group;
    char call[TALLY_PG_SIGNATURE_TEXT];

    tally_pg_signature_print(&w->transfers.signature, call);
    tally_text_append(text, capacity, used, "%s", call);
    if (g->size == g->world->comm->size) return;
    tally_text_append(text, capacity, used, " in the group of ranks");
    for (int r = 0; r < g->size && r < LISTED_RANKS; r++)
        tally_text_append(text, capacity, used, "%s %d", r ? "," : "", g->ranks[r]);
    if (g->size > LISTED_RANKS) tally_text_append(text, capacity, used, ", ...");
}

void tally_pg_describe(tally_pg_work *work, char *text, size_t capacity)
{
    tally_pg_world *world = work->group->world;
    size_t used = 0;
    bool never;

    tally_pg_lock(world);
    const tally_pg_work *w = work->done ? work : blocker_of(work);
    int peer = tally_messenger_awaited(&world->messenger, &w->transfers, &never);

    tally_text_append(text, capacity, &used, "rank %d is waiting for ",
                      world->comm->rank);
    if (peer == TALLY_ANY)
        tally_text_append(text, capacity, &used, "any rank in ");
    else
        tally_text_append(text, capacity, &used, "rank %d in ", peer);
    describe_call(w, text, capacity, &used);
    tally_pg_unlock(world);
}

static bool all_others_left(const tally_pg *g)
{
    for (int r = 0; r < g->size; r++)
        if (r != g->rank && !g->world->messenger.has_left[g->ranks[r]]) return false;
    return true;
}

/* Returns the rank that w waits for; fails the world if that rank will never send. */
static int check_peers(const tally_pg_work *w)
{
    tally_messenger *m = &w->group->world->messenger;
    char call[DESCRIPTION_BYTES];
    size_t used = 0;
    bool never;
    int peer = tally_messenger_awaited(m, &w->transfers, &never);

    if (!never && !(peer == TALLY_ANY && m->left_count && all_others_left(w->group)))
        return peer;
    describe_call(w, call, sizeof call, &used);
    if (never)
        tally_messenger_fail(m, TALLY_NETWORK,
                             "rank %d has exited, but rank %d needs it for %s", peer,
                             m->comm->rank, call);
    else
        tally_messenger_fail(m, TALLY_NETWORK,
                             "all other ranks have exited, but rank %d waits in %s",
                             m->comm->rank, call);
    return peer;
}

/* The watchdog knows the collectives of the recorded group only. */
static void report_stall(tally_pg_work *w, double waited)
{
    tally_pg_world *world = w->group->world;
    char description[DESCRIPTION_BYTES], message[DESCRIPTION_BYTES + 32];

    if (w->record.what && tally_watch_ask(world->comm)) return;
    if (!world->report) return;
    tally_pg_describe(w, description, sizeof description);
    snprintf(message, sizeof message, "after %s s, %s", TALLY_DIGITS(waited, 3),
             description);
    world->report(world->context, message);
}

typedef struct wait_state {
    bool blocks, done, stalled;
    double now, idle, waited;
} wait_state;

static double waiting_time(tally_comm *c)
{
    return c->ops->spend ? tally_now(c) : tally_running_seconds();
}

static tally_status poll_once(tally_pg_work *w, wait_state *s)
{
    tally_pg_world *world = w->group->world;
    const tally_messenger *m = &world->messenger;
    double before = s->now;

    if (!w->done) tally_pg_advance(world);
    s->done = w->done;
    if (w->done) {
        tally_tell_go_on(world->comm);
        return TALLY_OK;
    }
    int peer = check_peers(blocker_of(w));
    if (m->failure) return tally_pg_failure(world);
    if (!s->blocks) return TALLY_OK;

    tally_tell_wait(world->comm, peer, GROUP_HEADER_TAG);
    s->now = waiting_time(world->comm);
    s->idle = tally_idle_seconds(&w->idle, s->now);
    /* Within a host each poll may copy a part of a long message, which MPI does not report. */
    if (world->comm->nodes == 1)
        s->idle -= (double)tally_messenger_bytes_in_flight(m) / MIN_BYTES_PER_SECOND;
    s->waited = w->waited += s->now - before;
    s->stalled = w->report_after > 0 && w->waited >= w->report_after;
    if (s->stalled) w->report_after *= 2;
    return TALLY_OK;
}

tally_status tally_pg_wait(tally_pg_work *work, double seconds, bool *done)
{
    tally_pg_world *world = work->group->world;
    const double start = waiting_time(world->comm);
    wait_state s = {.blocks = seconds > 0, .now = start};

    for (;;) {
        tally_pg_lock(world);
        tally_status status = poll_once(work, &s);
        tally_pg_unlock(world);

        *done = s.done;
        if (status || s.done) return status;
        if (s.stalled) report_stall(work, s.waited);
        if (s.now - start >= seconds) return TALLY_OK;
        tally_pg_pause(world, s.idle);
    }
}

int tally_pg_source(const tally_pg_work *work)
{
    int rank = work->group->size - 1;

    while (rank >= 0 && work->group->ranks[rank] != work->transfers.source)
        rank--;
    return rank;
}

void tally_pg_release(tally_pg_work *work)
{
    if (!work) return;
    tally_pg_world *world = work->group->world;

    tally_pg_lock(world);
    work->released = true;
    if (work->done) {
        tally_pg_work **at = &world->finished;

        while (*at != work)
            at = &(*at)->next;
        *at = work->next;
        free(work);
    }
    tally_pg_unlock(world);
}

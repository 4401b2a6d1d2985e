/* comm.c — the calls of comm.h: what all members share.
 *
 * Each call counts the traffic of its channel (tag / 4096), reports waits that last too
 * long, and passes on to the member's table.  Whoever watches a comm hears by hooks
 * (comm.h) what it waits for. */

#include "comm/comm.h"

#include "base/allocation.h"
#include "base/digits.h"
#include "base/system/running_clock.h"
#include "comm/job_ranks.h"
#include "comm/nodes.h"
#include "comm/pieces.h"
#include "comm/progress.h"
#include "comm/tags.h"
#include "comm/usage.h"
#include "comm/watch_loans.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static tally_traffic *traffic_of(tally_comm *c, int tag)
{
    assert(tag >= 0 && tag < CALL_TAGS_END);
    return &c->traffic[tag_channel(tag)];
}

tally_link tally_comm_link(const tally_comm *c, int rank)
{
    if (c->nodes == 1 || rank == c->rank || !c->ops->host_of) return TALLY_NEAR;
    if (c->nodes == c->size) return TALLY_AWAY;
    return c->ops->host_of(c, rank) == c->host ? TALLY_NEAR : TALLY_AWAY;
}

static void count_sent(tally_comm *c, int to, int tag, uint64_t bytes, bool is_modeled)
{
    tally_traffic *traffic = traffic_of(c, tag);
    const tally_meter *m = &c->meter[tag_channel(tag)];
    tally_link link = tally_comm_link(c, to);

    comm_usage_count(c, (comm_message){to, tag, bytes, link, is_modeled});
    traffic->bytes_sent += bytes;
    traffic->messages_sent++;
    if (link == TALLY_AWAY) traffic->sent_away += bytes;
    if (m->count)
        m->sent[(size_t)(tag % TALLY_TAG(1, 0) / 2) % m->count][link] += bytes;
}

static void count_received(tally_comm *c, int from, int tag, uint64_t bytes,
                           bool is_modeled)
{
    tally_traffic *traffic = traffic_of(c, tag);
    const tally_link link = tally_comm_link(c, from);

    comm_usage_count_received(c, (comm_message){from, tag, bytes, link, is_modeled});
    traffic->bytes_received += bytes;
    if (link == TALLY_AWAY) traffic->received_away += bytes;
    traffic->messages_received++;
}

/* Within a node a handshake costs nothing. */
static tally_request request_for(const tally_comm *c, int peer, int tag, size_t bytes,
                                 size_t piece)
{
    tally_request r = {.peer = peer, .tag = tag, .bytes = bytes};

    if (piece && tally_comm_link(c, peer) == TALLY_AWAY)
        r.room[TALLY_REQUEST_PIECE] = piece;
    return r;
}

_Thread_local double *comm_call_seconds;

/* sign: -1 before a call, and 1 after it. */
static void time_call(tally_comm *c, double sign)
{
    if (comm_call_seconds && c->usage && c->usage->activity == COMM_GRADIENTS)
        *comm_call_seconds += sign * tally_now(c);
}

static tally_status start_send(tally_comm *c, const void *p, tally_request *r)
{
    time_call(c, -1);
    TALLY_TRY(c->ops->isend(c, r->peer, r->tag, p, r->bytes, r));
    time_call(c, 1);
    r->active = true;
    return TALLY_OK;
}

static tally_status start_receive(tally_comm *c, void *p, tally_request *r)
{
    r->is_receive = true;
    TALLY_TRY(c->ops->irecv(c, r->peer, r->tag, p, r->bytes, r));
    r->active = true;
    return TALLY_OK;
}

tally_status tally_raw_isend(tally_comm *c, int to, int tag, const void *p, size_t n,
                             tally_request *r)
{
    *r = request_for(c, to, tag, n, 0);
    return start_send(c, p, r);
}

tally_status tally_raw_irecv(tally_comm *c, int from, int tag, void *p, size_t most,
                             tally_request *r)
{
    *r = request_for(c, from, tag, most, 0);
    return start_receive(c, p, r);
}

tally_status tally_isend_pieces(tally_comm *c, int to, int tag, const void *p, size_t n,
                                size_t piece, tally_request *r)
{
    assert(!r->active && to >= 0 && to < c->size);
    TALLY_SCOPED_PROGRESS(c);
    *r = request_for(c, to, tag, n, piece);
    TALLY_TRY(start_send(c, p, r));
    count_sent(c, to, tag, n, false);
    return TALLY_OK;
}

tally_status tally_irecv_pieces(tally_comm *c, int from, int tag, void *p, size_t most,
                                size_t piece, tally_request *r)
{
    assert(!r->active && from >= TALLY_ANY && from < c->size && tag >= 0);
    TALLY_SCOPED_PROGRESS(c);
    *r = request_for(c, from, tag, most, piece);
    return start_receive(c, p, r);
}

tally_status tally_isend(tally_comm *c, int to, int tag, const void *p, size_t n,
                         tally_request *r)
{
    return tally_isend_pieces(c, to, tag, p, n, 0, r);
}

tally_status tally_irecv(tally_comm *c, int from, int tag, void *p, size_t most,
                         tally_request *r)
{
    return tally_irecv_pieces(c, from, tag, p, most, 0, r);
}

static bool tells(const tally_comm *c)
{
    return c->stalled && c->patience > 0 && isfinite(c->patience);
}

/* self and sim find a deadlock at once and say who waits for whom; a deadline of ours
 * would keep them from it. */
static bool may_stall(const tally_comm *c)
{
    return (tells(c) || c->limit > 0) && c->ops != &tally_comm_self && !c->ops->spend;
}

void tally_count_written(tally_comm *c, int to, int tag, size_t bytes)
{
    TALLY_SCOPED_PROGRESS(c);
    count_sent(c, to, tag, bytes, true);
}

void tally_count_read(tally_comm *c, int from, int tag, size_t bytes)
{
    TALLY_SCOPED_PROGRESS(c);
    count_received(c, from, tag, bytes, true);
}

tally_status tally_native_sum(tally_comm *c, int tag, tally_real *v, size_t n,
                              tally_request *r)
{
    double start = tally_now(c);

    *r = (tally_request){.peer = TALLY_ANY, .tag = tag, .bytes = n * sizeof *v};
    tally_tell_wait(c, TALLY_ANY, tag);
    tally_status status = c->ops->isum(c, v, n, r);
    tally_tell_go_on(c);
    TALLY_TRY(status);
    r->active = true;
    /* A library that blocks here lets nobody look at the clock before it is over. */
    double lasted = tally_now(c) - start;
    if (tells(c) && may_stall(c) && lasted > c->patience)
        c->stalled(c->stalled_context, c, TALLY_ANY, tag, lasted);
    return TALLY_OK;
}

/* r is done: what it was goes to *note, and into the count of what has come in. */
static void finish(tally_comm *c, tally_request *r, tally_note *note)
{
    r->active = false;
    if (!r->is_receive) {
        *note = (tally_note){r->peer, r->tag, r->bytes};
        return;
    }
    r->bytes = note->bytes;
    count_received(c, note->peer, r->tag, note->bytes, false);
}

tally_status tally_test(tally_comm *c, tally_request *r, bool *done, tally_note *note)
{
    tally_note mine;

    *done = true;
    if (!r->active) return TALLY_OK;
    if (!note) note = &mine;
    TALLY_SCOPED_PROGRESS(c);
    time_call(c, -1);
    tally_status status = c->ops->test(c, r, done, note);
    time_call(c, 1);
    if (!status && *done) finish(c, r, note);
    TALLY_TRY(status);
    return TALLY_OK;
}

static const tally_request *first_active(tally_request *const *r, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (r[i]->active) return r[i];
    return NULL;
}

static tally_status give_up(const tally_comm *c, const tally_request *r, double lasted)
{
    char who[32] = "any rank";

    if (r->peer >= 0) snprintf(who, sizeof who, "rank %d", tally_job_rank(c, r->peer));
    return TALLY_FAIL(
        NETWORK,
        "no message from %s for %s s: a rank has failed or is unreachable, and the "
        "run ends",
        who, TALLY_DIGITS(lasted, 3));
}

/* Waits in stretches of 1, 1, 2, 4, ... times the comm's patience, up to its limit,
 * which alone counts where nobody is told. */
static tally_status wait_reporting(tally_comm *c, tally_request *const *r, size_t n,
                                   double deadline, int *which, tally_note *note)
{
    const tally_request *first = first_active(r, n);
    const double start = tally_now(c), tick = TALLY_CLOCK_TICK_MS / 1e3;
    const double first_stretch = tells(c) ? c->patience : c->limit;
    /* Most waits end without waking up for the clock, which at worst misses this part. */
    double slice = fmin(first_stretch, c->limit > 0 ? c->limit : first_stretch) / 4;

    for (double lasted = first_stretch;; lasted *= 2) {
        bool last = c->limit > 0 && lasted >= c->limit;
        if (last) lasted = c->limit;
        do {
            const double until = /* simulated time has no suspensions */
                fmin(deadline, c->ops->spend ? start + lasted : tally_now(c) + slice);

            TALLY_TRY(c->ops->wait_some(c, r, n, until, which, note));
            if (*which >= 0 || until >= deadline) return TALLY_OK;
            slice = fmin(slice, tick);
        } while (!c->ops->spend && tally_running_part(tally_now(c) - start) < lasted);
        if (tells(c))
            c->stalled(c->stalled_context, c, first->peer, first->tag, lasted);
        if (last) return give_up(c, first, lasted);
    }
}

/* Receives say more of whom it waits for than sends do. */
static void watch_wait(const tally_comm *c, tally_request *const *r, size_t n)
{
    size_t k = 0;

    if (!c->watch) return;
    while (k < n && !(r[k]->active && r[k]->is_receive))
        k++;
    const tally_request *first = k < n ? r[k] : first_active(r, n);
    if (first) tally_tell_wait(c, first->peer, first->tag);
}

tally_status tally_wait_some(tally_comm *c, tally_request *const *r, size_t n,
                             double deadline, int *which, tally_note *note)
{
    tally_note mine;

    *which = -1;
    if (!first_active(r, n)) return TALLY_OK;
    if (!note) note = &mine;
    TALLY_SCOPED_PROGRESS(c);
    bool waits = deadline > 0; /* else it only looks */
    if (waits) watch_wait(c, r, n);
    if (!waits) time_call(c, -1);
    tally_status status = may_stall(c)
                              ? wait_reporting(c, r, n, deadline, which, note)
                              : c->ops->wait_some(c, r, n, deadline, which, note);
    if (!waits) time_call(c, 1);
    if (waits) tally_tell_go_on(c);
    if (!status && *which >= 0) finish(c, r[*which], note);
    TALLY_TRY(status);
    return TALLY_OK;
}

tally_status tally_wait(tally_comm *c, tally_request *r, tally_note *note)
{
    int which;

    return tally_wait_some(c, &r, 1, (double)INFINITY, &which, note);
}

void tally_abandon(tally_comm *c, tally_request *r)
{
    TALLY_SCOPED_PROGRESS(c);
    if (r->active) c->ops->abandon(c, r);
    r->active = false;
}

/* ---- the rest ---- */

int tally_comm_rank(const tally_comm *c)
{
    return c->rank;
}

int tally_comm_size(const tally_comm *c)
{
    return c->size;
}

int tally_comm_node_rank(const tally_comm *c)
{
    return c->node_rank;
}

int tally_comm_node_size(const tally_comm *c)
{
    return c->node_size;
}

void tally_comm_close(tally_comm *sub)
{
    if (!sub) return;
    const tally_about *opened = sub->opened;
    void *options = sub->own_options;
    tally_comm under = {.progress = opened ? NULL : sub->progress};

    watch_loans_forget(sub);
    comm_usage_release(sub);
    if (!opened) tally_progress_part(sub);
    free(sub->waited);
    tally_nodes_close(sub->topology);
    tally_progress_enter(&under);
    sub->ops->close(sub);
    tally_progress_leave(&under);
    if (opened) tally_options_close(opened, options);
}

tally_status tally_share(tally_comm *c, size_t bytes, tally_window **w)
{
    if (!c->ops->share)
        return TALLY_FAIL(UNSUPPORTED,
                          "comm %s does not support shared memory between ranks",
                          c->ops->about.name);
    TALLY_SCOPED_PROGRESS(c);
    tally_tell_wait(c, TALLY_ANY, TALLY_TAG(TALLY_CONTROL, TALLY_OWN_SHARE));
    tally_status status = c->ops->share(c, bytes, w);
    tally_tell_go_on(c);
    return status;
}

void tally_unshare(tally_comm *c, tally_window *w)
{
    if (w) c->ops->unshare(c, w);
}

tally_status tally_comm_explore(tally_comm *c)
{
    if (c->topology) return TALLY_OK;
    TALLY_SCOPED int *hosts = calloc((size_t)c->size, sizeof *hosts);
    if (!hosts) return TALLY_FAIL(MEMORY, "no memory for %d hosts", c->size);
    for (int r = 0; r < c->size && c->ops->host_of; r++)
        hosts[r] = c->ops->host_of(c, r);
    return tally_nodes_open(&c->topology, hosts, c->size);
}

double tally_now(tally_comm *c)
{
    return c->ops->now(c);
}

void tally_spend(tally_comm *c, double seconds)
{
    if (c->ops->spend) c->ops->spend(c, seconds);
}

void tally_abort(tally_comm *c, int code)
{
    if (c->watch) tally_hooks_of(c)->end(c);
    c->ops->abort(c, code);
}

/* failure_detection.c — lost workers, and workers that return.
 *
 *     no heartbeat for --stall-timeout    the worker is lost; others get its samples
 *     pushes again                        it rejoins with the state that it has
 *
 * Where a firewall drops all heartbeats, a worker is lost when it is quiet for that long, and for
 * four times as long as ever before.
 *
 * With several servers, server 0 decides and the others follow: a lost worker's pushes
 * count as far as server 0 received them.  Its last gradients may have updated only some
 * slices.  With several servers a loss ends the run if they aggregate gradients, since
 * they would have to reassign its work identically, or if workers are also servers. */

#include "base/digits.h"
#include "base/scalar.h"
#include "base/system/running_clock.h"
#include "data/shards.h"
#include "train/server/store/serve.h"

#include <math.h>
#include <string.h>

static void lose(tally_store *s, tally_client *p)
{
    p->presence = LOST;
    p->tale->lost = true;
    s->tale->lost++;
    for (int k = 0; k < p->pending && tally_store_coordinates(s); k++) {
        const tally_reply *assigned = &tally_client_assignment(p, k)->reply;

        tally_tickets_give_back(&s->tickets, tally_reply_turn(assigned));
        if (tally_server_deals_parts(s->job)) tally_store_return_batches(s, assigned);
    }
    if (s->consistency->need) tally_store_cover_for_lost(s);
}

/* It goes on with the tickets that it holds; its clock must not hold the others up. */
static void welcome(tally_store *s, tally_client *p)
{
    uint64_t slowest = tally_store_slowest(s);

    p->assigned_batches = tally_max(p->assigned_batches, fair_share_fewest_batches(s));
    p->presence = p->pending ? WORKING : WAITING;
    p->tale->lost = false;
    s->tale->lost--;
    s->tale->returned++;
    if (p->clock < slowest) p->clock = slowest;
    p->dealt = tally_store_step(s) + 1;
}

static tally_status record_event(tally_store *s, tally_arrival_kind kind,
                                 const tally_client *p)
{
    return tally_arrivals_note(&s->arrivals,
                               (tally_arrival){kind, (int)(p - s->clients)});
}

/* Server 0 informs the other servers. */
static tally_status announce_loss(tally_store *s, const tally_client *p, bool back)
{
    loss_note note = {.taken = p->taken,
                      .clock = p->clock,
                      .worker = (int32_t)(p - s->clients),
                      .back = back};

    memcpy(note.last, p->last, sizeof note.last);
    return tally_store_tell_servers(s, &s->wire->losses, &note);
}

/* A push of a lost worker that reached server 0 but not this server counts as done: it
 * will not arrive.  A worker that has returned may push here before the notice
 * arrives. */
tally_status tally_store_follow_loss(tally_store *s)
{
    loss_note note = s->wire->loss;
    tally_client *p = &s->clients[note.worker];

    s->changed = true;
    TALLY_TRY(tally_store_expect_note(s, &s->wire->losses));
    if (note.back) {
        welcome(s, p);
        if (p->clock < note.clock) p->clock = note.clock;
        return TALLY_OK;
    }
    for (; p->taken < note.taken; p->taken++)
        tally_tickets_settle(&s->tickets, note.last[p->taken % IN_FLIGHT_MAX]);
    lose(s, p);
    return TALLY_OK;
}

static bool can_lose_worker(const tally_store *s)
{
    const server_job *job = s->job;

    return s->servers == 1 ||
           (!s->consistency->need && job->servers + job->workers <= job->comm->size);
}

tally_status tally_store_give_up(tally_store *s, tally_client *p)
{
    if (!can_lose_worker(s))
        return TALLY_FAIL(
            NETWORK,
            "worker rank %d has been silent for %s s; with %d servers that %s the "
            "run cannot continue without it (with servers=1 it can); use --resume",
            p->tale->rank, TALLY_DIGITS(s->job->patience, 3), s->servers,
            s->consistency->need ? "aggregate gradients" : "are also workers");
    lose(s, p);
    s->changed = true;
    TALLY_TRY(announce_loss(s, p, false));
    TALLY_TRY(record_event(s, TALLY_LOST, p));
    tally_store_warn(
        s, "worker rank %d has been silent for %s s: it counts as lost, and %s",
        p->tale->rank, TALLY_DIGITS(s->job->patience, 3),
        tally_sampler_is_partitioned(s->job->sampler) && !s->consistency->need
            ? "the run continues without its part of --shards, which the model may forget"
            : "its samples go to the other workers");
    if (tally_store_present(s) == 0)
        return TALLY_FAIL(NETWORK,
                          "every worker has been silent for %s s: no worker is left",
                          TALLY_DIGITS(s->job->patience, 3));
    return TALLY_OK;
}

static bool is_silent(const tally_store *s, const tally_client *p)
{
    enum { QUIET_FACTOR = 4 };

    if (!tally_watch_lacks_heartbeats(s->job->comm, p->rank))
        return tally_server_is_silent(s->job, p->rank, p->heard);
    if (s->reporting) return false; /* the server may not be listening */
    const double heard = fmax(p->heard, s->listens_since);
    const double quiet = tally_store_now(s) - heard;

    return tally_server_is_silent(s->job, p->rank, heard) ||
           (p->max_quiet > 0 &&
            (s->job->comm->ops->spend ? quiet : tally_running_part(quiet)) >=
                fmax(s->job->patience, QUIET_FACTOR * p->max_quiet));
}

tally_status tally_store_look_for_silence(tally_store *s)
{
    if (s->arrivals.replays) return TALLY_OK;
    if (!tally_store_coordinates(s) && can_lose_worker(s)) return TALLY_OK;
    /* This runs after every message, so it reads the clock once, not for each worker. */
    const double now = tally_store_now(s);

    for (tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (p->presence == WORKING && now - p->heard >= s->job->patience &&
            is_silent(s, p))
            return tally_store_give_up(s, p);
    return TALLY_OK;
}

tally_status tally_store_take_back(tally_store *s, tally_client *p)
{
    welcome(s, p);
    s->changed = true;
    TALLY_TRY(announce_loss(s, p, true));
    tally_store_warn(s, "rank %d has responded again and rejoins the run",
                     p->tale->rank);
    return record_event(s, TALLY_BACK, p);
}

tally_status tally_store_heard(tally_store *s, tally_client *p)
{
    const double now = tally_store_now(s);

    if (p->presence != WAITING) p->max_quiet = fmax(p->max_quiet, now - p->heard);
    p->heard = now;
    if (p->presence != LOST || s->arrivals.replays) return TALLY_OK;
    return tally_store_coordinates(s) ? tally_store_take_back(s, p) : TALLY_OK;
}

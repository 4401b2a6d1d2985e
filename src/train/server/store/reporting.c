/* reporting.c — serves the workers while the run saves or evaluates a step (train/common/serving.h).
 *
 * Server 0 stops at the step of the next checkpoint or validation, which would otherwise get later
 * weights.  So the workers wait only for a save that lasts until then. */

#include "train/server/store/serve.h"

#include <math.h>

static bool may_serve(const tally_store *s)
{
    const uint64_t done = step_reporter_done(&s->reporter);

    return !s->failure &&
           (!tally_store_coordinates(s) ||
            tally_store_step(s) < step_reporter_next_snapshot(&s->reporter, done));
}

static void keep_failure(tally_store *s, tally_status status)
{
    if (!status) return;
    s->failure = status;
    tally_error_save(&s->error);
    tally_error_clear();
}

/* Synchronous workers wait until their step is copied, and any may wait for a lost one. */
static void release_workers(tally_store *s)
{
    if (!s->failure) keep_failure(s, tally_store_tick(s, false));
}

/* A busy server always has another message, so after the deadline it takes only one push per worker. */
static double serve(void *context, double seconds)
{
    tally_store *s = context;
    const double deadline = tally_store_now(s) + seconds;
    uint64_t pushes = s->tale->pushes;

    release_workers(s);
    while (may_serve(s) && tally_store_watch(s, s->wire->watched) > 0) {
        const bool waits = tally_store_now(s) < deadline;
        bool any = false;

        if (waits) pushes = s->tale->pushes;
        keep_failure(s, tally_store_wait(s, waits ? deadline : 0, &any));
        release_workers(s);
        if (!waits && (!any || s->tale->pushes - pushes >= (uint64_t)s->count)) break;
    }
    return fmax(deadline - tally_store_now(s), 0);
}

static tally_status await_request(tally_store *s, tally_request *r)
{
    tally_request **list = s->wire->watched;

    list[0] = r;
    while (r->active) {
        const size_t count = may_serve(s) ? tally_store_watch(s, list + 1) : 0;
        const double begin = tally_store_now(s);
        tally_note note;
        int which;

        TALLY_TRY(tally_wait_some(s->job->comm, list, count + 1, (double)INFINITY,
                                  &which, &note));
        s->idle += tally_store_now(s) - begin;
        if (which > 0) keep_failure(s, tally_store_take(s, (size_t)which - 1, &note));
    }
    return TALLY_OK;
}

/* The dissemination barrier: in each round, a server signals the one at twice the last distance. */
static tally_status barrier(void *context)
{
    tally_store *s = context;
    tally_request in = {0}, out = {0};
    tally_status status = TALLY_OK;

    for (int distance = 1; distance < s->servers && !status; distance *= 2) {
        const int from = (s->index + s->servers - distance) % s->servers,
                  to = (s->index + distance) % s->servers;

        status = tally_server_receive(s->job, from, TAG_BARRIER, NULL, 0, &in);
        if (!status) status = tally_server_send(s->job, to, TAG_BARRIER, NULL, 0, &out);
        if (!status) status = await_request(s, &in);
        if (!status) status = await_request(s, &out);
    }
    tally_abandon(s->job->comm, &in);
    tally_abandon(s->job->comm, &out);
    return status;
}

trainer_serving tally_store_serving(tally_store *s)
{
    return (trainer_serving){serve, barrier, s};
}

/* replay.c — replays a recorded order of arrivals instead of the actual one. */

#include "train/server/store/serve.h"

static tally_status apply_event(tally_store *s, const tally_arrival *event,
                                tally_client *p)
{
    s->arrivals.next++;
    if (event->kind == TALLY_PUSHED)
        return tally_store_take_push(s, p, (uint32_t)event->in_flight);
    return event->kind == TALLY_BACK ? tally_store_take_back(s, p)
                                     : tally_store_give_up(s, p);
}

/* A run that stops deals no more batches, and so leaves the recorded order. */
static tally_status take_ready_pushes(tally_store *s)
{
    for (tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (p->ready) TALLY_TRY(tally_store_take_push(s, p, p->push.in_flight));
    return TALLY_OK;
}

tally_status tally_store_replay(tally_store *s)
{
    const tally_arrival *next;

    while (!s->is_interrupted && (next = tally_arrivals_next(&s->arrivals))) {
        tally_client *p = &s->clients[next->worker];
        bool works = p->presence == WORKING;

        if (next->kind == TALLY_PUSHED && works && !p->ready) return TALLY_OK;
        if ((next->kind == TALLY_BACK) == works)
            return TALLY_FAIL(
                MISMATCH,
                "the recording does not match this run: its event %zu is for worker "
                "%d, which has nothing to push at that point",
                s->arrivals.next + 1, next->worker);
        TALLY_TRY(apply_event(s, next, p));
        TALLY_TRY(tally_store_answer(s));
    }
    if (s->is_interrupted) return take_ready_pushes(s);
    if (tally_store_anyone_works(s))
        return TALLY_FAIL(MISMATCH,
                          "the recording ends after %zu events, before this run "
                          "does: it had fewer steps, or was stopped",
                          s->arrivals.count);
    return TALLY_OK;
}

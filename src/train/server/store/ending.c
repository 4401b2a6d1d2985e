/* ending.c — how a server ends its workers, in the states of protocol.h.  steps.c leads it. */

#include "model/buffers.h"
#include "train/server/store/serve.h"

#include <stdio.h>

/* ---- RUNNING ---- */

void tally_store_interrupt(tally_store *s)
{
    if (s->phase == RUNNING) s->phase = DRAINING;
    s->is_interrupted = !tally_store_ended_early(s);
    s->changed = true;
}

tally_status tally_store_note_divergence(tally_store *s, tally_status status)
{
    if (status != TALLY_DIVERGED || s->job->options->has_program_loops) return status;
    if (!s->divergence[0])
        snprintf(s->divergence, sizeof s->divergence, "%s", tally_error_sentence());
    tally_error_clear();
    if (tally_store_coordinates(s)) tally_store_interrupt(s);
    return TALLY_OK;
}

/* ---- DRAINING ---- */

static tally_status send_end(tally_store *s, tally_client *p, tally_assignment *a)
{
    a->reply = (tally_reply){
        .end = 1, .remember = s->awaits_state, .lost = (uint16_t)s->tale->lost};
    return tally_server_send(s->job, p->rank, TAG_REPLY, &a->reply, sizeof a->reply,
                             &a->sends[SEND_NOTE]);
}

tally_status tally_store_end_workers(tally_store *s)
{
    if (s->phase == RUNNING && s->tickets.settled == s->tickets.end)
        s->phase = DRAINING;
    if (s->phase == RUNNING || !tally_store_coordinates(s) ||
        tally_store_anyone_works(s))
        return TALLY_OK;
    if (s->phase == DRAINING) {
        s->phase = CLOSING;
        s->awaits_state = tally_recall_asks_at_the_end(s);
    }
    for (tally_client *p = s->clients; p < s->clients + s->count; p++) {
        if (p->presence != WAITING) continue;
        TALLY_TRY(send_end(s, p, tally_client_assignment(p, 0)));
        p->presence = ENDED;
    }
    return TALLY_OK;
}

/* ---- CLOSED ---- */

/* A lost worker gets the end too, in case it returns, unless an earlier reply is still under way. */
static tally_status complete_replies(tally_store *s, tally_client *p)
{
    tally_comm *c = s->job->comm;
    bool is_sent;

    if (p->presence == LOST) {
        c->ragged = true;
        TALLY_TRY(tally_test(c, &p->newest->sends[SEND_NOTE], &is_sent, NULL));
        return is_sent ? send_end(s, p, p->newest) : TALLY_OK;
    }
    for (int k = 0; k < SENDS * p->capacity; k++) {
        tally_request *r = &p->assignments[k / SENDS].sends[k % SENDS];

        TALLY_TRY(tally_wait_while_alive(c, r, s->job->patience));
        c->ragged |= r->active;
    }
    return TALLY_OK;
}

tally_status tally_store_finish(tally_store *s)
{
    const server_job *job = s->job;
    const double seconds = tally_store_now(s) - s->reporter.begun;

    for (tally_client *p = s->clients; p < s->clients + s->count; p++)
        TALLY_TRY(complete_replies(s, p));
    for (int r = 1; r < s->servers; r++)
        TALLY_TRY(tally_wait(job->comm, &s->wire->steps.out[r], NULL));
    TALLY_TRY(step_reporter_close(&s->reporter));
    TALLY_TRY(tally_arrivals_finish(&s->arrivals));
    /* An early stop ends with what was evaluated, without the pushes that came since. */
    if (tally_store_ended_early(s))
        tally_buffers_restore(job->f, job->learner->buffers.mean);
    else
        TALLY_TRY(tally_store_snapshot(s));
    return tally_store_sum_up(s, seconds);
}

/* failure_detection.c — who is silent, and who speaks again.
 *
 *     silent for --patience      lost: its rows go to the others
 *     speaks again               goes on working with what it holds
 *
 * Of several servers the first says who is lost, and the others follow: what counts of
 * that worker is what server 0 had of it.  Its last gradient may have moved some slices
 * and not others.  Not when servers gather gradients, for they would have to deal alike
 * what it held, nor when the rank was a server as well. */

#include "base/status.h"
#include "train/server/serve.h"

#include <stdio.h>

tally_status tally_store_beat(tally_store *s)
{
    double time = tally_store_now(s);

    if (time - s->beaten < tally_store_patience(s) / BEATS_PER_PATIENCE)
        return TALLY_OK;
    s->beaten = time;
    for (int m = 0; m < s->count; m++) {
        tally_client *p = &s->clients[m];
        bool done;

        TALLY_TRY(tally_test(s->run->comm, &p->beat_out, &done, NULL));
        if (p->presence == LOST || p->presence == GONE || !done) continue;
        TALLY_TRY(tally_isend(s->run->comm, p->rank, TALLY_TAG(TALLY_CONTROL, TAG_BEAT),
                              &s->wire->nothing, 0, &p->beat_out));
    }
    return TALLY_OK;
}

static tally_status note(tally_store *s, tally_arrival_kind kind, const tally_client *p)
{
    return tally_arrivals_note(&s->arrivals, kind, (int)(p - s->clients));
}

/* Of server 0: to the others. */
static tally_status tell_loss(tally_store *s, const tally_client *p, bool back)
{
    struct tally_wire *w = s->wire;
    tally_comm *c = s->run->comm;

    for (int r = 1; r < s->servers; r++) {
        TALLY_TRY(tally_wait(c, &w->loss_out[r], NULL));
        w->losses_sent[r] = (loss_note){.taken = p->taken,
                                        .ticket = p->last,
                                        .clock = p->clock,
                                        .worker = (int32_t)(p - s->clients),
                                        .back = back};
        TALLY_TRY(tally_isend(c, r, TALLY_TAG(TALLY_CONTROL, TAG_LOSS),
                              &w->losses_sent[r], sizeof *w->losses_sent,
                              &w->loss_out[r]));
    }
    return TALLY_OK;
}

tally_status tally_store_expect_loss(tally_store *s)
{
    return tally_irecv(s->run->comm, 0, TALLY_TAG(TALLY_CONTROL, TAG_LOSS),
                       &s->wire->loss, sizeof s->wire->loss, &s->wire->loss_in);
}

/* What server 0 had of a lost worker and we had not counts as done: it will not come.
 * Who is back may have pushed to us before we hear of it. */
tally_status tally_store_follow_loss(tally_store *s)
{
    loss_note note = s->wire->loss;
    tally_client *p = &s->clients[note.worker];
    tally_presence before = p->presence;

    s->changed = true;
    TALLY_TRY(tally_store_expect_loss(s));
    if (note.back) {
        tally_store_welcome(s, p);
        if (before != LOST) p->presence = before;
        if (p->clock < note.clock) p->clock = note.clock;
        return TALLY_OK;
    }
    if (p->taken < note.taken) {
        tally_tickets_settle(&s->tickets, note.ticket);
        p->taken = note.taken;
    }
    tally_store_lose(s, p);
    return TALLY_OK;
}

/* Whether the run can do without a worker. */
static bool may_lose(const tally_store *s)
{
    const tally_run *run = s->run;

    return s->servers == 1 ||
           (!s->consistency->need && run->holders + run->workers <= run->comm->size);
}

tally_status tally_store_give_up(tally_store *s, tally_client *p)
{
    char sentence[256];

    if (!may_lose(s))
        return TALLY_FAIL(
            NETWORK,
            "worker rank %d has been silent for %.3g s; with %d servers that %s a "
            "run does not go on without it (servers=1 does)",
            p->rank, tally_store_patience(s), s->servers,
            s->consistency->need ? "gather gradients" : "work too");
    tally_store_lose(s, p);
    s->changed = true;
    TALLY_TRY(tell_loss(s, p, false));
    TALLY_TRY(note(s, TALLY_LOST, p));
    snprintf(
        sentence, sizeof sentence,
        "worker rank %d has been silent for %.3g s: it counts as lost, and its rows "
        "go to the others",
        p->rank, tally_store_patience(s));
    tally_store_warn(s, sentence);
    if (tally_store_present(s) == 0)
        return TALLY_FAIL(NETWORK,
                          "every worker has been silent for %.3g s: nobody is left to "
                          "compute",
                          tally_store_patience(s));
    return TALLY_OK;
}

tally_status tally_store_look_for_silence(tally_store *s)
{
    double time = tally_store_now(s);

    if (s->arrivals.replays) return TALLY_OK;
    if (!tally_store_coordinates(s) && may_lose(s)) return TALLY_OK;
    for (int m = 0; m < s->count; m++) {
        tally_client *p = &s->clients[m];

        if (p->presence == WORKING && time - p->heard >= tally_store_patience(s))
            TALLY_TRY(tally_store_give_up(s, p));
    }
    return TALLY_OK;
}

tally_status tally_store_take_back(tally_store *s, tally_client *p)
{
    char sentence[160];

    tally_store_welcome(s, p);
    TALLY_TRY(tell_loss(s, p, true));
    snprintf(sentence, sizeof sentence, "rank %d speaks again and goes on working",
             p->rank);
    tally_store_warn(s, sentence);
    return note(s, TALLY_BACK, p);
}

tally_status tally_store_heard(tally_store *s, tally_client *p)
{
    p->heard = tally_store_now(s);
    if (p->presence != LOST || s->arrivals.replays) return TALLY_OK;
    return tally_store_coordinates(s) ? tally_store_take_back(s, p) : TALLY_OK;
}

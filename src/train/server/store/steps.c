/* steps.c — reports the steps that are done, and ends the run in the states of protocol.h.
 *
 *     server 0          reports each step in turn, and says so to the other servers
 *     other servers     observe it with server 0, once their slice is as far
 *
 * Steps that are done but not reported wait while one is evaluated. */

#include "train/server/store/serve.h"

static bool must_stop(const tally_store *s)
{
    if (s->reporter.reason || tally_store_ended_early(s)) return true;
    if (tally_store_coordinates(s))
        return s->stop_requested || step_reporter_wants_stop(&s->reporter);
    return s->wire->step_due && s->wire->step.kind != NOTE_STEP;
}

static tally_status check_stop(tally_store *s)
{
    if (s->phase == RUNNING && must_stop(s)) tally_store_interrupt(s);
    if (s->arrivals.replays && s->is_interrupted) TALLY_TRY(tally_store_replay(s));
    return tally_store_answer(s);
}

/* What every server does on a note of server 0. */
static tally_status observe(tally_store *s, const step_note *note)
{
    step_reporter *r = &s->reporter;

    s->awaits_state = note->remember != 0;
    if (note->kind != NOTE_STEP) TALLY_TRY(tally_recall_collect(s));
    if (note->kind == NOTE_CLOSE) {
        s->phase = CLOSED;
        return TALLY_OK;
    }
    if (note->kind == NOTE_STOP || note->step == step_reporter_total(r))
        TALLY_TRY(step_reporter_agree(r, tally_store_check_divergence(s, note->step)));
    if (r->reason) return TALLY_OK;
    s->reporting = true;
    s->changed = true; /* workers may be waiting for this step to be saved */
    const tally_status status = step_reporter_report(
        r, note->step, &note->score, note->rate, note->kind == NOTE_STOP);
    s->reporting = false;
    return s->failure ? tally_store_failure(s) : status;
}

static uint64_t count_pushes(const tally_store *s)
{
    uint64_t sum = 0;

    for (int m = 0; m < s->count; m++)
        sum += s->clients[m].taken;
    return sum;
}

static tally_status announce(tally_store *s, uint32_t kind)
{
    step_note note = {.step = step_reporter_done(&s->reporter),
                      .pushes = count_pushes(s),
                      .kind = kind,
                      .lost = (uint16_t)s->tale->lost,
                      .remember = s->awaits_state};

    if (kind == NOTE_STEP) {
        note.score = s->scores[note.step % SCORES_KEPT];
        s->scores[note.step % SCORES_KEPT] = (tally_score){0};
        note.rate = tally_schedule_rate(s->job->schedule, note.step++);
        step_reporter_announce(&s->reporter, tally_store_step(s));
    }
    TALLY_TRY(tally_store_tell_servers(s, &s->wire->steps, &note));
    return observe(s, &note);
}

/* A worker may die between its pushes to two servers.  Server 0 cannot announce that loss while it
 * waits for this one to report the step. */
static bool awaits_silent_worker(const tally_store *s)
{
    if (s->consistency->need) return false; /* such a loss ends the run */
    for (const tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (p->presence == WORKING && tally_server_is_silent(s->job, p->rank, p->heard))
            return true;
    return false;
}

bool tally_store_has_report(const tally_store *s)
{
    if (tally_store_coordinates(s))
        return step_reporter_has_steps_left(&s->reporter) && !s->divergence[0] &&
               step_reporter_done(&s->reporter) < tally_store_step(s);
    const step_note *note = &s->wire->step;

    return s->wire->step_due &&
           (note->kind == NOTE_STEP || note->lost == s->tale->lost) &&
           (count_pushes(s) >= note->pushes || awaits_silent_worker(s));
}

static tally_status lead(tally_store *s)
{
    do {
        while (tally_store_has_report(s))
            TALLY_TRY(announce(s, NOTE_STEP));
        TALLY_TRY(check_stop(s));
    } while (tally_store_has_report(s));
    if (s->phase != CLOSING || tally_store_anyone_works(s)) return TALLY_OK;
    if (step_reporter_has_steps_left(&s->reporter)) TALLY_TRY(announce(s, NOTE_STOP));
    return announce(s, NOTE_CLOSE);
}

static tally_status follow(tally_store *s)
{
    const step_note note = s->wire->step;

    if (!tally_store_has_report(s)) return TALLY_OK;
    s->wire->step_due = false;
    if (note.kind != NOTE_CLOSE) TALLY_TRY(tally_store_expect_note(s, &s->wire->steps));
    TALLY_TRY(observe(s, &note));
    return check_stop(s);
}

tally_status tally_store_report(tally_store *s)
{
    TALLY_TRY(check_stop(s));
    return tally_store_coordinates(s) ? lead(s) : follow(s);
}

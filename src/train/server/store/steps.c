/* steps.c — which steps are done, and who is told.
 *
 *     server 0          reports each step in turn, and says so to the other servers
 *     other servers     observe it with server 0, once their slice is as far
 *
 * Steps that are done but not reported wait while one is evaluated. */

#include "train/server/store/serve.h"

static tally_status observe(tally_store *s, const step_note *note)
{
    TALLY_TRY(tally_store_check_updates(s, note->step));
    s->reporting = true;
    s->changed = true; /* workers may be waiting for this step to be saved */
    tally_status status = step_reporter_report(&s->reporter, note->step, &note->score,
                                               note->rate, note->stop != 0);
    s->reporting = false;
    return status;
}

static uint64_t count_pushes(const tally_store *s)
{
    uint64_t sum = 0;

    for (int m = 0; m < s->count; m++)
        sum += s->clients[m].taken;
    return sum;
}

static tally_status report_step(tally_store *s, bool stop)
{
    step_note note = {.step = step_reporter_done(&s->reporter),
                      .pushes = count_pushes(s),
                      .stop = stop};

    if (!stop) {
        note.score = s->scores[note.step % SCORES_KEPT];
        s->scores[note.step % SCORES_KEPT] = (tally_score){0};
        note.rate = tally_schedule_rate(s->job->schedule, note.step++);
        step_reporter_announce(&s->reporter, tally_store_step(s));
    }
    TALLY_TRY(tally_store_tell_servers(s, &s->wire->steps, &note));
    return observe(s, &note);
}

tally_status tally_store_expect_step(tally_store *s)
{
    s->wire->step_due = false;
    return tally_server_receive(s->job, 0, TAG_STEP, &s->wire->step,
                                sizeof s->wire->step, &s->wire->steps.in);
}

void tally_store_heed_stop(tally_store *s)
{
    bool told = tally_store_coordinates(s)
                    ? s->stop_requested || step_reporter_wants_stop(&s->reporter)
                    : s->wire->step_due && s->wire->step.stop;

    if (!(told || tally_store_ended_early(s)) || s->stopping) return;
    s->stopping = s->changed = true;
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
    const uint64_t done = step_reporter_done(&s->reporter);

    if (tally_store_coordinates(s))
        return done < tally_store_step(s) && done < step_reporter_total(&s->reporter);
    return s->wire->step_due && !s->wire->ended &&
           (count_pushes(s) >= s->wire->step.pushes || awaits_silent_worker(s));
}

/* Of server 0: each step that is done, in turn. */
static tally_status report_steps(tally_store *s)
{
    while (tally_store_has_report(s))
        TALLY_TRY(report_step(s, false));
    if (!s->stopping || tally_store_anyone_works(s) ||
        step_reporter_done(&s->reporter) >= step_reporter_total(&s->reporter))
        return TALLY_OK;
    TALLY_TRY(tally_recall_collect(s));
    return report_step(s, true);
}

/* Of the other servers: what server 0 said, once our slice is as far. */
static tally_status follow_step(tally_store *s)
{
    step_note note = s->wire->step;

    if (!tally_store_has_report(s)) return TALLY_OK;
    s->wire->ended = note.end != 0;
    if (note.end) return TALLY_OK;
    TALLY_TRY(tally_store_expect_step(s));
    if (note.stop) TALLY_TRY(tally_recall_collect(s));
    return observe(s, &note);
}

tally_status tally_store_report(tally_store *s)
{
    return tally_store_coordinates(s) ? report_steps(s) : follow_step(s);
}

tally_status tally_store_tell_the_end(tally_store *s)
{
    step_note last = {
        .step = step_reporter_done(&s->reporter), .pushes = count_pushes(s), .end = 1};

    if (!tally_store_coordinates(s)) return TALLY_OK;
    return tally_store_tell_servers(s, &s->wire->steps, &last);
}

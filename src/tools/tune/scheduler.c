/* scheduler.c — rank 0 assigns trials and collects their results.
 *
 *     group leader -> scheduler   tune_report: ready, an intermediate loss, or a result
 *     scheduler -> group leader   tune_reply: the next trial, or whether to continue
 *
 * A finished trial is saved before the next one is assigned. */

#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/tags.h"
#include "run/checkpoint/lock.h"
#include "run/checkpoint/rewind/location.h"
#include "run/checkpoint/schedule/automatic_folder.h"
#include "tools/console/words.h"
#include "tools/tune/tune.h"

#include <math.h>
#include <string.h>

/* Rank 0's state for another group. */
typedef struct tune_peer {
    int rank; /* of its leader */
    tune_report report;
    tally_request request; /* the pending receive; inactive once the group is done */
} peer;

/* ---- progress ---- */

/* Prints one line with the trial's loss, accuracy and values. */
static void print_trial(const tune_scheduler *d, const tally_trial *t, size_t i)
{
    TALLY_SCOPED_STRBUF line = {0};

    if (d->plan->quiet) return;
    report_add(&line, "trial %zu, %zu of %zu  ", i + 1, d->ended, d->search.count);
    if (isfinite(t->loss)) report_add(&line, "loss %.4g  ", t->loss);
    if (isfinite(t->loss) && !isnan(t->accuracy))
        report_add(&line, "accuracy %.2f %%  ", 100 * t->accuracy);
    tune_settings_values(d->plan, t->at, &line);
    if (t->cut)
        report_add(&line, "  pruned after epoch %llu", (unsigned long long)t->epochs);
    if (t->why[0]) report_add(&line, "  %s", t->why);
    if (tally_search_best(&d->search) == t) report_add(&line, "  (best so far)");
    if (line.at) cli_say(stderr, "", line.at);
}

/* ---- replies ---- */

static tally_status save_record(tune_scheduler *d)
{
    if (d->lock) TALLY_TRY(tally_lock_check(d->lock));
    return d->plan->out ? tune_record_write(d->plan, &d->search, d->validate)
                        : TALLY_OK;
}

static tally_status claim_folder(tune_scheduler *d)
{
    TALLY_TRY(location_check_folder(d->plan->out));
    TALLY_TRY(tally_directory_make(d->plan->out));
    return tally_lock_take(&d->lock, d->plan->out, TALLY_LOCK_TIMEOUT);
}

/* The groups end their trials at about the same time, so the search takes rounds of equal length. */
static tally_status open_folder_if_long(tune_scheduler *d)
{
    const size_t groups = d->peer_count + 1;
    const double seconds = (tally_now(d->all) - d->began_at) *
                           (double)tally_divide_up(d->search.count, groups) /
                           (double)tally_divide_up(d->ended, groups);

    if (!d->opens_folder || d->plan->out || seconds < automatic_folder_seconds())
        return TALLY_OK;
    char *path = tally_arena_allocate(&d->arena, TALLY_PATH_MOST, 1);

    d->opens_folder = false;
    TALLY_TRY(tally_arena_check(&d->arena, "a path"));
    if (automatic_folder_make("tune", path)) {
        cli_say(stderr, "tally: warning: this long search cannot be saved: ",
                tally_error_sentence());
        return TALLY_OK;
    }
    d->plan->out = path;
    cli_say(stderr, "there is no --output, so this search is saved in ", path);
    return claim_folder(d);
}

static tally_status end_trial(tune_scheduler *d, const tune_report *r)
{
    tally_trial *t = &d->search.trials[r->trial];

    if (r->stopped) {
        d->stopped = true;
        t->state = TALLY_TRIAL_NEW;
        return TALLY_OK;
    }
    t->state = TALLY_TRIAL_ENDED;
    t->loss = r->loss;
    t->accuracy = r->accuracy;
    t->seconds = r->seconds;
    t->epochs = r->epochs;
    t->cut = r->cut;
    snprintf(t->why, sizeof t->why, "%s", r->why);
    d->ended++;
    print_trial(d, t, (size_t)r->trial);
    TALLY_TRY(open_folder_if_long(d));
    return save_record(d);
}

static void place_initial_trial(const tune_plan *plan, size_t i, double *at)
{
    double grid = 1; /* 0 unless all ranges are lists */

    for (size_t k = 0; k < plan->range_count; k++) {
        if (i == 0 && plan->starts_at_center) at[k] = 0.5;
        grid *= plan->ranges[k].count;
    }
    if (!plan->covers_grid || grid > (double)plan->trials || (double)i >= grid) return;
    for (size_t k = 0; k < plan->range_count; k++) {
        const size_t count = (size_t)plan->ranges[k].count;

        at[k] = ((double)(i % count) + 0.5) / (double)count;
        i /= count;
    }
}

static tally_status assign_trial(tune_scheduler *d, tune_reply *reply)
{
    const tally_search *s = &d->search;
    size_t i = 0;

    *reply = (tune_reply){.trial = -1, .next_check = UINT64_MAX};
    while (i < s->count && s->trials[i].state != TALLY_TRIAL_NEW)
        i++;
    if (d->stopped || i == s->count) return TALLY_OK;
    TALLY_TRY(tally_search_start(&d->search, i));
    place_initial_trial(d->plan, i, s->trials[i].at);
    reply->trial = (int64_t)i;
    if (s->ops->next) reply->next_check = s->ops->next(s, 0);
    memcpy(reply->at, s->trials[i].at, sizeof reply->at);
    return TALLY_OK;
}

tally_status tune_scheduler_answer(tune_scheduler *d, const tune_report *report,
                                   tune_reply *reply)
{
    tally_search *s = &d->search;

    if (report->check_epoch) {
        *reply = (tune_reply){
            .continues = s->ops->goes_on(s, (size_t)report->trial, report->check_epoch,
                                         report->loss),
            .next_check = s->ops->next(s, report->check_epoch),
        };
        return TALLY_OK;
    }
    if (report->trial >= 0) TALLY_TRY(end_trial(d, report));
    return assign_trial(d, reply);
}

/* ---- messages ---- */

tally_status tune_scheduler_ask(tally_comm *all, const tune_report *report,
                                tune_reply *reply)
{
    tally_request r = {0};

    TALLY_TRY(tally_irecv(all, 0, TUNE_TAG, reply, sizeof *reply, &r));
    TALLY_TRY(tally_send(all, 0, TUNE_TAG, report, sizeof *report));
    return tally_wait(all, &r, NULL);
}

static tally_status post_receive(tune_scheduler *d, peer *from)
{
    return tally_irecv(d->all, from->rank, TUNE_TAG, &from->report, sizeof from->report,
                       &from->request);
}

static tally_status answer(tune_scheduler *d, peer *from)
{
    tune_reply reply;
    bool is_check = from->report.check_epoch > 0;

    TALLY_TRY(tune_scheduler_answer(d, &from->report, &reply));
    TALLY_TRY(tally_send(d->all, from->rank, TUNE_TAG, &reply, sizeof reply));
    return is_check || reply.trial >= 0 ? post_receive(d, from) : TALLY_OK;
}

tally_status tune_scheduler_serve(tune_scheduler *d, bool wait)
{
    while (wait && d->peer_count > 0) {
        int which = -1;

        TALLY_TRY(tally_wait_some(d->all, d->requests, d->peer_count, (double)INFINITY,
                                  &which, NULL));
        if (which < 0) break;
        TALLY_TRY(answer(d, &d->peers[which]));
    }
    for (size_t i = 0; !wait && i < d->peer_count; i++) {
        bool done = false;

        if (!d->peers[i].request.active) continue;
        TALLY_TRY(tally_test(d->all, &d->peers[i].request, &done, NULL));
        if (done) TALLY_TRY(answer(d, &d->peers[i]));
    }
    return TALLY_OK;
}

/* ---- open and close ---- */

static tally_status open_peers(tune_scheduler *d)
{
    int together = (int)d->plan->together;

    d->peers = tally_arena_allocate(&d->arena, (size_t)d->all->size, sizeof *d->peers);
    d->requests =
        tally_arena_allocate(&d->arena, (size_t)d->all->size, sizeof(tally_request *));
    TALLY_TRY(tally_arena_check(&d->arena, "%d ranks", d->all->size));
    for (int rank = together; rank < d->all->size; rank += together) {
        peer *from = &d->peers[d->peer_count];

        d->requests[d->peer_count++] = &from->request;
        from->rank = rank;
        TALLY_TRY(post_receive(d, from));
    }
    return TALLY_OK;
}

tally_status tune_scheduler_open(tune_scheduler *d, tally_comm *all, tune_plan *plan,
                                 uint64_t validate)
{
    *d = (tune_scheduler){
        .plan = plan, .all = all, .validate = validate, .began_at = tally_now(all)};
    tally_trial *trials = tally_arena_allocate(&d->arena, plan->trials, sizeof *trials);

    if (plan->out) TALLY_TRY(claim_folder(d));
    TALLY_TRY(
        tally_arena_check(&d->arena, "%llu trials", (unsigned long long)plan->trials));
    d->search = (tally_search){.seed = plan->asked.resolved->seed,
                               .ranges = plan->ranges,
                               .range_count = plan->range_count,
                               .trials = trials,
                               .count = plan->trials};
    TALLY_TRY(tally_search_open(&d->search, plan->search));
    if (plan->record) TALLY_TRY(tune_record_trials(plan, trials, plan->trials));
    for (size_t i = 0; i < plan->trials; i++)
        d->ended += trials[i].state == TALLY_TRIAL_ENDED;
    TALLY_TRY(save_record(d));
    return open_peers(d);
}

void tune_scheduler_close(tune_scheduler *d)
{
    tally_lock_release(&d->lock);
    tally_search_close(&d->search);
    tally_arena_free(&d->arena);
}

/* scheduler.c — rank 0 hands out trials and hears what came of them.
 *
 *     first rank of a group -> desk    tune_report: nothing yet, judge this one, it has ended
 *     desk -> first rank               tune_order: what is next, or whether it goes on
 *
 * Whatever ends is written to the folder before anything else is handed out. */

#include "tools/console/words.h"
#include "tools/tune/tune.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { TAG = TALLY_TAG(TALLY_USER, 1) };

/* What rank 0 has of another group. */
typedef struct caller {
    int rank; /* its first */
    tune_report report;
    tally_request request; /* of hearing it; inactive once it was sent home */
} caller;

struct tune_desk {
    const tune_plan *plan;
    tally_comm *all;
    tally_search search;
    tally_trial *trials; /* owned */
    uint64_t validate;
    caller *callers; /* owned */
    size_t caller_count;
    size_t ended;
    bool stopped;
};

/* ---- what is said meanwhile ---- */

/* "trial 12/64  loss 0.0721  accuracy 97.50 %  rate=0.0123 batch=64" */
static void tell(const tune_desk *d, const tally_trial *t, size_t i)
{
    report_text line = {0};

    if (d->plan->quiet) return;
    report_add(&line, "trial %zu, %zu of %zu  ", i + 1, d->ended, d->search.count);
    if (isfinite(t->loss)) report_add(&line, "loss %.4g  ", t->loss);
    if (isfinite(t->loss) && !isnan(t->accuracy))
        report_add(&line, "accuracy %.2f %%  ", 100 * t->accuracy);
    tune_settings_tell_place(d->plan, t->at, &line);
    if (t->cut)
        report_add(&line, "  pruned after epoch %llu", (unsigned long long)t->epochs);
    if (t->why[0]) report_add(&line, "  %s", t->why);
    if (tally_search_best(&d->search) == t) report_add(&line, "  (best so far)");
    if (line.at) cli_say(stderr, "", line.at);
    report_text_close(&line);
}

/* ---- answers ---- */

static tally_status write_down(tune_desk *d)
{
    return d->plan->out ? tune_record_write(d->plan, &d->search, d->validate)
                        : TALLY_OK;
}

static tally_status end_trial(tune_desk *d, const tune_report *r)
{
    tally_trial *t = &d->trials[r->trial];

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
    tell(d, t, (size_t)r->trial);
    return write_down(d);
}

static tally_status hand_out(tune_desk *d, tune_order *order)
{
    const tally_search *s = &d->search;
    size_t i = 0;

    *order = (tune_order){.trial = -1, .judge = UINT64_MAX};
    while (i < s->count && s->trials[i].state != TALLY_TRIAL_NEW)
        i++;
    if (d->stopped || i == s->count) return TALLY_OK;
    TALLY_TRY(tally_search_start(&d->search, i));
    order->trial = (int64_t)i;
    if (s->ops->next) order->judge = s->ops->next(s, 0);
    memcpy(order->at, s->trials[i].at, sizeof order->at);
    return TALLY_OK;
}

tally_status tune_desk_answer(tune_desk *d, const tune_report *report,
                              tune_order *order)
{
    tally_search *s = &d->search;

    if (report->judged) {
        *order = (tune_order){
            .goes_on =
                s->ops->goes_on(s, (size_t)report->trial, report->judged, report->loss),
            .judge = s->ops->next(s, report->judged),
        };
        return TALLY_OK;
    }
    if (report->trial >= 0) TALLY_TRY(end_trial(d, report));
    return hand_out(d, order);
}

/* ---- messages ---- */

static tally_status send(tally_comm *c, int to, const void *p, size_t n)
{
    tally_request r = {0};

    TALLY_TRY(tally_isend(c, to, TAG, p, n, &r));
    return tally_wait(c, &r, NULL);
}

tally_status tune_desk_ask(tally_comm *all, const tune_report *report,
                           tune_order *order)
{
    tally_request r = {0};

    TALLY_TRY(tally_irecv(all, 0, TAG, order, sizeof *order, &r));
    TALLY_TRY(send(all, 0, report, sizeof *report));
    return tally_wait(all, &r, NULL);
}

static tally_status listen(tune_desk *d, caller *from)
{
    return tally_irecv(d->all, from->rank, TAG, &from->report, sizeof from->report,
                       &from->request);
}

static tally_status answer(tune_desk *d, caller *from)
{
    tune_order order;
    bool judged = from->report.judged > 0;

    TALLY_TRY(tune_desk_answer(d, &from->report, &order));
    TALLY_TRY(send(d->all, from->rank, &order, sizeof order));
    return judged || order.trial >= 0 ? listen(d, from) : TALLY_OK;
}

static tally_status wait_for_one(tune_desk *d, bool *none)
{
    tally_request **requests = calloc(d->caller_count, sizeof *requests);
    int which = -1;

    if (!requests)
        return TALLY_FAIL(MEMORY, "no memory for %zu groups", d->caller_count);
    for (size_t i = 0; i < d->caller_count; i++)
        requests[i] = &d->callers[i].request;
    tally_status status = tally_wait_some(d->all, requests, d->caller_count,
                                          (double)INFINITY, &which, NULL);
    free(requests);
    TALLY_TRY(status);
    *none = which < 0;
    return *none ? TALLY_OK : answer(d, &d->callers[which]);
}

tally_status tune_desk_serve(tune_desk *d, bool wait)
{
    bool none = d->caller_count == 0;

    while (wait && !none)
        TALLY_TRY(wait_for_one(d, &none));
    for (size_t i = 0; !wait && i < d->caller_count; i++) {
        bool done = false;

        if (!d->callers[i].request.active) continue;
        TALLY_TRY(tally_test(d->all, &d->callers[i].request, &done, NULL));
        if (done) TALLY_TRY(answer(d, &d->callers[i]));
    }
    return TALLY_OK;
}

/* ---- open and close ---- */

static tally_status open_callers(tune_desk *d)
{
    int together = (int)d->plan->together;

    d->callers = calloc((size_t)d->all->size, sizeof *d->callers);
    if (!d->callers) return TALLY_FAIL(MEMORY, "no memory for %d ranks", d->all->size);
    for (int rank = together; rank < d->all->size; rank += together) {
        caller *from = &d->callers[d->caller_count++];

        from->rank = rank;
        TALLY_TRY(listen(d, from));
    }
    return TALLY_OK;
}

tally_status tune_desk_open(tune_desk **desk, tally_comm *all, const tune_plan *plan,
                            uint64_t validate)
{
    tune_desk *d = *desk = calloc(1, sizeof *d);

    if (!d) return TALLY_FAIL(MEMORY, "no memory for the trials");
    *d = (tune_desk){.plan = plan, .all = all, .validate = validate};
    d->trials = calloc(plan->trials, sizeof *d->trials);
    if (!d->trials)
        return TALLY_FAIL(MEMORY, "no memory for %llu trials",
                          (unsigned long long)plan->trials);
    d->search = (tally_search){.seed = plan->asked.options->seed,
                               .ranges = plan->ranges,
                               .range_count = plan->range_count,
                               .trials = d->trials,
                               .count = plan->trials};
    TALLY_TRY(tally_search_open(&d->search, plan->search));
    if (plan->record) TALLY_TRY(tune_record_trials(plan, d->trials, plan->trials));
    for (size_t i = 0; i < plan->trials; i++)
        d->ended += d->trials[i].state == TALLY_TRIAL_ENDED;
    TALLY_TRY(write_down(d));
    return open_callers(d);
}

const tally_search *tune_desk_search(const tune_desk *d)
{
    return &d->search;
}

bool tune_desk_stopped(const tune_desk *d)
{
    return d->stopped;
}

size_t tune_desk_ended(const tune_desk *d)
{
    return d->ended;
}

void tune_desk_close(tune_desk *d)
{
    if (!d) return;
    tally_search_close(&d->search);
    free(d->callers);
    free(d->trials);
    free(d);
}

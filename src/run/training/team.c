/* team.c — ranks without weights take parts of a long evaluation.
 *
 *     holder                                         helper, between two gradients
 *     an order, the weights and the buffers  ---->
 *     scores its own part                            scores the part in the order
 *     scores each part that has no result    <----   the result
 *     if it is first with one, cancels that  ---->
 *
 * So a holder never waits for a helper that is slow or lost.  With S holders, rank r helps rank
 * r mod S.  At the end of the run:
 *
 *     the order RELEASE                      ---->
 *     waits while the helper is alive        <----   a receipt, unless a rank is lost already
 *     the outcome of the run                 ---->   returns its status */

#include "run/training/team.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/monitor/watch.h"
#include "comm/network.h"
#include "comm/progress_on_demand.h"
#include "comm/tags.h"
#include "comm/transport/sim/sim.h"
#include "model/buffers.h"
#include "model/loss/pairs.h"
#include "model/score.h"
#include "parallel/attack/attack.h"
#include "run/internals.h"
#include "run/setup/reference.h"
#include "run/training/interrupt.h"
#include "train/common/step_reporter.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SCORE, CANCEL, RELEASE };

typedef struct order {
    int kind, sampler_size;
    bool has_auc, is_ragged;
    sample_subset samples; /* without its sampler */
    tally_span part;
    uint64_t chunk;
} order;

typedef struct result {
    tally_score score;
    pair_rewards rewards;
    size_t margin_count[2];
    float margins[]; /* of class 0, then of class 1 */
} result;

typedef struct outcome {
    tally_status status;
    bool is_ragged, is_enough;
    char message[TALLY_SENTENCE_MOST];
} outcome;

enum { SENT_ORDER, SENT_WEIGHTS, SENT_BUFFERS, SENT_CANCEL, RESULT, REQUESTS };

typedef struct helper {
    int rank;
    bool has_part; /* of the current evaluation */
    order order;
    result *result; /* owned */
    tally_request requests[REQUESTS];
} helper;

typedef struct evaluation_team {
    tally_run *run;
    order order; /* on a helper: the next one, as are the next two */
    tally_request incoming;
    outcome outcome;
    /* It also releases a lost helper, which may have no receive posted for an order. */
    tally_request outcome_in;
    bool is_released;
    int count; /* on a holder */
    double last_keepalive;
    helper helpers[];
} evaluation_team;

static size_t result_bytes(size_t margins)
{
    return sizeof(result) + margins * sizeof(float);
}

tally_status scoring_add(const scoring *s, tally_span span, tally_score *score)
{
    tally_run *run = s->run;
    uint64_t rows[MAX_SCORED_AT_ONCE];

    for (size_t i = 0; i < span.count; i++)
        rows[i] = run_subset_row(&s->samples, span.first + i);
    tally_attack_pause_labels(&run->attack, true); /* held-out rows are training rows */
    const tally_status status = run->f->ops->value(
        run->f, s->w, (tally_samples){s->samples.split, rows, span.count, 1}, score);

    tally_attack_pause_labels(&run->attack, false);
    sim_charge_evaluation(run->comm, span.count);
    return status;
}

static tally_status send_cancel(tally_comm *c, helper *h)
{
    static const order cancel = {CANCEL};
    tally_request *r = &h->requests[SENT_CANCEL];
    bool is_free;

    TALLY_TRY(tally_test(c, r, &is_free, NULL));
    return is_free ? tally_isend(c, h->rank, TEAM_ORDER_TAG, &cancel, sizeof cancel, r)
                   : TALLY_OK;
}

/* Where heartbeats do not pass, the helpers learn from empty orders that their holder is alive. */
static tally_status send_keepalives(evaluation_team *t)
{
    tally_comm *c = t->run->comm;

    if (tally_now(c) - t->last_keepalive < t->run->options->patience) return TALLY_OK;
    t->last_keepalive = tally_now(c);
    for (helper *h = t->helpers; h < t->helpers + t->count; h++)
        if (tally_watch_lacks_heartbeats(c, h->rank)) TALLY_TRY(send_cancel(c, h));
    return TALLY_OK;
}

/* What a holder does between two chunks. */
static tally_status serve(tally_run *run, bool may_stop)
{
    if (may_stop && run_internals_of(run)->is_interruptible && evaluation_must_stop())
        return TALLY_FAIL(STOPPED, "a signal has interrupted the evaluation");
    TALLY_TRY(send_keepalives(run->learner->control.evaluation_team));
    return run->breathe ? run->breathe(run) : TALLY_OK;
}

/* Stops early when `until` completes, which may be NULL. */
static tally_status score_part(const scoring *s, tally_span part, tally_request *until,
                               tally_score *score)
{
    const size_t chunk = tally_min(part.count / 8 + 1, s->chunk);
    tally_run *run = s->run;
    bool done = false;

    for (size_t i = 0; i < part.count; i += chunk) {
        if (until) TALLY_TRY(tally_test(run->comm, until, &done, NULL));
        if (done) break;
        TALLY_TRY(scoring_add(
            s, (tally_span){part.first + i, tally_min(chunk, part.count - i)}, score));
        if (run->crew) TALLY_TRY(serve(run, true));
    }
    return TALLY_OK;
}

/* ---- a helper ---- */

static int holder_of(const tally_run *run)
{
    return run->comm->rank % run->holders;
}

static tally_status take_lost_release(evaluation_team *t)
{
    tally_comm *c = t->run->comm;
    const double patience = t->run->options->patience;

    if (t->is_released ||
        tally_watch_silence(c, holder_of(t->run), patience) < patience)
        return TALLY_OK;
    TALLY_TRY(tally_test(c, &t->outcome_in, &t->is_released, NULL));
    c->ragged |= t->is_released;
    if (t->is_released) tally_abandon(c, &t->incoming);
    return TALLY_OK;
}

static tally_status await_holder(const tally_run *run, tally_request *r)
{
    const double limit = HOLDER_TIMEOUT_FACTOR * run->options->patience;
    evaluation_team *t = run->learner->control.evaluation_team;

    TALLY_TRY(tally_wait_while_alive(run->comm, r, limit));
    if (!r->active) return TALLY_OK;
    tally_abandon(run->comm, r);
    TALLY_TRY(take_lost_release(t));
    if (t->is_released) return TALLY_OK;
    return TALLY_FAIL(
        NETWORK,
        "server rank %d has been silent for %g s: it counts as lost, and the run "
        "ends; continue from the last checkpoint with --resume",
        tally_job_rank(run->comm, holder_of(run)), limit);
}

static tally_status receive_values(const tally_run *run, tally_real *values,
                                   size_t count)
{
    tally_request r = {0};

    TALLY_TRY(tally_irecv(run->comm, holder_of(run), TEAM_VALUES_TAG, values,
                          count * sizeof *values, &r));
    return await_holder(run, &r);
}

static tally_status send_result(const tally_run *run, tally_score score,
                                const auc_margins *m)
{
    const size_t bytes = result_bytes(m[0].count + m[1].count);
    const net_pairs *pairs = run_pairs_of(run);
    TALLY_SCOPED result *r = tally_allocate(bytes, 1);
    tally_request sent = {0};

    if (!r) return TALLY_FAIL(MEMORY, "no memory for the result of an evaluation");
    *r = (result){
        score, pairs ? pairs->evaluated : (pair_rewards){0          },
             { m[0].count, m[1].count}
    };
    if (m[0].count) memcpy(r->margins, m[0].at, m[0].count * sizeof(float));
    if (m[1].count)
        memcpy(r->margins + m[0].count, m[1].at, m[1].count * sizeof(float));
    TALLY_TRY(tally_isend(run->comm, holder_of(run), TEAM_ORDER_TAG, r, bytes, &sent));
    return await_holder(run, &sent);
}

/* The rank's own weights and buffers are those of its training, and stay. */
static tally_status assist(evaluation_team *t, const order *o)
{
    tally_run *run = t->run;
    const size_t length = run->f->layout.length, kept = run->f->kept.length;
    TALLY_SCOPED tally_real *w = tally_allocate(length + 2 * kept, sizeof *w);
    __attribute__((cleanup(auc_close))) auc_recorder recorder = {0};
    scoring s = {run, w, o->samples, o->has_auc ? &recorder : NULL, o->chunk};
    tally_score score = {0};

    if (!w) return TALLY_FAIL(MEMORY, "no memory for %zu weights to evaluate", length);
    TALLY_TRY(receive_values(run, w, length));
    if (kept) TALLY_TRY(receive_values(run, w + length, kept));
    s.samples.sampler = run->sampler;
    s.samples.sampler.size = o->sampler_size;
    tally_buffers_save(run->f, w + length + kept);
    tally_buffers_restore(run->f, w + length);
    if (run_pairs_of(run)) run_pairs_of(run)->evaluated = (pair_rewards){0};
    if (s.recorder) auc_start(s.recorder, &tally_net_graphs(&run->net)->loss);
    const tally_status status = score_part(&s, o->part, &t->incoming, &score);

    auc_stop(s.recorder);
    tally_buffers_restore(run->f, w + length + kept);
    return status ? status : send_result(run, score, recorder.of_class);
}

static tally_status expect_order(evaluation_team *t)
{
    return tally_irecv(t->run->comm, holder_of(t->run), TEAM_ORDER_TAG, &t->order,
                       sizeof t->order, &t->incoming);
}

static tally_status take_orders(void *team)
{
    evaluation_team *t = team;

    TALLY_TRY(take_lost_release(t));
    while (!t->is_released) {
        bool done;

        TALLY_TRY(tally_test(t->run->comm, &t->incoming, &done, NULL));
        if (!done) break;
        const order o = t->order;

        t->is_released = o.kind == RELEASE;
        t->run->comm->ragged |= o.is_ragged;
        if (!t->is_released) TALLY_TRY(expect_order(t));
        if (o.kind == SCORE) TALLY_TRY(assist(t, &o));
    }
    return TALLY_OK;
}

static tally_status assist_until_released(evaluation_team *t)
{
    tally_run *run = t->run;
    tally_request receipt = {0};

    while (!t->is_released) {
        TALLY_TRY(await_holder(run, &t->incoming));
        TALLY_TRY(take_orders(t));
    }
    if (!run->comm->ragged)
        TALLY_TRY(tally_isend(run->comm, holder_of(run), TEAM_OUTCOME_TAG, NULL, 0,
                              &receipt));
    const tally_status status = await_holder(run, &t->outcome_in);

    tally_abandon(run->comm, &receipt);
    return status;
}

static tally_status take_outcome(evaluation_team *t)
{
    tally_run *run = t->run;
    const outcome *o = &t->outcome;
    const tally_status status = assist_until_released(t);

    /* A worker that returns after the end may find no server. */
    if (status && !(status == TALLY_NETWORK && run->comm->ragged)) return status;
    tally_error_clear();
    run->comm->ragged |= o->is_ragged;
    run->enough |= o->is_enough;
    return o->status ? tally_error_adopt(o->status, o->message) : TALLY_OK;
}

/* ---- a holder ---- */

/* How many helpers shorten what takes this rank so many seconds.  A task keeps statistics of its
 * own, and private files are on one host. */
static int count_useful_helpers(const tally_run *run, double seconds)
{
    static const double min_saved_seconds = 0.05;
    const evaluation_team *t = run->learner->control.evaluation_team;

    if (run_internals_of(run)->data_host ||
        !tally_config_is_default("task", run->options->task))
        return 0;
    const tally_network network = tally_network_of(run->comm);
    const double transfer = (double)(run->f->layout.length * sizeof(tally_real)) *
                            tally_network_slowest(&network).beta;
    /* The minimum of seconds / (k + 1) + k transfer. */
    const int k = (int)fmin(t->count, fmax(sqrt(seconds / transfer) - 1, 0));

    return seconds - seconds / (k + 1) - k * transfer > min_saved_seconds ? k : 0;
}

/* A helper may still be busy with a cancelled order.  One without heartbeats would seem lost. */
static tally_status find_available(evaluation_team *t, int max, int *count)
{
    tally_comm *c = t->run->comm;
    const double patience = t->run->options->patience;

    *count = 0;
    for (helper *h = t->helpers; h < t->helpers + t->count; h++) {
        bool is_busy;

        TALLY_TRY(tally_requests_test(c, h->requests, REQUESTS, &is_busy));
        h->has_part = *count < max && !is_busy &&
                      !tally_watch_lacks_heartbeats(c, h->rank) &&
                      tally_watch_silence(c, h->rank, patience) < patience;
        *count += h->has_part;
    }
    return TALLY_OK;
}

static tally_status send_order(const scoring *s, helper *h, tally_span part)
{
    const tally_objective *f = s->run->f;
    const size_t bytes = result_bytes(s->recorder ? part.count : 0);
    tally_comm *c = s->run->comm;
    tally_request *r = h->requests;

    free(h->result);
    h->result = tally_allocate(bytes, 1);
    if (!h->result)
        return TALLY_FAIL(MEMORY, "no memory for the result of an evaluation");
    h->order = (order){
        SCORE,   s->samples.sampler.size, s->recorder != NULL, false, s->samples, part,
        s->chunk};
    h->order.samples.sampler = (tally_sampler){0};
    TALLY_TRY(tally_irecv(c, h->rank, TEAM_ORDER_TAG, h->result, bytes, &r[RESULT]));
    TALLY_TRY(tally_isend(c, h->rank, TEAM_ORDER_TAG, &h->order, sizeof h->order,
                          &r[SENT_ORDER]));
    TALLY_TRY(tally_isend(c, h->rank, TEAM_VALUES_TAG, s->w,
                          f->layout.length * sizeof *s->w, &r[SENT_WEIGHTS]));
    if (!f->kept.length) return TALLY_OK;
    return tally_isend(c, h->rank, TEAM_VALUES_TAG, f->buffers,
                       f->kept.length * sizeof *f->buffers, &r[SENT_BUFFERS]);
}

static tally_status add_margins(auc_margins *m, const float *from, size_t count)
{
    if (!count) return TALLY_OK;
    TALLY_TRY(
        tally_array_reserve(&m->at, &m->capacity, m->count + count, sizeof *m->at));
    memcpy(m->at + m->count, from, count * sizeof *from);
    m->count += count;
    return TALLY_OK;
}

/* Adds the helper's result, or this rank's own if that is complete earlier. */
static tally_status collect_part(const scoring *s, helper *h, tally_score *score)
{
    net_pairs *pairs = run_pairs_of(s->run);
    const pair_rewards before = pairs ? pairs->evaluated : (pair_rewards){0};
    auc_margins *m = s->recorder ? s->recorder->of_class : NULL;
    const size_t recorded[2] = {m ? m[0].count : 0, m ? m[1].count : 0};
    const result *r = h->result;
    tally_score own = {0};

    TALLY_TRY(score_part(s, h->order.part, &h->requests[RESULT], &own));
    h->has_part = h->requests[RESULT].active;
    tally_score_add(score, h->has_part ? &own : &r->score);
    if (h->has_part) return TALLY_OK;
    if (pairs)
        pairs->evaluated = (pair_rewards){
            before.chosen + r->rewards.chosen, before.rejected + r->rewards.rejected,
            before.correct + r->rewards.correct, before.count + r->rewards.count};
    for (size_t k = 0; m && k < 2; k++) {
        m[k].count = recorded[k];
        TALLY_TRY(add_margins(&m[k], r->margins + k * r->margin_count[0],
                              r->margin_count[k]));
    }
    return TALLY_OK;
}

static tally_status score_parts(evaluation_team *t, const scoring *s, tally_span rest,
                                int parts, tally_score *score)
{
    int next = 1;

    for (helper *h = t->helpers; h < t->helpers + t->count; h++) {
        if (!h->has_part) continue;
        const tally_span part = tally_shard(rest.count, next++, parts);

        TALLY_TRY(send_order(s, h, (tally_span){rest.first + part.first, part.count}));
    }
    rest.count = tally_shard(rest.count, 0, parts).count;
    TALLY_TRY(score_part(s, rest, NULL, score));
    for (helper *h = t->helpers; h < t->helpers + t->count; h++)
        if (h->has_part) TALLY_TRY(collect_part(s, h, score));
    return TALLY_OK;
}

static tally_status score_with_helpers(const scoring *s, uint64_t first, int helpers,
                                       tally_score *score)
{
    evaluation_team *t = s->run->learner->control.evaluation_team;
    const tally_span rest = {first, s->samples.count - first};
    tally_comm *c = s->run->comm;
    transport_poller poller = {0};

    TALLY_TRY(
        find_available(t, (int)tally_min((size_t)helpers, rest.count - 1), &helpers));
    tally_status status = transport_poller_start(&poller, c);

    if (!status) status = score_parts(t, s, rest, helpers + 1, score);
    tally_task_drop(&poller.task);
    if (status && status != TALLY_STOPPED) return status;
    for (helper *h = t->helpers; h < t->helpers + t->count; h++)
        if (h->has_part) TALLY_TRY(send_cancel(c, h));
    return status;
}

/* It starts with one batch and doubles, to learn early how long the rest will take. */
tally_status evaluation_team_score(const scoring *s, uint64_t min_scored,
                                   tally_score *score)
{
    static const double min_timed_seconds = 0.25, min_timed_flops = 2e9;
    tally_run *run = s->run;
    const uint64_t count = s->samples.count, batch = tally_max(run->sampler.batch, 1);
    const double flops = run_sample_flops(run);
    double seconds = 0;

    for (uint64_t done = 0, n; done < count; done += n) {
        const int helpers =
            seconds > min_timed_seconds ||
                    (seconds > 0 && (double)done * flops > min_timed_flops)
                ? count_useful_helpers(run,
                                       seconds * (double)(count - done) / (double)done)
                : 0;
        const double begin = tally_now(run->comm);

        if (helpers) return score_with_helpers(s, done, helpers, score);
        n = tally_min(tally_min(count - done, s->chunk - done % s->chunk),
                      tally_max(done, batch));
        TALLY_TRY(scoring_add(s, (tally_span){done, n}, score));
        seconds += tally_now(run->comm) - begin;
        TALLY_TRY(serve(run, done + n >= min_scored && done + n < count));
    }
    return TALLY_OK;
}

/* A request that stays active belongs to a lost rank. */
static tally_status await_helpers(evaluation_team *t)
{
    tally_comm *c = t->run->comm;

    for (helper *h = t->helpers; h < t->helpers + t->count; h++)
        for (tally_request *r = h->requests; r < h->requests + REQUESTS; r++) {
            TALLY_TRY(tally_wait_while_alive(c, r, t->run->options->patience));
            c->ragged |= r->active;
            tally_abandon(c, r);
        }
    return TALLY_OK;
}

/* The receipts reveal a helper that has stalled since its last gradient. */
static tally_status release_helpers(evaluation_team *t, bool has_ended)
{
    tally_comm *c = t->run->comm;

    /* A worker that was lost for a while may be waiting for the end of this server. */
    if (c->ragged) tally_watch_send_heartbeats(c, 0, 0);
    TALLY_TRY(await_helpers(t));
    t->order = (order){RELEASE, .is_ragged = c->ragged || !has_ended};
    for (helper *h = t->helpers; h < t->helpers + t->count; h++) {
        if (!t->order.is_ragged)
            TALLY_TRY(tally_irecv(c, h->rank, TEAM_OUTCOME_TAG, NULL, 0,
                                  &h->requests[RESULT]));
        TALLY_TRY(tally_isend(c, h->rank, TEAM_ORDER_TAG, &t->order, sizeof t->order,
                              &h->requests[SENT_ORDER]));
    }
    return await_helpers(t);
}

static tally_status send_outcome(evaluation_team *t, tally_status status,
                                 bool has_ended)
{
    tally_run *run = t->run;
    tally_comm *c = run->comm;
    outcome *o = &t->outcome;

    *o = (outcome){status, .is_enough = run->enough};
    if (status) snprintf(o->message, sizeof o->message, "%s", tally_error_sentence());
    TALLY_TRY(release_helpers(t, has_ended));
    uint64_t is_ragged = c->ragged;

    if (has_ended) TALLY_TRY(tally_merge_max(run->crew, &is_ragged));
    c->ragged = is_ragged;
    o->is_ragged = c->ragged || !has_ended;
    for (helper *h = t->helpers; h < t->helpers + t->count; h++)
        TALLY_TRY(tally_isend(c, h->rank, TEAM_OUTCOME_TAG, o,
                              offsetof(outcome, message) + strlen(o->message) + 1,
                              &h->requests[SENT_ORDER]));
    return await_helpers(t);
}

/* ---- start and end ---- */

tally_status evaluation_team_open(tally_run *run)
{
    tally_comm *c = run->comm;
    const int count = run->crew ? (c->size - 1 - c->rank) / run->holders : 0;

    tally_watch_send_heartbeats(c, run->crew ? c->size : run->holders,
                                run->options->patience);
    if (run->holders == c->size) return TALLY_OK;
    evaluation_team *t = calloc(1, sizeof *t + (size_t)count * sizeof *t->helpers);

    if (!t) return TALLY_FAIL(MEMORY, "no memory for %d helpers", count);
    run->learner->control.evaluation_team = t;
    t->run = run;
    t->last_keepalive = tally_now(c);
    for (; t->count < count; t->count++)
        t->helpers[t->count].rank = c->rank + (t->count + 1) * run->holders;
    if (run->crew) return TALLY_OK;
    run->learner->control.interrupt = (trainer_interrupt){&t->incoming, take_orders, t};
    t->outcome.is_ragged = true; /* if it never arrives */
    TALLY_TRY(tally_irecv(c, holder_of(run), TEAM_OUTCOME_TAG, &t->outcome,
                          sizeof t->outcome, &t->outcome_in));
    return expect_order(t);
}

static void free_team(evaluation_team *t)
{
    tally_comm *c = t->run->comm;

    tally_abandon(c, &t->incoming);
    tally_abandon(c, &t->outcome_in);
    for (helper *h = t->helpers; h < t->helpers + t->count; h++) {
        for (int k = 0; k < REQUESTS; k++)
            tally_abandon(c, &h->requests[k]);
        free(h->result);
    }
    free(t);
}

tally_status evaluation_team_close(tally_run *run, tally_status status)
{
    trainer_control *control = &run->learner->control;
    evaluation_team *t = control->evaluation_team;
    const bool is_training = status && !control->reason;
    const bool has_ended =
        run->crew && !is_training && end_reason_of(status, run->crew) != END_NONE;
    tally_status own = TALLY_OK;
    tally_error error;

    tally_error_save(&error);
    /* An error of the trainer's setup is known to all ranks. */
    if (t && run->crew && !(is_training && tally_error_agreed()))
        own = send_outcome(t, status, has_ended);
    if (t && !run->crew && !status) own = take_outcome(t);
    if (t) free_team(t);
    control->evaluation_team = NULL;
    control->interrupt = (trainer_interrupt){0};
    tally_watch_send_heartbeats(run->comm, 0, 0);
    if (!status) return own;
    tally_error_restore(&error);
    return has_ended && !own ? tally_error_adopt(status, error.sentence) : status;
}

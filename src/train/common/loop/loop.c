/* loop.c — what the loops in which all ranks count the same steps have in common.
 *
 * This file is all that these loops know of a tally_run.  After the first step nothing
 * allocates. */

#include "train/common/loop/loop.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/status.h"
#include "base/text.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/monitor/trace.h"
#include "comm/usage.h"
#include "model/buffers.h"
#include "optim/optimizer/rule.h"
#include "parallel/exchange/exchange.h"
#include "train/common/batch.h"
#include "train/common/learner/fused.h"
#include "train/other/local/mix.h"
#include "train/other/pipeline/pipeline.h"
#include "train/trainer.h"

#include <string.h>

/* ---- a step ---- */

bool train_loop_is_observed(const train_loop *l)
{
    return tally_trainer_shows(l->run, l->step + 1);
}

/* An update does not cross the end of an epoch or of the run. */
static uint64_t merged_steps(const train_loop *l, uint64_t step, double *rate_factor)
{
    const tally_run *run = l->run;
    uint64_t left = run->steps_per_epoch - step % run->steps_per_epoch;

    *rate_factor = 1;
    if (left > run->steps - step) left = run->steps - step;
    return l->sampler ? trainer_batch_joined(&run->growth, step, left, rate_factor) : 1;
}

static tally_samples batch_in_order(train_loop *l, uint64_t step, bool alone)
{
    const batch_shares *shares = l->learner->shares;
    double rate_factor;

    l->undivided.joined = l->run->sampler.joined = merged_steps(l, step, &rate_factor);
    if (shares) {
        const tally_span own = batch_shares_span(
            shares, tally_sampler_global(l->sampler, step), l->replicas->rank);

        return trainer_batch_span(l->sampler, l->learner->weighting, step, own, alone,
                                  l->rows);
    }
    return trainer_batch(l->sampler, l->learner->weighting, l->run->workers, step,
                         l->replicas->rank, alone, l->rows);
}

/* Where each rank takes the mean of its own samples, other samples would change the method. */
tally_samples train_loop_batch(train_loop *l, uint64_t step, bool alone)
{
    const tally_samples s = batch_in_order(l, step, alone);

    if (l->tokens.source && !alone) token_balance_rows(&l->tokens, step, l->rows);
    return s;
}

/* Under a batch schedule, several steps make one update, and the updates are counted. */
static double *updates_of(const tally_run *run)
{
    return run->trainer_state.count && trainer_batch_grows(&run->growth)
               ? run->trainer_state.at[0]
               : NULL;
}

/* Each communicator counts its own waits. */
static double blocked_seconds(const train_loop *l)
{
    tally_comm *const parts[] = {l->replicas, l->learner->stage_comm, l->mix->group,
                                 l->mix->across};
    double seconds = tally_blocked(l->comm);

    for (size_t i = 0; i < sizeof parts / sizeof(tally_comm *); i++)
        if (parts[i] && parts[i] != l->comm) seconds += tally_blocked(parts[i]);
    return seconds;
}

void train_loop_begin_step(train_loop *l, bool agrees)
{
    const tally_run *run = l->run;
    const double *updates = updates_of(run);
    double rate_factor;

    step_timing_begin_step(&l->timing, l->step + 1);
    if (l->balancer.shares) l->blocked = blocked_seconds(l);
    if (agrees)
        step_agreement_begin(&l->agreement, l->step,
                             trainer_straggler_wants_times(&l->timing.straggler));
    l->agrees = agrees;
    l->unchecked = l->learner->f->layout.length;
    l->verdict = (step_summary){0};
    l->merged = merged_steps(l, l->step, &rate_factor);
    l->t = (tally_step){
        .number =
            (updates ? (uint64_t)*updates : l->step - l->learner->optimizer_start) + 1,
        .rate = tally_schedule_rate(&run->schedule, l->step) * rate_factor};
}

tally_status train_loop_begin_gradient(train_loop *l, tally_samples s, bool overlaps,
                                       const tally_real **at)
{
    double seconds = trainer_batch_seconds(l->learner->f, l->comm, s, l->flops);

    l->t.share = l->run->estimator.agrees ? 1 : (double)s.count * s.weight;
    l->learner->declared = l->timing.nap + seconds;
    l->learner->oracle.clock = l->comm;
    l->learner->oracle.gradient_seconds = l->learner->declared;
    TALLY_TRY(tally_learner_place(l->learner, &l->t, at));
    step_timing_begin_gradient(&l->timing, seconds, overlaps);
    return TALLY_OK;
}

/* Whether the optimizer reads this rank's gradient block by block before it is sent. */
static bool proposes_blocks(const tally_rule *r)
{
    return r->ops->propose && tally_rule_is_elementwise(r);
}

/* AdamW and SGD read only the sum, which cannot tell whose values were not finite.  Their check
 * therefore shares the backward pass, and reads each layer's gradient while it is in the cache. */
static void check_written(train_loop *l, size_t first)
{
    if (first >= l->unchecked || proposes_blocks(l->learner->rule)) return;
    step_agreement_check(&l->agreement, (tally_span){first, l->unchecked - first},
                         l->learner->g);
    l->unchecked = first;
}

tally_status train_loop_send_ready(void *loop, tally_span s)
{
    train_loop *l = loop;

    check_written(l, s.first);
    step_timing_backward(&l->timing,
                         (double)s.count / (double)l->learner->f->layout.length);
    tally_trace_about(l->comm->trace, s.first);
    return gradient_sync_ready(&l->sync, s.first);
}

typedef struct proposal {
    train_loop *l;
    size_t first; /* of the bucket */
    tally_view offered, *result;
} proposal;

static tally_status check_and_propose(const void *context, tally_span s)
{
    const proposal *p = context;
    train_loop *l = p->l;
    tally_view v = p->offered;

    if (s.first < l->unchecked && !tally_learner_is_finite(l->learner))
        step_agreement_check(
            &l->agreement,
            (tally_span){s.first, tally_min(s.count, l->unchecked - s.first)},
            l->learner->g);
    TALLY_TRY(tally_learner_propose(l->learner, &l->t, s, &v));
    if (s.first == p->first) *p->result = v;
    return TALLY_OK;
}

/* If the optimizer reads the gradient here, the check for non-finite values shares its pass. */
static tally_status propose(void *loop, tally_span bucket, tally_view *v)
{
    const proposal p = {loop, bucket.first, *v, v};
    const tally_rule *r = p.l->learner->rule;

    if (proposes_blocks(r) && bucket.count > 0)
        return fused_each_block(r, bucket, check_and_propose, &p);
    return check_and_propose(&p, bucket);
}

void train_loop_end_gradient(train_loop *l)
{
    step_agreement *a = &l->agreement;

    step_timing_end_gradient(&l->timing,
                             l->agrees && a->gathers_times ? &a->time : NULL);
}

/* An optimizer that evaluates a batch again still needs the current one. */
static tally_status prefetch(train_loop *l)
{
    tally_objective *f = l->learner->f;
    uint64_t next = l->step + l->merged;

    if (l->comm->size == 1 || !l->ops->batch || !f->ops->fetch ||
        next == l->run->steps || l->learner->rule->ops->asks)
        return TALLY_OK;
    double begin = step_timing_begin_prefetch(&l->timing);
    TALLY_TRY(f->ops->fetch(f, l->ops->batch(l, next)));
    step_timing_end_prefetch(&l->timing, begin);
    return TALLY_OK;
}

/* Logs the loss of the step that failed, and leaves no message pending.  The divergence
 * stays the error, whatever fails here.  But if the exchange fails on this rank, the others
 * may still wait for its messages, so it must end the job. */
static void end_diverged(train_loop *l)
{
    const tally_score *score = &l->verdict.score;
    tally_run *run = l->run;
    tally_error error;

    tally_error_save(&error);
    if (tally_buffers_statistics(run->f) < run->f->kept.length)
        tally_text_append(error.sentence, sizeof error.sentence,
                          &(size_t){strlen(error.sentence)},
                          "; if gradients overflow half precision even at the minimum "
                          "loss scale, try --precision bf16");
    run->step++;
    run->metric(run, "train/loss", score->loss_sum / (double)score->count);
    run->step--;
    if (l->ops->drain && l->ops->drain(l)) error.agreed = false;
    tally_error_restore(&error);
}

tally_status train_loop_send_report(train_loop *l, const tally_real *g)
{
    comm_timer *timer = &l->timing.comm;

    TALLY_TRY(comm_timer_enter(timer, COMM_MEET));
    TALLY_TRY(step_agreement_start(&l->agreement, &l->score, l->learner->w, g,
                                   l->run->enough));
    comm_timer_leave(timer, NULL);
    l->score = (tally_score){0};
    return prefetch(l);
}

tally_status train_loop_await_reports(train_loop *l)
{
    comm_timer *timer = &l->timing.comm;

    step_timing_await_reports(&l->timing);
    TALLY_TRY(comm_timer_enter(timer, COMM_RECEIVE));
    tally_status status = step_agreement_wait(&l->agreement, &l->verdict);
    comm_timer_leave(timer, NULL);
    l->run->result.lost_values = l->agreement.lost;
    /* An exchange that finds the divergence first has failed, and cannot be drained. */
    if (status == TALLY_DIVERGED && l->verdict.flags & STEP_DIVERGED) end_diverged(l);
    return status;
}

tally_status train_loop_agree(train_loop *l, const tally_real *g)
{
    TALLY_TRY(train_loop_send_report(l, g));
    return train_loop_await_reports(l);
}

tally_status train_loop_mix(train_loop *l)
{
    if (!l->mix->ops->mix) return TALLY_OK;
    TALLY_TRY(comm_timer_enter(&l->timing.comm, COMM_SEND));
    TALLY_TRY(tally_mix_weights(l->mix, l->t.number + l->learner->optimizer_start,
                                l->learner->w));
    comm_timer_leave(&l->timing.comm, NULL);
    return TALLY_OK;
}

tally_status train_loop_balance(train_loop *l)
{
    if (!l->balancer.shares) return TALLY_OK;
    const double elapsed = tally_now(l->comm) - l->timing.at_start.time;
    const balancer_times times = {elapsed, elapsed - (blocked_seconds(l) - l->blocked)};

    TALLY_TRY(comm_timer_enter(&l->timing.comm, COMM_MEET));
    TALLY_TRY(balancer_end_step(&l->balancer, times));
    comm_timer_leave(&l->timing.comm, NULL);
    return TALLY_OK;
}

void train_loop_end_step(train_loop *l)
{
    tally_run *run = l->run;
    double *updates = updates_of(run);

    step_timing_end_step(&l->timing, l->agrees ? &l->verdict : NULL,
                         step_agreement_times(&l->agreement));
    if (updates) *updates += 1;
    run->joined = l->merged;
    run->step += l->merged;
}

/* ---- the loop ---- */

tally_status train_loop_open_state(tally_run *run)
{
    static const tally_slot slots[] = {
        {"updates", TALLY_SHARED, TALLY_ONCE},
        TALLY_END
    };

    if (!trainer_batch_grows(&run->growth)) return TALLY_OK;
    return tally_state_open(&run->trainer_state, slots, &run->f->layout);
}

static void borrow(train_loop *l, tally_run *run, train_speed speed)
{
    l->run = run;
    l->comm = l->replicas = run->comm;
    l->learner = run->learner;
    l->mix = &run->mix;
    l->sampler = run->f->source ? &run->sampler : NULL;
    l->sync = (gradient_sync){.exchange = &run->exchange,
                              .produce = propose,
                              .context = l,
                              .timer = &l->timing.comm,
                              .zeros = run->learner->zeros};
    if (l->learner->zero) l->learner->zero->timer = &l->timing.comm;
    l->syncs_per_step = 1;
    l->flops = speed.flops;
    l->timing = (step_timing){.comm = {.comm = run->comm},
                              .spent = &run->spent,
                              .observer = &run->observer,
                              .delayed = &run->attack.lingered,
                              .nap = speed.nap};
    /* Only the last micro-batch sends, and a single bucket leaves after it. */
    if (run->plan_count > 1 && run->options->accumulate)
        l->timing.overlapped_share = 1 / (double)run->options->accumulate;
    l->agreement = (step_agreement){.comm = run->comm,
                                    .layout = &run->f->layout,
                                    .exchange = &run->exchange,
                                    .attack = &run->attack,
                                    .observer = &run->observer,
                                    .check_every = run->options->census};
}

/* All ranks agree on a step, but only the replicas of a stage share its samples. */
static void borrow_stage(train_loop *l, pipeline *p)
{
    l->replicas = l->timing.comm.part = p->replica_comm;
    l->timing.idle = &p->idle;
    l->agreement.layout = &p->own;
    l->agreement.has_stages = true;
}

static tally_status open_token_balance(train_loop *l, uint64_t max_share)
{
    const tally_source *source = &l->run->source; /* an attack wraps that of f */

    if (!l->learner->balances_tokens || l->replicas->size == 1 || l->sampler->shards ||
        l->sampler->owned)
        return TALLY_OK;
    l->tokens =
        (token_balance){source, l->sampler, l->learner->shares, l->replicas->rank};
    return token_balance_open(&l->tokens, max_share, &l->memory);
}

static tally_status open_loop(train_loop *l)
{
    const tally_run *run = l->run;
    batch_shares *shares = l->learner->shares;
    uint64_t count = (shares ? shares->samples.total : run->sampler.batch) *
                     (trainer_batch_grows(&run->growth) ? run->steps_per_epoch : 1);

    if (shares &&
        shares->samples.total != run->sampler.batch * (uint64_t)run->workers) {
        l->undivided = run->sampler;
        l->undivided.batch = shares->samples.total;
        l->undivided.size = 1;
        l->sampler = &l->undivided;
    }
    l->adds_hosts_first =
        !run->options->reproducible &&
        !tally_provides(&run->exchange.ops->about, run->exchange.options, "rank_order");
    TALLY_TRY(l->ops->open(l));
    TALLY_TRY(trainer_straggler_open(&l->timing.straggler, l->comm->size,
                                     run->options->patience, &l->memory));
    l->timing.straggler.job_ranks = tally_job_ranks(l->comm);
    l->timing.straggler.can_balance = l->learner->can_balance;
    if (shares && shares->samples.workers == (size_t)l->comm->size)
        l->timing.straggler.shares = shares->counts;
    if (shares && shares->is_measured)
        TALLY_TRY(balancer_open(&l->balancer, l->comm, shares, &l->memory));
    l->rows = tally_arena_allocate(&l->memory, count, sizeof *l->rows);
    TALLY_TRY(tally_arena_check(&l->memory, "a batch of %zu samples", (size_t)count));
    TALLY_TRY(open_token_balance(l, count));
    TALLY_TRY(tally_learner_prepare(l->learner, run->exchange.ops->form == TALLY_BITS));
    l->learner->oracle.peers.adds_hosts_first = l->adds_hosts_first;
    return step_agreement_open(&l->agreement, &l->memory);
}

/* How often the exchange has been used so far. */
static uint64_t count_syncs(const train_loop *l)
{
    return tally_mix_rounds(l->mix, l->run->step) * l->syncs_per_step;
}

/* Waits that are normal do not count as stalls.  Batches of sequences differ in cost, so a
 * rank may wait about as long as it computes.  A pipeline stage may idle for a whole step,
 * and reports nothing before the length of a step is known. */
static void allow_idling(train_loop *l, const tally_spent *before)
{
    const tally_run *run = l->run;
    const pipeline *p = l->learner->pipeline;
    const double step_seconds = run->spent.steps - before->steps;

    if (p)
        l->comm->patience = p->stage_comm->patience =
            step_seconds > 0 ? run->options->patience + step_seconds : 0;
    else if (l->comm->patience > 0)
        l->comm->patience =
            run->options->patience + (run->spent.gradient - before->gradient);
}

static tally_status wait_for_all(void *loop)
{
    train_loop *l = loop;
    const double began = tally_now(l->comm);

    TALLY_TRY(tally_mix_pause(l->mix));
    return step_timing_align(&l->timing, began);
}

static tally_status take_steps(train_loop *l)
{
    tally_run *run = l->run;

    comm_usage_switch(l->comm, COMM_SETUP);
    TALLY_TRY(tally_comm_set_clock(l->comm));
    TALLY_TRY(comm_barrier(l->comm)); /* the ranks set their clocks in turn */
    comm_usage_switch(l->comm, COMM_GRADIENTS);
    l->learner->control.barrier = (trainer_barrier){wait_for_all, l};
    allow_idling(l, &run->spent);
    while (run->step < run->steps) {
        const tally_spent before = run->spent;

        l->step = run->step;
        if (l->learner->shares)
            TALLY_TRY(batch_shares_begin_step(l->learner->shares, run));
        TALLY_TRY(l->ops->step(l));
        allow_idling(l, &before);
        TALLY_TRY(run->after_step(run, &l->verdict.score, l->t.rate,
                                  (l->verdict.flags & STEP_STOPS) != 0));
    }
    return TALLY_OK;
}

static tally_status train(train_loop *l)
{
    tally_result *result = &l->run->result;
    uint64_t first = count_syncs(l);
    tally_status status = take_steps(l);

    tally_trace_do(l->comm, "finish");
    if (!status || (tally_error_agreed() && !l->comm->ragged))
        TALLY_TRY(balancer_drain(&l->balancer));
    if (status == TALLY_OK || status == TALLY_STOPPED)
        step_timing_summarize(&l->timing, result);
    if (status) return status;
    status =
        tally_exchange_ledger(l->sync.exchange, first, count_syncs(l), &result->ledger);
    if (!status && l->ops->complete_ledger)
        status = l->ops->complete_ledger(l, &result->ledger);
    if (!status && l->learner->pipeline)
        status = pipeline_extend_ledger(l->learner->pipeline, &result->ledger);
    TALLY_TRY(tally_agree(l->comm, status));
    return tally_ledger_gather(&result->ledger, l->comm);
}

tally_status train_loop_run(train_loop *l, const train_loop_ops *ops, tally_run *run,
                            train_speed speed)
{
    l->ops = ops;
    borrow(l, run, speed);
    if (l->learner->pipeline) borrow_stage(l, l->learner->pipeline);
    tally_status status = tally_agree(l->comm, open_loop(l));

    if (!status) status = train(l);
    balancer_close(&l->balancer);
    step_agreement_close(&l->agreement);
    ops->close(l);
    tally_arena_free(&l->memory);
    return status;
}

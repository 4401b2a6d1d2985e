/* account.c — what a run cost: where the time of its steps went, what it sent, and when
 * it got where it should.
 *
 * Without a target, the first step or round of local steps is not timed. */

#include "tools/bench/account.h"

#include "base/allocation.h"
#include "base/spec/pairs.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "run/accounting.h"
#include "run/internals.h"
#include "run/training/hooks.h"
#include "run/usage.h"
#include "tools/bench/rounds.h"
#include "train/other/local/mix.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* What one rank saw; bytes are per step. */
typedef struct record {
    bench_account own;
    double measured;       /* 1: its parts are */
    double all_away;       /* bytes to other hosts, since training began */
    double all_messages;   /* in which those bytes went */
    double received_share; /* of all received bytes, in one measured step */
} record;

/* Seconds of all workers of a server, since `begun` of its steps. */
typedef struct toil {
    double computing, waiting, begun;
} toil;

/* One rank's counters after a step. */
typedef struct reading {
    uint64_t step, samples, away, messages, received;
    bench_bytes bytes;
    tally_spent spent;
} reading;

/* Looks at a run after each of its steps. */
typedef struct meter {
    step_hook hook;
    double seconds; /* of all steps so far */
    bench_extent extent;
    bench_rounds rounds;
    uint64_t stop; /* the last step to measure, without a target */
    reading start, first,
        last;  /* before training; after the first and the last round */
    toil toil; /* at `first` */
    bench_arrival arrival;
} meter;

/* ---- counters ---- */

static void add_bytes(bench_bytes *sum, const bench_bytes *x, double factor)
{
    sum->training += factor * x->training;
    for (int k = 0; k < BENCH_PURPOSES; k++)
        sum->purpose[k] += factor * x->purpose[k];
}

static void divide_bytes(bench_bytes *x, double divisor)
{
    x->training /= divisor;
    for (int k = 0; k < BENCH_PURPOSES; k++)
        x->purpose[k] /= divisor;
}

static reading read_counters(const tally_run *run)
{
    const job_counters counters = job_counters_of(run);
    const comm_bytes own = run_usage_own_bytes(run);
    reading r = {
        .step = run->step, .samples = run->result.samples, .spent = run->spent};

    r.received = run->comm->traffic[TALLY_EXCHANGE].received_away;
    r.away = counters.sent_away + own.away[COMM_CONTROL];
    r.messages = own.step_messages;
    r.bytes.training = (double)counters.sent;
    for (int k = 0; k < BENCH_PURPOSES; k++)
        r.bytes.purpose[k] = (double)own.sent[k];
    return r;
}

static toil toil_of(const tally_tale *tale)
{
    toil sum = {0};

    for (size_t m = 0; m < tale->count; m++) {
        sum.computing += tale->worker[m].computing;
        sum.waiting += tale->worker[m].waiting;
    }
    return sum;
}

/* Where a tale is told at the end only, it is of all steps. */
static toil toil_before(const tally_run *run)
{
    toil before = run->result.tale ? toil_of(run->result.tale) : (toil){0};

    if (before.computing > 0) before.begun = run->spent.steps;
    return before;
}

static tally_status add_to_curve(const meter *m, const reading *now, double value)
{
    json_t *point =
        json_pack("{s:I s:f s:f s:f}", "step", (json_int_t)now->step, "seconds",
                  now->spent.steps, "bytes", m->arrival.bytes.training,
                  m->extent.target->loss > 0 ? "loss" : "accuracy", value);

    return json_array_append_new(m->extent.curve, point)
               ? TALLY_FAIL(MEMORY, "no memory for a learning curve")
               : TALLY_OK;
}

static tally_status after_round(meter *m, tally_run *run)
{
    double value = (double)NAN;

    if (m->extent.target)
        TALLY_TRY(bench_target_look(m->extent.target, run, m->last.step, &m->arrival,
                                    &value));
    const reading now = read_counters(run);

    m->arrival.bytes = now.bytes;
    add_bytes(&m->arrival.bytes, &m->start.bytes, -1);
    if (m->extent.target && m->extent.curve && isfinite(value))
        TALLY_TRY(add_to_curve(m, &now, value));
    if (!m->first.step || now.step <= m->extent.warmup) {
        m->last = m->first = now;
        m->toil = toil_before(run);
    } else if (bench_rounds_end_at(&m->rounds, run->step)) {
        m->last = now;
    }
    if (m->extent.label && (now.step == m->extent.warmup || now.step == m->stop))
        fprintf(stderr, "%s: step %.0f of %.0f\n", m->extent.label, (double)now.step,
                (double)m->stop);
    if (m->extent.finishes)
        run->enough = false;
    else if (!m->extent.target && run->step >= m->stop && run->step < run->steps)
        run->enough = true;
    return TALLY_OK;
}

static tally_status after_step(void *context, const step_event *event)
{
    meter *m = context;
    tally_run *run = event->run;

    m->seconds = run->spent.steps;
    if (!run->enough && !m->extent.is_whole && !(m->arrival.there > 0) &&
        (bench_rounds_end_at(&m->rounds, run->step) || run->step == run->steps))
        return after_round(m, run);
    return TALLY_OK;
}

/* ---- one rank ---- */

/* Workers speak of themselves as they push, which is not when the server counts a step:
 * parts are shares of their time, and they never have more of it than passed. */
static void account_for_workers(const tally_run *run, const toil *before, record *r)
{
    const tally_tale *tale = run->result.tale;
    double passed = (run->spent.steps - before->begun) * (double)tale->count;
    toil now = toil_of(tale);
    double computing = now.computing - before->computing;
    double waiting = now.waiting - before->waiting;
    double step = r->own.step / fmax(passed, computing + waiting);

    for (int p = 0; p < BENCH_PARTS; p++)
        r->own.part[p] = (double)NAN;
    r->own.part[BENCH_COMPUTE] = computing * step;
    r->own.part[BENCH_WAIT] = waiting * step;
    r->measured = tale->pushes > 0 ? 1 : 0; /* on ranks that tell of them */
}

/* A worker's `speed` holds its samples. */
static double busiest_worker(const tally_tale *tale)
{
    double samples = 0, max_samples = 0;

    for (const tally_worker_tale *w = tale->worker; w < tale->worker + tale->count;
         w++) {
        samples += w->speed;
        max_samples = fmax(max_samples, w->speed);
    }
    return max_samples / samples;
}

/* Unequal batch shares count as they are at the end. */
static double busiest_share(const tally_run *run)
{
    const batch_shares *shares = &run_internals_of(run)->balance.shares;

    if (run->result.tale) return busiest_worker(run->result.tale);
    if (run->comm->size == 1) return 1;
    if (run_pipeline_of(run) || !tally_trainer_has(run->trainer, TALLY_EXCHANGES))
        return (double)NAN;
    if (!shares->samples.workers) return 1.0 / run->workers;
    const uint64_t all =
        batch_shares_sum(shares, (tally_span){0, shares->samples.workers});

    return (double)batch_shares_largest(shares, all) / (double)all;
}

/* A run that ended with its first round is measured from the start.  So is a worker of a server,
 * on which nobody calls after_step. */
static record record_of(const tally_run *run, const meter *m)
{
    const reading *from = m->last.step > m->first.step ? &m->first : &m->start,
                  *to = &m->last;
    const tally_spent *now = &to->spent, *first = &from->spent;
    double steps = (double)(to->step - from->step);
    double seconds = (now->steps - first->steps) / steps;
    record r = {
        .own = {.step = seconds,
                .part = {now->gradient - first->gradient, now->encode - first->encode,
                         now->wait - first->wait, now->wire - first->wire,
                         now->decode - first->decode, now->apply - first->apply},
                .samples = (double)(to->samples - from->samples) / steps,
                .busiest = busiest_share(run),
                .bytes = to->bytes,
                .arrival = m->arrival},
        .measured = now->gradient + now->exchange > 0,
    };

    r.own.away = (double)(to->away - from->away) / steps;
    r.received_share =
        (double)(to->received - from->received) / steps /
        fmax((double)(read_counters(run).received - m->start.received), 1);
    r.all_away = (double)(read_counters(run).away - m->start.away);
    r.all_messages = (double)(read_counters(run).messages - m->start.messages);
    /* With local steps, the samples are added up only now and then, and at the end. */
    if (tally_mix_apart(&run->mix))
        r.own.samples = (double)run->result.samples / (double)run->step;
    add_bytes(&r.own.bytes, &from->bytes, -1);
    divide_bytes(&r.own.bytes, steps);
    for (int p = 0; p < BENCH_PARTS; p++) {
        double part = r.own.part[p] / steps;

        r.own.part[p] = part < 0 ? 0 : part; /* by rounding; NAN stays */
    }
    if (run->result.tale) account_for_workers(run, &m->toil, &r);
    return r;
}

/* ---- all ranks ---- */

/* Rank 0's, with the mean of what all ranks had sent by then.  A worker of a server,
 * which cannot know when that was: its mean per step, for so many steps. */
static bench_arrival join_arrivals(const record *all, int size)
{
    bench_arrival sum = all[0].own.arrival;

    sum.bytes = (bench_bytes){0};
    for (int r = 0; r < size; r++) {
        const bench_account *a = &all[r].own;

        if (a->arrival.there > 0)
            add_bytes(&sum.bytes, &a->arrival.bytes, 1);
        else
            add_bytes(&sum.bytes, &a->bytes, sum.steps);
    }
    divide_bytes(&sum.bytes, size);
    if (sum.there > 0) return sum;
    sum.seconds = sum.steps = sum.bytes.training = (double)INFINITY;
    for (int k = 0; k < BENCH_PURPOSES; k++)
        sum.bytes.purpose[k] = (double)INFINITY;
    return sum;
}

static double messages_per_byte(const record *all, int ranks)
{
    double messages = 0, bytes = 0;

    for (const record *r = all; r < all + ranks; r++) {
        messages += r->all_messages;
        bytes += r->all_away;
    }
    return messages / fmax(bytes, 1);
}

/* Only rank 0 knows the measured steps of a parameter server.  Another server sends the same share of its
 * bytes in them as rank 0 does, and a worker the share that rank 0 receives. */
static double join_away(const tally_run *run, const record *all)
{
    const char *servers = tally_spec_value(NULL, run->options->trainer, "servers").at;
    const double sent_share = all[0].own.away / fmax(all[0].all_away, 1);
    double sum = 0;

    for (int r = 0; r < run->comm->size; r++) {
        const bool serves =
            servers && (*servers == 'a' || r < strtol(servers, NULL, 10));

        sum += servers ? all[r].all_away * (serves ? sent_share : all[0].received_share)
                       : all[r].own.away;
    }
    return sum;
}

/* Steps and their parts are of the same ranks: one that works after a step while the
 * others go on has shorter steps, in which the others wait. */
static bench_account join(const record *all, int size)
{
    bench_account sum = {.busiest = all[0].own.busiest};
    double measured = 0;

    for (int r = 0; r < size; r++) {
        add_bytes(&sum.bytes, &all[r].own.bytes, 1);
        if (all[r].measured <= 0) continue;
        measured++;
        sum.step += all[r].own.step;
        for (int p = 0; p < BENCH_PARTS; p++)
            sum.part[p] += all[r].own.part[p];
    }
    sum.step = measured > 0 ? sum.step / measured : all[0].own.step;
    sum.samples = all[0].own.samples / sum.step;
    for (int p = 0; p < BENCH_PARTS; p++)
        sum.part[p] /= measured; /* 0 / 0: nobody did */
    divide_bytes(&sum.bytes, size);
    sum.arrival = join_arrivals(all, size);
    return sum;
}

static tally_status call_hooks(tally_run *run, const tally_score *score, double rate,
                               bool stop)
{
    return run_hooks_call(run, score, rate, stop);
}

/* ADMM does not overlap its iterations once after_step is replaced, so a run can be scored or stopped
 * after each of them. */
static tally_status train(tally_run *run, meter *m)
{
    m->hook = (step_hook){after_step, m};
    run_hooks_add(run, &m->hook);
    if (m->extent.target || m->stop) run->after_step = call_hooks;
    const tally_status status = tally_run_train(run);

    run->after_step = run_hooks_call;
    run_hooks_remove(run, &m->hook);
    return status == TALLY_STOPPED && run->enough ? TALLY_OK : status;
}

tally_status bench_account_take(tally_run *run, bench_extent extent,
                                bench_account *account)
{
    meter m = {
        .extent = extent, .rounds = bench_rounds_of(run), .start = read_counters(run)};

    if (!extent.target && !extent.is_whole && !extent.finishes)
        m.stop = bench_rounds_cover(&m.rounds, extent.steps);
    TALLY_TRY(train(run, &m));
    tally_error_clear();
    reading end = read_counters(run);

    TALLY_TRY(comm_broadcast(run->comm, 0, &end.step, sizeof end.step));
    if (!m.last.step) m.last = end;
    const record mine = record_of(run, &m);
    TALLY_SCOPED record *all = NULL;

    TALLY_TRY(tally_gather_new(run->comm, &mine, sizeof mine, &all));
    *account = join(all, run->comm->size);
    account->seconds = m.seconds;
    account->away = join_away(run, all);
    account->messages = account->away * messages_per_byte(all, run->comm->size);
    return TALLY_OK;
}

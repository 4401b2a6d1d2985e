/* account.c — what a run cost: where the time of its steps went, what it sent, and when
 * it got where it should. */

#include "tools/bench/account.h"

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "run/accounting.h"
#include "run/training/hooks.h"

#include <math.h>

/* What one rank saw; bytes are sums. */
typedef struct record {
    bench_account own;
    double measured; /* 1: its parts are */
    double whole;    /* 1: its bytes are those of all steps */
} record;

/* Seconds of all workers of a server, since `begun` of its steps. */
typedef struct toil {
    double computing, waiting, begun;
} toil;

/* Looks at a run after each of its steps. */
typedef struct meter {
    const bench_target *target;
    bench_arrival arrival;
    uint64_t before; /* bytes sent before the first step */
    bool seen;       /* the first step; what follows is of then */
    uint64_t step, samples, bytes;
    tally_spent spent;
    toil toil;
} meter;

static uint64_t bytes_of(const tally_run *run)
{
    const job_counters counters = job_counters_of(run);

    return job_counters_sent(&counters);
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

static tally_status after_step(void *context, const step_event *event)
{
    meter *m = context;
    tally_run *run = event->run;

    if (!m->seen) {
        m->seen = true;
        m->step = run->step;
        m->samples = run->result.samples;
        m->bytes = bytes_of(run);
        m->spent = run->spent;
        m->toil = toil_before(run);
    }
    if (!m->target) return TALLY_OK;
    return bench_target_look(m->target, run, (double)(bytes_of(run) - m->before),
                             &m->arrival);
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

/* Nobody calls after_step on a worker of a server: all of its bytes count. */
static record record_of(const tally_run *run, const meter *m)
{
    const tally_spent *now = &run->spent, *first = &m->spent;
    double steps = (double)(run->step - m->step);
    double seconds = (now->steps - first->steps) / steps;
    record r = {
        .own = {.step = seconds,
                .part = {now->gradient - first->gradient, now->encode - first->encode,
                         now->wait - first->wait, now->wire - first->wire,
                         now->decode - first->decode, now->apply - first->apply},
                .samples = (double)(run->result.samples - m->samples) / steps,
                .bytes = (double)(bytes_of(run) - (m->seen ? m->bytes : m->before)),
                .arrival = m->arrival},
        .measured = now->gradient + now->exchange > 0,
        .whole = !m->seen,
    };

    for (int p = 0; p < BENCH_PARTS; p++) {
        double part = r.own.part[p] / steps;

        r.own.part[p] = part < 0 ? 0 : part; /* by rounding; NAN stays */
    }
    if (run->result.tale) account_for_workers(run, &m->toil, &r);
    return r;
}

/* ---- all ranks ---- */

/* Rank 0's, with the mean of what all ranks had sent by then.  A worker of a server,
 * which cannot know when that was: its share of what it sent in all `last` steps. */
static bench_arrival join_arrivals(const record *all, int size, double last)
{
    bench_arrival sum = all[0].own.arrival;

    sum.bytes = 0;
    for (int r = 0; r < size; r++) {
        const bench_account *a = &all[r].own;
        double share = a->bytes * sum.steps / last;

        sum.bytes += (a->arrival.there > 0 ? a->arrival.bytes : share) / size;
    }
    if (sum.there > 0) return sum;
    sum.seconds = sum.steps = sum.bytes = (double)INFINITY;
    return sum;
}

/* Steps and their parts are of the same ranks: one that works after a step while the
 * others go on has shorter steps, in which the others wait.  Bytes without those of the
 * first step are of one less than `last`. */
static bench_account join(const record *all, int size, double first, double last)
{
    bench_account sum = {0};
    double measured = 0;

    for (int r = 0; r < size; r++) {
        double steps = all[r].whole > 0 ? last : last - first;

        sum.bytes += all[r].own.bytes / size / steps;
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
    sum.arrival = join_arrivals(all, size, last);
    return sum;
}

tally_status bench_account_take(tally_run *run, tally_comm *c,
                                const bench_target *target, bench_account *account)
{
    meter m = {.target = target};
    step_hook hook = {.call = after_step, .context = &m};

    TALLY_TRY(tally_run_open(run, c));
    if (target) TALLY_TRY(bench_target_check(target, run));
    m.before = bytes_of(run);
    run_hooks_add(run, &hook);
    tally_status status = tally_run_train(run);
    if (status != TALLY_STOPPED || !run->enough) TALLY_TRY(status);
    tally_error_clear();
    const record mine = record_of(run, &m);
    TALLY_SCOPED record *all = NULL;

    TALLY_TRY(tally_gather_new(run->comm, &mine, sizeof mine, &all));
    *account = join(all, run->comm->size, (double)m.step, (double)run->step);
    return TALLY_OK;
}

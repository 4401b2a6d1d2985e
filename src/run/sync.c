/* sync.c — one step of a program that owns its loop.
 *
 *     begin     g <- where the exchange wants the gradient
 *     ready     tensor i is written: whole spans leave, last first, the same on all ranks
 *     finish    the others leave; agreed <- what comes back, span by span
 *
 * Ranks may be ready in any order, and with any tensors missing: a span waits until those
 * behind it have left, so that all ranks start the same ones in the same order.  After open
 * nothing allocates. */

#include "run/sync.h"

#include "comm/comm.h"
#include "comm/monitor/watch.h"
#include "parallel/buckets/plan.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/manifest.h"
#include "run/config/config.h"
#include "run/health/identity.h"
#include "run/health/stall.h"
#include "run/metrics/metrics.h"
#include "run/metrics/timeline.h"
#include "run/observe.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_status tally_sync_new(tally_sync **s)
{
    *s = calloc(1, sizeof **s);
    if (!*s) return TALLY_FAIL(MEMORY, "no memory for an exchange");
    (*s)->run.objective = &(*s)->f;
    return TALLY_OK;
}

/* ---- what is exchanged, and how ---- */

/* What a loop of its own reads of the options of a run. */
static bool reads(const char *name)
{
    static const char *const names[] = {
        "exchange", "codec",       "aggregate",  "bucket",    "seed",
        "patience", "timeout",     "out",        "log_every", "log-every",
        "trace",    "trace_spans", "trace-spans"};
    size_t length = strcspn(name, ".");

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strlen(names[i]) == length && strncmp(names[i], name, length) == 0)
            return true;
    return false;
}

tally_status tally_sync_set(tally_sync *s, const char *name, const char *value)
{
    const char *nearest = NULL;

    if (!reads(name) && tally_config_knows(name, &nearest))
        return TALLY_FAIL(
            OPTION,
            "%s is up to the program, which has a loop of its own; it can "
            "choose exchange, codec, aggregate, bucket, seed, patience, "
            "timeout, out, log_every, trace and trace_spans",
            name);
    return tally_run_set(&s->run, name, value);
}

tally_status tally_sync_add(tally_sync *s, const char *name, tally_tensor_kind kind,
                            size_t dimensions, const size_t *shape)
{
    return tally_layout_add(&s->f.layout, name, kind, dimensions, shape);
}

void tally_sync_watch(tally_sync *s,
                      void (*stalled)(void *context, const char *sentence),
                      void *context)
{
    s->run.observer = (tally_observer){.stalled = stalled, .context = context};
}

const tally_layout *tally_sync_layout(const tally_sync *s)
{
    return &s->f.layout;
}

/* ---- open ---- */

static tally_status open_alone(tally_sync *s)
{
    tally_run *run = &s->run;
    const tally_layout *layout = &s->f.layout;
    const tally_about *trainer;
    bool whole;

    if (layout->length == 0)
        return TALLY_FAIL(OPTION,
                          "there is nothing to exchange: no tensor was declared");
    TALLY_TRY(tally_config_resolve(run));
    TALLY_TRY(tally_family_open(&tally_trainer_family, run->options->trainer, &trainer,
                                &run->trainer_options));
    run->trainer = (const tally_trainer_ops *)(const void *)trainer;
    TALLY_TRY(tally_exchange_is_whole(run->options->exchange, run->options->aggregate,
                                      &whole));
    TALLY_TRY(tally_plan(layout, whole ? 0 : run->options->bucket * 1024, &run->plan,
                         &run->plan_count));
    s->own = tally_allocate(layout->length, sizeof *s->own);
    s->ready = calloc(layout->count, sizeof *s->ready);
    if (s->own && s->ready) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for the gradient of %zu weights",
                      layout->length);
}

static tally_status open_folder(tally_run *run)
{
    const char *path = run->options->out;
    char metrics[4096];

    if (!path) return TALLY_OK;
    snprintf(metrics, sizeof metrics, "%s/metrics.jsonl", path);
    TALLY_TRY(tally_folder_open(&run->folder, run->comm, path, false));
    TALLY_TRY(tally_manifest_write(run));
    return tally_agree(run->comm, run->comm->rank == 0
                                      ? tally_metrics_open(&run->metrics, metrics, 0)
                                      : TALLY_OK);
}

tally_status tally_sync_open(tally_sync *s, tally_comm *comm)
{
    tally_run *run = &s->run;

    s->given = comm;
    if (comm->watch) { /* another one is open on it, and may be in the middle of a step */
        TALLY_TRY(tally_comm_split(comm, 0, comm->rank, &s->split));
        comm = s->split;
    }
    run->comm = run->crew = comm;
    run->f = &s->f;
    run->workers = run->holders = comm->size;
    run->steps_per_epoch = run->steps = UINT64_MAX;
    TALLY_TRY(tally_agree(comm, open_alone(s)));
    TALLY_TRY(tally_identity_check(run));
    comm->stalled = tally_stall_report;
    comm->stalled_context = run;
    comm->patience = run->options->patience;
    TALLY_TRY(tally_stall_watch(run));
    TALLY_TRY(tally_timeline_open(run));
    run->exchange = (tally_exchange){.codec = run->options->codec,
                                     .aggregate = run->options->aggregate,
                                     .in_place = true};
    TALLY_TRY(
        tally_agree(comm, tally_exchange_open(&run->exchange, run->options->exchange,
                                              comm, &s->f.layout, run->plan,
                                              run->plan_count, run->options->seed)));
    TALLY_TRY(open_folder(run));
    s->opened = true;
    return tally_comm_set_clock(comm);
}

/* ---- a step ---- */

tally_status tally_sync_begin(tally_sync *s, double rate, tally_real **g)
{
    tally_run *run = &s->run;

    tally_watch_step(run->comm, run->step + 1);
    s->began = tally_now(run->comm);
    if (s->last <= 0) s->last = s->began;
    run->exchange.rate = rate;
    TALLY_TRY(tally_exchange_room(&run->exchange, &s->g));
    if (!s->g) s->g = s->own;
    memset(s->ready, 0, s->f.layout.count * sizeof *s->ready);
    s->least = s->f.layout.count;
    s->next = run->plan_count;
    *g = s->g;
    return TALLY_OK;
}

/* Spans that begin at weight `first` or behind it leave. */
static tally_status send_from(tally_sync *s, size_t first)
{
    tally_run *run = &s->run;
    tally_exchange *x = &run->exchange;

    while (s->next > 0 && run->plan[s->next - 1].first >= first) {
        size_t k = --s->next;

        TALLY_TRY(x->ops->start(x, k, run->step, (tally_view){.values = s->g}));
    }
    return TALLY_OK;
}

tally_status tally_sync_ready(tally_sync *s, size_t i)
{
    const tally_layout *layout = &s->f.layout;
    double begin = tally_now(s->run.comm);

    if (i >= layout->count)
        return TALLY_FAIL(OPTION, "there is no tensor %zu among %zu", i, layout->count);
    if (!s->g)
        return TALLY_FAIL(OPTION, "%s is ready outside of a step: begin one first",
                          layout->tensors[i].name);
    if (s->ready[i])
        return TALLY_FAIL(OPTION, "%s is ready for the second time in one step",
                          layout->tensors[i].name);
    s->ready[i] = true;
    while (s->least > 0 && s->ready[s->least - 1])
        s->least--;
    if (s->least < layout->count)
        TALLY_TRY(send_from(s, layout->tensors[s->least].span.first));
    TALLY_TRY(tally_poll(s->run.comm));
    s->run.spent.exchange += tally_now(s->run.comm) - begin;
    return TALLY_OK;
}

static tally_status receive(tally_sync *s, size_t k)
{
    tally_exchange *x = &s->run.exchange;
    tally_view agreed = {0};

    TALLY_TRY(x->ops->finish(x, k, &agreed));
    for (tally_span left = s->run.plan[k], part; left.count > 0;
         left.first += part.count, left.count -= part.count) {
        part = tally_exchange_part(x, k, left, &agreed);
        tally_view_numbers(agreed, part, s->own);
    }
    return TALLY_OK;
}

static tally_status note_step(tally_sync *s)
{
    tally_run *run = &s->run;
    uint64_t every = run->options->log_every ? run->options->log_every : 100;

    run->step++;
    s->taken++;
    return run->step % every == 0 ? tally_observe_counters(run) : TALLY_OK;
}

tally_status tally_sync_finish(tally_sync *s, tally_real **agreed)
{
    tally_run *run = &s->run;
    double begin = tally_now(run->comm);

    if (!s->g) return TALLY_FAIL(OPTION, "no step is under way: begin one first");
    TALLY_TRY(send_from(s, 0));
    for (size_t k = run->plan_count; k-- > 0;)
        TALLY_TRY(receive(s, k));
    s->g = NULL;
    *agreed = s->own;
    double now = tally_now(run->comm);
    run->spent.gradient += begin - s->began;
    run->spent.exchange += now - begin;
    run->spent.steps += now - s->last;
    s->last = now;
    return note_step(s);
}

uint64_t tally_sync_steps(const tally_sync *s)
{
    return s->run.step;
}

/* ---- records ---- */

tally_status tally_sync_metric(tally_sync *s, const char *name, double value)
{
    return s->run.metrics ? tally_metric(s->run.metrics, name, s->run.step, value)
                          : TALLY_OK;
}

tally_status tally_sync_ledger(tally_sync *s, tally_ledger *ledger)
{
    tally_run *run = &s->run;

    *ledger = (tally_ledger){0};
    uint64_t from = run->step > s->taken ? run->step - s->taken : 0;
    TALLY_TRY(tally_agree(run->comm, tally_exchange_ledger(&run->exchange, from,
                                                           from + s->taken, ledger)));
    return tally_ledger_gather(ledger, run->comm);
}

/* A rank that ends while others take another step is told of as a mismatch; else they
 * would wait for it in vain. */
static tally_status say_farewell(tally_comm *c)
{
    tally_gather g;
    tally_status status = tally_gather_open(&g, c, TALLY_CONTROL, TALLY_OWN_GATHER, 0);

    g.task.what = "farewell of";
    if (!status) status = tally_gather_start(&g, NULL);
    if (!status) status = tally_gather_wait(&g);
    tally_gather_close(&g);
    return status;
}

tally_status tally_sync_end(tally_sync *s)
{
    tally_run *run = &s->run;
    const tally_config *o = run->options;

    if (!s->opened) return TALLY_OK;
    s->opened = false;
    TALLY_TRY(say_farewell(run->comm));
    if (!o->out && !o->trace) return TALLY_OK;
    TALLY_TRY(tally_sync_ledger(s, &run->result.ledger));
    TALLY_TRY(tally_observe_sum_up(run, s->taken));
    TALLY_TRY(tally_agree(run->comm, tally_metrics_flush(run->metrics)));
    return tally_timeline_write(run);
}

void tally_sync_close(tally_sync *s)
{
    if (!s) return;
    tally_run *run = &s->run;

    tally_exchange_close(&run->exchange);
    tally_metrics_close(run->metrics);
    tally_folder_close(run->folder);
    tally_ledger_close(&run->result.ledger);
    if (run->timeline) tally_timeline_close(run);
    if (run->comm && run->comm->stalled_context == run) run->comm->stalled = NULL;
    if (run->watched) tally_watch_close(s->given); /* which shares it with s->split */
    if (s->split) s->split->watch = NULL;
    tally_comm_close(s->split);
    if (run->trainer) tally_options_close(&run->trainer->about, run->trainer_options);
    tally_config_close(run);
    tally_layout_close(&s->f.layout);
    free(run->plan);
    free(s->own);
    free(s->ready);
    free(s);
}

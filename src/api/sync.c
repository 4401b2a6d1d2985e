/* sync.c — the public calls for a program that owns its training loop.
 *
 * The program reports tensors in any order, and may leave some out.  This file turns that
 * into the contiguous range that the gradient synchronizer expects, and keeps the job's
 * records.  Only the first step of a kind allocates. */

#include "api/sync.h"

#include "api/program_state.h"
#include "base/declaration.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/comm.h"
#include "comm/monitor/survey.h"
#include "comm/monitor/watch.h"
#include "comm/tags.h"
#include "parallel/buckets/plan.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"
#include "parallel/exchange/powersgd.h"
#include "plan/plan.h"
#include "plan/request/names.h"
#include "plan/request/settings.h"
#include "run/accounting.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/manifest.h"
#include "run/config/config.h"
#include "run/health/identity.h"
#include "run/metrics/metrics.h"
#include "run/metrics/timeline.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

tally_status tally_sync_new(tally_sync **s)
{
    *s = calloc(1, sizeof **s);
    if (!*s) return TALLY_FAIL(MEMORY, "no memory for an exchange");
    return TALLY_OK;
}

/* ---- what is exchanged, and how ---- */

/* What a loop of its own reads of the options of a run. */
static const char options[] =
    "strategy exchange codec aggregate bucket seed patience timeout out log_every trace "
    "trace_spans";

tally_status sync_refuse_admm(const char *trainer, tally_status status,
                              const char *strategies)
{
    if (!trainer || !tally_spec_provides(&tally_trainer_family, trainer, "full_batch"))
        return TALLY_OK;
    return tally_fail(
        status, __FILE__, __LINE__, __func__,
        "pdADMM and the other ADMM strategies solve for the weights and activations of each "
        "layer and use no gradient, so a program with its own gradient needs strategy %s",
        strategies);
}

static tally_status check_strategy(const char *name)
{
    const tally_about *strategy = tally_spec_member(&tally_strategy_family, name);

    if (!strategy || (tally_strategy_value(strategy, "exchange") &&
                      !tally_strategy_value(strategy, "mix")))
        return TALLY_OK;
    TALLY_TRY(sync_refuse_admm(tally_strategy_value(strategy, "trainer"), TALLY_OPTION,
                               "allreduce, vote or powersgd"));
    return TALLY_FAIL(OPTION,
                      "strategy %s is more than an exchange of gradients; choose "
                      "allreduce, vote or powersgd. For async and local steps, use "
                      "DistOptimizer (in C, dist_optimizer.h)",
                      name);
}

tally_status tally_sync_set(tally_sync *s, const char *name, const char *value)
{
    const char *nearest = NULL;
    char field[TALLY_LABEL_MOST];

    if (!tally_config_field_is_of(tally_config_field(name, field), options) &&
        tally_config_knows(name, &nearest))
        return TALLY_FAIL(
            OPTION,
            "%s is up to the program, which owns the training loop; the "
            "available options are strategy, exchange, compression, aggregate, bucket, seed, "
            "stall_timeout, timeout, output, log_every, trace and trace_spans",
            name);
    if (strcmp(field, "strategy") == 0) TALLY_TRY(check_strategy(value));
    return tally_run_set(&s->settings, name, value);
}

tally_status tally_sync_add(tally_sync *s, const char *name, tally_tensor_kind kind,
                            size_t dimensions, const size_t *shape)
{
    return tally_layout_add(&s->layout, name, kind, dimensions, shape);
}

void tally_sync_watch(tally_sync *s,
                      void (*stalled)(void *context, const char *sentence),
                      void *context)
{
    s->observer = (tally_observer){.stalled = stalled, .context = context};
}

const tally_layout *tally_sync_layout(const tally_sync *s)
{
    return &s->layout;
}

/* ---- open ---- */

tally_status program_plan(tally_run *run, const tally_comm *comm,
                          const tally_layout *layout)
{
    const int ranks = comm ? comm->size : 1;
    const plan_facts facts = {.ranks = ranks,
                              .hosts = comm ? comm->nodes : 1,
                              .workers = ranks,
                              .model.weights = (double)layout->length};

    TALLY_TRY(run_plan_resolve(run));
    return plan_apply(run->config, &facts, NULL);
}

static tally_status open_arrays(tally_sync *s)
{
    const size_t n = s->layout.count;
    tally_arena *arena = &s->arena;

    s->ready = tally_arena_allocate(arena, n, sizeof *s->ready);
    s->inputs = tally_arena_allocate(arena, n, sizeof *s->inputs);
    s->summary = tally_arena_allocate(arena, 2 + 4 * n, sizeof *s->summary);
    s->types = tally_arena_allocate(arena, n, sizeof *s->types);
    s->work.indices = tally_arena_allocate(arena, n, sizeof *s->work.indices);
    s->work.places = tally_arena_allocate(arena, n, sizeof *s->work.places);
    s->work.tensors = tally_arena_allocate(arena, n, sizeof *s->work.tensors);
    s->work.sums = tally_arena_allocate(arena, n, sizeof *s->work.sums);
    s->work.spans = tally_arena_allocate(arena, n, sizeof *s->work.spans);
    TALLY_TRY(tally_arena_check(arena, "an exchange of %zu tensors", n));
    for (size_t i = 0; i < n; i++)
        s->types[i] = DEVICE_REAL;
    s->device = &device_host;
    return device_sums_open(&s->sums, s->device, &s->layout);
}

static tally_status open_local(tally_sync *s)
{
    const tally_layout *layout = &s->layout;
    bool whole;

    if (layout->length == 0)
        return TALLY_FAIL(OPTION,
                          "there is nothing to exchange: no tensor was declared");
    /* The program has the optimizer, so the exchange must imply none. */
    s->settings.objective = &s->objective;
    TALLY_TRY(tally_run_set(&s->settings, "rule", "sgd"));
    TALLY_TRY(program_plan(&s->settings, s->comm, layout));
    TALLY_TRY(tally_config_check(&s->settings, s->comm->size));
    const tally_config *o = s->options = s->settings.options;
    const tally_selection *method = &((const settings *)s->settings.config)->selection;

    s->is_exact = tally_selection_has(method, "exact_mean");
    s->returns_signs = tally_selection_has(method, "signs_only") ||
                       tally_selection_has(method, "sign_aggregate");
    TALLY_TRY(tally_exchange_is_whole(o->exchange, o->aggregate, &whole));
    whole |= tally_spec_provides(&tally_codec_family, o->codec, "per_tensor_messages");
    TALLY_TRY(tally_plan(layout, whole ? 0 : o->bucket * 1024, &s->buckets,
                         &s->bucket_count));
    s->gradient = (gradient_sync){.exchange = &s->exchange};
    return open_arrays(s);
}

/* Also after a restored state has changed the options. */
tally_status sync_open_exchange(tally_sync *s)
{
    const tally_config *o = s->options;

    tally_exchange_close(&s->exchange);
    device_exchange_close(&s->on_device);
    s->exchange = (tally_exchange){
        .codec = o->codec, .aggregate = o->aggregate, .in_place = true};
    tally_state_close(&s->passes);
    zero_mask_close(&s->zeros);
    TALLY_TRY(tally_exchange_open(&s->exchange, o->exchange, s->comm, &s->layout,
                                  s->buckets, s->bucket_count, o->seed));
    TALLY_TRY(zero_mask_open(&s->zeros, &s->exchange));
    s->gradient.zeros = s->zeros.exchange ? &s->zeros : NULL;
    return sync_passes_open(&s->passes, &s->exchange, 0);
}

static tally_status open_folder(tally_sync *s, const job_outline *job)
{
    const char *path = s->options->out;
    char metrics[4096];

    if (!path) return TALLY_OK;
    snprintf(metrics, sizeof metrics, "%s/metrics.jsonl", path);
    TALLY_TRY(tally_folder_open(&s->folder, s->comm, path, false));
    TALLY_TRY(tally_manifest_write(job, s->comm, s->folder));
    const tally_status status =
        s->comm->rank == 0 ? tally_metrics_open(&s->metrics, metrics, 0) : TALLY_OK;

    return tally_agree(
        s->comm, status ? status : tally_metrics_open_events(s->metrics, path, 0));
}

static void warn_of_uncompressed(const tally_sync *s)
{
    const char *message = powersgd_warning(&s->exchange);

    if (message && s->comm->rank == 0 && s->observer.stalled)
        s->observer.stalled(s->observer.context, message);
}

tally_status tally_sync_open(tally_sync *s, tally_comm *comm)
{
    s->given = comm;
    if (comm->watch) { /* another one is open on it, and may be in the middle of a step */
        TALLY_TRY(tally_comm_split(comm, 0, comm->rank, &s->split));
        comm = s->split;
    }
    s->comm = comm;
    TALLY_TRY(tally_agree(comm, open_local(s)));
    const tally_config *o = s->options;
    const job_outline job = {.comm = comm,
                             .options = o,
                             .trainer = "lockstep",
                             .layout = &s->layout,
                             .buckets = s->buckets,
                             .model = &s->layout,
                             .bucket_count = s->bucket_count};

    TALLY_TRY(tally_identity_check(&job, NULL));
    tally_stall_open(&s->stall, comm, &s->observer, &s->step, o->patience);
    s->stall.collective = true;
    TALLY_TRY(tally_stall_watch(&s->stall, job));
    s->watched = true;
    TALLY_TRY(tally_timeline_open(&s->timeline, &job));
    TALLY_TRY(tally_agree(comm, sync_open_exchange(s)));
    warn_of_uncompressed(s);
    TALLY_TRY(open_folder(s, &job));
    s->opened = true;
    s->earlier = comm->traffic[TALLY_EXCHANGE];
    return tally_comm_set_clock(comm);
}

/* ---- a step ---- */

static job_counters counters_of(const tally_sync *s)
{
    const tally_traffic *t = &s->comm->traffic[TALLY_EXCHANGE];

    return (job_counters){.metrics = s->metrics,
                          .step = s->step,
                          .comm = s->comm,
                          .spent = &s->spent,
                          .sent = t->bytes_sent - s->earlier.bytes_sent,
                          .sent_away = t->sent_away - s->earlier.sent_away};
}

tally_status sync_guard(tally_sync *s, tally_status status)
{
    if (!s->failure) return s->failure = status;
    return tally_fail(s->failure, __FILE__, __LINE__, __func__,
                      "step %llu of the exchange has failed: close it",
                      (unsigned long long)s->step + 1);
}

/* The messages of a compressor or a vote depend on the step and on the stored options. */
static tally_status agree_on_state(tally_sync *s)
{
    bool has_changed;

    if (!s->exchange.ops->codes && s->exchange.ops->form != TALLY_BITS) return TALLY_OK;
    TALLY_TRY(tally_program_state_agree(&s->settings, s->comm, &s->step, &has_changed));
    if (has_changed) TALLY_TRY(sync_open_exchange(s));
    if (!s->passes.count) return TALLY_OK;
    /* The ranks must also agree on their passes, which differ if only some have restored them. */
    uint64_t hash = ((sync_pass *)s->passes.at[PASS_CURRENT])->lag;

    for (size_t k = PASS_MAGNITUDES; k <= PASS_SCHEDULE; k++)
        hash = XXH3_64bits_withSeed(s->passes.at[k], s->passes.bytes[k], hash);
    uint64_t range[] = {hash, ~hash};

    TALLY_TRY(tally_merge_min_pair(s->comm, range));
    if (range[0] == ~range[1]) return TALLY_OK;
    tally_state_close(&s->passes);
    return sync_passes_open(&s->passes, &s->exchange, 0);
}

tally_status sync_prepare_step(tally_sync *s)
{
    TALLY_TRY(sync_guard(s, TALLY_OK));
    tally_watch_step(s->comm, s->step + 1);
    if (s->has_agreed) return TALLY_OK;
    s->has_agreed = true;
    return sync_guard(s, agree_on_state(s));
}

static tally_status open_buffer(tally_sync *s)
{
    if (!s->gradient.buffer)
        s->gradient.buffer = tally_allocate(s->layout.length, sizeof(tally_real));
    if (s->gradient.buffer) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for the gradient of %zu weights",
                      s->layout.length);
}

/* The steps that the current state has seen. */
static uint64_t round_of(const tally_sync *s)
{
    const sync_pass *pass = s->passes.count ? s->passes.at[PASS_CURRENT] : NULL;

    return s->step - (pass ? pass->lag : 0);
}

static void enter_step(tally_sync *s, double began)
{
    s->began = began;
    if (s->last_ended <= 0) s->last_ended = began;
    memset(s->ready, 0, s->layout.count * sizeof *s->ready);
    s->first_ready = s->layout.count;
    s->zeros.pass = sync_passes_current(&s->passes);
    s->in_step = true;
}

/* Precedes begin, ready and finish. */
static tally_status check_flat_step(tally_sync *s)
{
    TALLY_TRY(sync_guard(s, TALLY_OK));
    if (!s->is_on_device) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "this step began with tally_sync_send: end it with tally_sync_summarize and tally_sync_complete");
}

tally_status tally_sync_begin(tally_sync *s, double rate, tally_real **g)
{
    TALLY_TRY(check_flat_step(s));
    TALLY_TRY(sync_prepare_step(s));
    TALLY_TRY(sync_guard(s, open_buffer(s)));
    TALLY_TRY(sync_guard(s, device_state_fetch(&s->on_device.state)));
    const double began = tally_now(s->comm);

    TALLY_TRY(gradient_sync_begin(&s->gradient, round_of(s), rate, g));
    enter_step(s, began);
    return TALLY_OK;
}

tally_status sync_open_on_device(tally_sync *s)
{
    if (s->on_device.device) return TALLY_OK;
    s->on_device = (device_exchange){&s->gradient, s->device};
    return device_exchange_open(&s->on_device);
}

tally_status sync_begin_on_device(tally_sync *s, double rate)
{
    TALLY_TRY(sync_prepare_step(s));
    TALLY_TRY(sync_open_on_device(s));
    if (device_exchange_needs_buffer(&s->on_device)) TALLY_TRY(open_buffer(s));
    const double began = tally_now(s->comm);

    TALLY_TRY(device_exchange_begin(&s->on_device, round_of(s), rate));
    enter_step(s, began);
    s->is_on_device = true;
    return TALLY_OK;
}

void sync_mark_ready(tally_sync *s, size_t i)
{
    s->ready[i] = true;
    while (s->first_ready > 0 && s->ready[s->first_ready - 1])
        s->first_ready--;
}

tally_status tally_sync_ready(tally_sync *s, size_t i)
{
    const tally_layout *layout = &s->layout;
    double begin = tally_now(s->comm);

    TALLY_TRY(check_flat_step(s));
    if (i >= layout->count)
        return TALLY_FAIL(OPTION, "there is no tensor %zu: only %zu were declared", i,
                          layout->count);
    if (!s->in_step)
        return TALLY_FAIL(
            OPTION,
            "%s was marked ready outside of a step: call tally_sync_begin first",
            layout->tensors[i].name);
    if (s->ready[i])
        return TALLY_FAIL(OPTION, "%s was marked ready for the second time in one step",
                          layout->tensors[i].name);
    sync_mark_ready(s, i);
    if (s->first_ready <= i)
        TALLY_TRY(sync_guard(
            s, gradient_sync_ready(&s->gradient,
                                   layout->tensors[s->first_ready].span.first)));
    TALLY_TRY(sync_guard(s, tally_poll(s->comm)));
    sync_count_exchange(s, begin);
    return TALLY_OK;
}

void sync_count_exchange(tally_sync *s, double begin)
{
    if (s->last_ended <= 0) s->last_ended = begin;
    s->spent.exchange += tally_now(s->comm) - begin;
}

tally_status sync_end_step(tally_sync *s, double begin)
{
    uint64_t every = s->options->log_every ? s->options->log_every : 100;
    double now = tally_now(s->comm);

    s->in_step = s->is_on_device = false;
    s->spent.gradient += begin - s->began;
    s->spent.exchange += now - begin;
    s->spent.steps += now - s->last_ended;
    s->last_ended = now;
    s->taken++;
    if (++s->step % every != 0) return TALLY_OK;
    const job_counters counters = counters_of(s);
    return job_counters_log(&counters);
}

tally_status tally_sync_finish(tally_sync *s, tally_real **agreed)
{
    double begin = tally_now(s->comm);

    TALLY_TRY(check_flat_step(s));
    if (!s->in_step)
        return TALLY_FAIL(OPTION,
                          "no step is in progress: call tally_sync_begin first");
    TALLY_TRY(
        sync_guard(s, gradient_sync_finish_into(&s->gradient, s->gradient.buffer)));
    *agreed = s->gradient.buffer;
    return sync_end_step(s, begin);
}

uint64_t tally_sync_steps(const tally_sync *s)
{
    return s->step;
}

/* ---- records ---- */

tally_status tally_sync_metric(tally_sync *s, const char *name, double value)
{
    if (!s->metrics) return TALLY_OK;
    TALLY_TRY(tally_lock_confirm(s->folder->lock));
    return tally_metric(s->metrics, name, s->step, value);
}

tally_status tally_sync_ledger(tally_sync *s, tally_ledger *ledger)
{
    *ledger = (tally_ledger){0};
    uint64_t from = s->step > s->taken ? s->step - s->taken : 0;
    TALLY_TRY(tally_agree(
        s->comm, tally_exchange_ledger(&s->exchange, from, from + s->taken, ledger)));
    return tally_ledger_gather(ledger, s->comm);
}

/* A rank that ends while others take another step is told of as a mismatch; else they
 * would wait for it in vain. */
static tally_status say_farewell(tally_comm *c)
{
    tally_gather g;
    tally_status status = tally_gather_open(&g, c, TALLY_CONTROL, FAREWELL_NUMBER, 0);

    g.task.what = TALLY_FAREWELL;
    if (!status) status = tally_gather_start(&g, NULL);
    if (!status) status = tally_gather_wait(&g);
    tally_gather_close(&g);
    return status;
}

static tally_status log_totals(tally_sync *s)
{
    const job_counters counters = counters_of(s);
    tally_result result = {0};
    tally_status status = tally_sync_ledger(s, &result.ledger);

    if (!status) status = job_counters_log_ranks(&counters, s->taken, &result);
    tally_ledger_close(&result.ledger);
    return status;
}

tally_status tally_sync_end(tally_sync *s)
{
    if (!s->opened || s->failure) return TALLY_OK;
    s->opened = false;
    TALLY_TRY(say_farewell(s->given));
    if (!s->options->out && !s->options->trace) return TALLY_OK;
    TALLY_TRY(log_totals(s));
    TALLY_TRY(tally_agree(s->comm, tally_metrics_check(s->metrics)));
    return tally_timeline_write(s->timeline, s->folder ? s->folder->lock : NULL);
}

void tally_sync_close(tally_sync *s)
{
    if (!s) return;
    tally_exchange_close(&s->exchange);
    device_exchange_close(&s->on_device);
    device_sums_close(&s->sums);
    device_close(s->accelerator);
    /* The other ranks may still wait for this one. */
    if (s->failure && s->given->size > 1) s->given->ragged = true;
    tally_metrics_close(s->metrics);
    tally_folder_close(s->folder);
    tally_timeline_close(s->timeline);
    tally_stall_close(&s->stall);
    if (s->watched) tally_watch_close(s->given); /* which shares it with s->split */
    if (s->split) s->split->watch = NULL;
    tally_comm_close(s->split);
    tally_config_close(&s->settings);
    tally_layout_close(&s->layout);
    free(s->buckets);
    free(s->gradient.buffer);
    tally_arena_free(&s->arena);
    tally_state_close(&s->passes);
    zero_mask_close(&s->zeros);
    free(s);
}

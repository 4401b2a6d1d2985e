/* components.c — the memory of a rank's optimizer, exchange, mix, estimator and attack.
 *
 * The components are opened, by the functions that a run calls, and their allocations are
 * counted.  A large model of n weights, whose largest bucket has m, is replaced by small ones of the
 * same proportions.  With f(w, k) for w weights in k buckets, and buckets of s weights:
 *
 *     bytes = f(s, 1) + (m - s) / s (f(2s, 1) - f(s, 1)) + (n - m) / s (f(2s, 2) - f(s, 1))
 *
 * A bucket also costs some bytes for each peer.  So s is the size of a real bucket, or large enough
 * for those bytes to be negligible.
 *
 * The communicator is a placeholder with as many ranks as the real one; it sends nothing. */

#include "run/memory/components.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/nodes.h"
#include "optim/estimate.h"
#include "optim/prox/prox.h"
#include "optim/schedule/schedule.h"
#include "parallel/attack/attack.h"
#include "parallel/buckets/plan.h"
#include "parallel/exchange/exchange.h"
#include "parallel/partition/shards.h"
#include "plan/exchange/buckets.h"
#include "run/config/config.h"
#include "train/common/learner/byzantine.h"
#include "train/common/learner/learner.h"
#include "train/other/local/mix.h"
#include "train/trainer.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum {
    DIRECT_WEIGHTS_MAX = 1 << 18, /* of a model that is tried as it is, on few ranks */
    TRIAL_WEIGHTS_MIN = 1 << 12,
    TRIAL_TENSORS_MAX = 8,
    /* A trial that allocates so much, and so much for each peer, is large enough. */
    TRIAL_BYTES = 1 << 19,
    TRIAL_BYTES_PER_PEER = 1 << 14
};

/* ---- the placeholder for a communicator ---- */

static tally_status refuse_send(tally_comm *c, int to, int tag, const void *p, size_t n,
                                tally_request *r)
{
    (void)c, (void)to, (void)tag, (void)p, (void)n, (void)r;
    return TALLY_FAIL(UNSUPPORTED, "the memory plan sends no messages");
}

static tally_status refuse_receive(tally_comm *c, int from, int tag, void *p, size_t n,
                                   tally_request *r)
{
    return refuse_send(c, from, tag, p, n, r);
}

static tally_status refuse_split(tally_comm *c, int color, int key, tally_comm **sub)
{
    (void)sub;
    return refuse_send(c, color, key, NULL, 0, NULL);
}

/* The window has no memory: nothing reads it before the first step. */
static tally_status share(tally_comm *c, size_t bytes, tally_window **w)
{
    (void)c, (void)bytes;
    *w = calloc(1, sizeof **w);
    return *w ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a window");
}

static void unshare(tally_comm *c, tally_window *w)
{
    (void)c;
    free(w);
}

static double now(tally_comm *c)
{
    (void)c;
    return 0;
}

static tally_comm placeholder(size_t ranks)
{
    static const tally_comm_ops ops = {.about = {.name = "plan"},
                                       .isend = refuse_send,
                                       .irecv = refuse_receive,
                                       .split = refuse_split,
                                       .share = share,
                                       .unshare = unshare,
                                       .now = now};

    return (tally_comm){
        .ops = &ops, .size = (int)ranks, .node_size = (int)ranks, .nodes = 1};
}

static void close_placeholder(tally_comm *c)
{
    free(c->waited);
    tally_nodes_close(c->topology);
}

/* ---- one trial ---- */

static const tally_objective_ops layout_only = {.name = "memory plan"};

typedef struct trial {
    const tally_config *options;
    uint64_t steps;
    tally_objective f;      /* its layout is borrowed */
    tally_comm all, mixing; /* with --groups, a mix has one rank of each group */
    tally_sampler sampler;
    tally_shards shards;
    tally_rule rule;
    tally_clip clip;
    tally_prox prox;
    tally_learner learner;
    tally_attack attack;
    tally_mix mix;
    tally_exchange exchange;
} trial;

/* What the trials of a job have in common, and the buckets of one. */
typedef struct trial_terms {
    const memory_job *job;
    uint64_t steps, clients;
    const tally_span *buckets;
    size_t bucket_count;
} trial_terms;

static void close_trial(trial *t)
{
    tally_exchange_close(&t->exchange);
    tally_mix_close(&t->mix);
    tally_attack_close(&t->attack);
    tally_learner_close(&t->learner);
    tally_prox_close(&t->prox);
    close_placeholder(&t->all);
    close_placeholder(&t->mixing);
    free(t->shards.count);
}

static tally_status unless_refused(tally_status status)
{
    if (status == TALLY_OK || status == TALLY_MEMORY) return status;
    tally_error_clear();
    return TALLY_OK;
}

static tally_status open_optimizer(trial *t)
{
    const tally_config *o = t->options;

    TALLY_TRY(tally_prox_open(&t->prox, o->prox));
    t->learner = (tally_learner){.rule = &t->rule, .clip = &t->clip, .prox = &t->prox};
    return tally_learner_open(&t->learner, &t->f, o->rule, o->clip, o->seed);
}

static tally_status open_attack(trial *t)
{
    TALLY_TRY(tally_attack_open(&t->attack, t->options->attack, &t->all));
    byzantine_wrap(&t->learner, &t->attack);
    return tally_attack_prepare(&t->attack, &t->f.layout, t->options->seed);
}

/* Clients that the ranks simulate have one sample each. */
static tally_status open_mix(trial *t, uint64_t clients)
{
    const tally_mix_terms terms = {.comm = &t->mixing,
                                   .layout = &t->f.layout,
                                   .learner = &t->learner,
                                   .exchange = &t->exchange,
                                   .outer = t->options->outer,
                                   .steps = t->steps,
                                   .sampler = &t->sampler};

    t->shards.count = calloc(clients + 1, sizeof *t->shards.count);
    if (!t->shards.count) return TALLY_FAIL(MEMORY, "no memory for a memory plan");
    for (uint64_t i = 0; i < clients; i++)
        t->shards.count[i] = 1;
    if (clients) t->sampler.shards = &t->shards;
    return tally_mix_open_in(&t->mix, t->options->mix, &terms);
}

static tally_status open_rest(trial *t, const trial_terms *terms)
{
    const tally_config *o = t->options;

    TALLY_TRY(unless_refused(open_attack(t)));
    t->exchange = (tally_exchange){.codec = o->codec, .aggregate = o->aggregate};
    if (o->zero) return TALLY_OK;
    if (tally_trainer_spec_has(o->trainer, TALLY_EXCHANGES)) {
        /* An all-reduce's scratch memory is not linear in the weights, so plan.c adds it.  With
         * the default algorithm, it has none here. */
        const char *spec =
            tally_spec_provides(&tally_exchange_family, o->exchange,
                                "in_place_reduction")
                ? tally_spec_member(&tally_exchange_family, o->exchange)->name
                : o->exchange;

        TALLY_TRY(open_mix(t, terms->clients));
        TALLY_TRY(tally_exchange_open(&t->exchange, spec, &t->mixing, &t->f.layout,
                                      terms->buckets, terms->bucket_count, o->seed));
    }
    return tally_learner_prepare(&t->learner, t->exchange.ops &&
                                                  t->exchange.ops->form == TALLY_BITS);
}

/* Returns the bytes of the whole state.  Its private kind follows the shared one. */
static double add_state(const tally_state *state, double *shared_and_private)
{
    double sum = 0;

    for (size_t i = 0; state->bytes && i < state->count; i++) {
        shared_and_private[state->slots[i].sharing != TALLY_SHARED] +=
            (double)state->bytes[i];
        sum += (double)state->bytes[i];
    }
    return sum;
}

static void sort_allocations(const trial *t, double optimizer, double rest,
                             double *bytes)
{
    const tally_state *others[] = {&t->exchange.state, &t->exchange.aggregator.state,
                                   &t->attack.state, &t->mix.state,
                                   &t->mix.outer.state};

    optimizer -= (double)t->f.layout.length * sizeof(tally_real); /* the weights */
    optimizer -= add_state(&t->rule.state, bytes + OPTIMIZER_SHARED);
    for (size_t i = 0; i < sizeof others / sizeof(tally_state *); i++)
        rest -= add_state(others[i], bytes + OTHER_SHARED);
    bytes[OPTIMIZER_WORKSPACE] += fmax(optimizer, 0);
    bytes[COMPONENT_BUFFERS] += fmax(rest, 0);
}

static uint64_t count_steps(const memory_job *job, uint64_t samples)
{
    const tally_config *o = &job->options;
    const size_t batch = (size_t)(o->batch * o->accumulate) * job->replicas;

    if (o->steps) return o->steps;
    return o->epochs * (batch ? tally_divide_up((size_t)samples, batch) : 1);
}

/* A mix with a common model finishes the last round of a run early, and keeps copies of that
 * model, the weights and all state to continue from: train/other/local/federated.c. */
static double unfinished_round_bytes(const trial *t)
{
    const tally_state *states[] = {&t->mix.own,
                                   &t->mix.own,
                                   &t->mix.outer.state,
                                   &t->rule.state,
                                   &t->attack.state,
                                   &t->exchange.state,
                                   &t->exchange.aggregator.state};
    double bytes[2] = {0};

    if (!t->exchange.ops || !t->mix.ops->common ||
        !tally_mix_differs(&t->mix, t->steps))
        return 0;
    for (size_t i = 0; i < sizeof states / sizeof(tally_state *); i++)
        add_state(states[i], bytes);
    return bytes[0] + bytes[1];
}

static tally_status run_trial(const trial_terms *terms, const tally_layout *layout,
                              double *bytes)
{
    const memory_job *job = terms->job;
    const tally_config *o = &job->options;
    __attribute__((cleanup(close_trial))) trial t = {
        .options = o,
        .steps = terms->steps,
        .f = {.ops = &layout_only, .layout = *layout},
        .all = placeholder(tally_max((size_t)job->ranks, job->replicas)),
        .mixing = placeholder(o->groups ? (size_t)o->groups : job->replicas),
        .sampler = { .train_count = 1,         .batch = 1,         .size = 1}
    };
    const uint64_t start = tally_allocated_bytes();
    const tally_status status = open_optimizer(&t);
    const uint64_t middle = tally_allocated_bytes();

    TALLY_TRY(unless_refused(status ? status : open_rest(&t, terms)));
    sort_allocations(&t, (double)(middle - start),
                     (double)(tally_allocated_bytes() - middle), bytes);
    bytes[COMPONENT_BUFFERS] += unfinished_round_bytes(&t);
    return TALLY_OK;
}

/* ---- small models ---- */

/* Matrices like the largest tensor, in shape and in its share of the weights; the last one
 * has what is left. */
static tally_status open_small_model(tally_layout *small, const tally_layout *layout,
                                     size_t weights)
{
    const tally_tensor *largest = layout->tensors;

    for (size_t i = 1; i < layout->count; i++)
        if (layout->tensors[i].span.count > largest->span.count)
            largest = &layout->tensors[i];
    const double values = (double)largest->span.count,
                 rows = largest->dimensions > 1 ? (double)largest->shape[0] : 1,
                 share = fmax(values / (double)layout->length, 1.0 / TRIAL_TENSORS_MAX);

    while (small->length < weights) {
        const double each =
            fmin(share * (double)weights, (double)(weights - small->length));
        const double small_rows = ceil(fmin(each, rows * sqrt(each / values)));
        const size_t shape[] = {(size_t)small_rows, (size_t)ceil(each / small_rows)};

        TALLY_TRY(tally_layout_add(small, "weight", TALLY_WEIGHT, 2, shape));
    }
    return TALLY_OK;
}

typedef struct trial_result {
    double weights, total;
    double bytes[COMPONENT_MEMORY_KINDS];
} trial_result;

/* buckets: 1 or 2. */
static tally_status try_small_model(trial_terms terms, const tally_layout *layout,
                                    size_t weights, size_t buckets, trial_result *r)
{
    __attribute__((cleanup(tally_layout_close))) tally_layout small = {0};

    TALLY_TRY(open_small_model(&small, layout, weights));
    const size_t first = buckets == 1 ? small.length : small.length / 128 * 64;
    const tally_span spans[] = {
        {0,     first               },
        {first, small.length - first}
    };

    terms.buckets = spans;
    terms.bucket_count = buckets;
    *r = (trial_result){.weights = (double)small.length};
    TALLY_TRY(run_trial(&terms, &small, r->bytes));
    for (size_t k = 0; k < COMPONENT_MEMORY_KINDS; k++)
        r->total += r->bytes[k];
    return TALLY_OK;
}

static tally_status extrapolate(const trial_terms *terms, const tally_layout *layout,
                                double *bytes)
{
    const double enough =
        fmax(TRIAL_BYTES, TRIAL_BYTES_PER_PEER * (double)terms->job->replicas);
    const size_t mean = layout->length / terms->bucket_count;
    size_t size = tally_min(tally_max(mean, 64), TRIAL_WEIGHTS_MIN), largest = 0;
    trial_result one = {0}, twice = {0};

    for (size_t k = 0; k < terms->bucket_count; k++)
        largest = tally_max(largest, terms->buckets[k].count);
    for (;; size = tally_min(2 * size, mean)) {
        TALLY_TRY(try_small_model(*terms, layout, size, 1, &one));
        if (size >= mean || one.total >= enough) break;
    }
    const double added[] = {(double)largest - one.weights,
                            (double)(layout->length - largest)};

    memcpy(bytes, one.bytes, sizeof one.bytes);
    for (size_t i = 0; i < tally_min(terms->bucket_count, 2); i++) {
        TALLY_TRY(try_small_model(*terms, layout, 2 * size, i + 1, &twice));
        for (size_t k = 0; k < COMPONENT_MEMORY_KINDS; k++)
            bytes[k] += added[i] * fmax(twice.bytes[k] - one.bytes[k], 0) /
                        (twice.weights - one.weights);
    }
    return TALLY_OK;
}

/* An estimator may keep a vector for each sample, so its trials have 1 and 2 weights. */
static tally_status add_estimator(const memory_job *job, size_t length,
                                  uint64_t samples, double *bytes)
{
    const tally_sampler sampler = {
        .train_count = samples, .batch = 1, .size = (int)job->replicas};
    const double factor[] = {2 - (double)length, (double)length - 1};

    for (size_t i = 0; i < 2; i++) {
        tally_objective f = {.ops = &layout_only, .layout = {.length = i + 1}};
        tally_estimator e = {.sampler = &sampler};
        const uint64_t start = tally_allocated_bytes();
        const tally_status status =
            tally_estimator_open(&e, job->options.estimator, &f);
        double state[2] = {0};
        const double rest =
            (double)(tally_allocated_bytes() - start) - add_state(&e.state, state);

        tally_estimator_close(&e);
        TALLY_TRY(unless_refused(status));
        bytes[OTHER_SHARED] += factor[i] * state[0];
        bytes[OTHER_PRIVATE] += factor[i] * state[1];
        bytes[COMPONENT_BUFFERS] += factor[i] * rest;
    }
    return TALLY_OK;
}

tally_status component_memory_measure(const memory_job *job, const tally_layout *layout,
                                      uint64_t samples,
                                      double bytes[COMPONENT_MEMORY_KINDS])
{
    trial_terms terms = {job, count_steps(job, samples)};
    TALLY_SCOPED tally_span *buckets = NULL;
    size_t bucket_bytes = 0;

    memset(bytes, 0, COMPONENT_MEMORY_KINDS * sizeof *bytes);
    if (layout->length == 0) return TALLY_OK;
    TALLY_TRY(tally_mix_owners(job->options.mix, &terms.clients));
    TALLY_TRY(unless_refused(plan_bucket_bytes(&job->options, true, &bucket_bytes)));
    TALLY_TRY(tally_plan(layout, bucket_bytes, &buckets, &terms.bucket_count));
    terms.buckets = buckets;
    const size_t holders = job->replicas + (size_t)terms.clients;

    TALLY_TRY(layout->length <=
                      tally_max(DIRECT_WEIGHTS_MAX / tally_divide_up(holders, 16),
                                TRIAL_WEIGHTS_MIN)
                  ? run_trial(&terms, layout, bytes)
                  : extrapolate(&terms, layout, bytes));
    if (schedule_has_cycles(job->options.schedule) ||
        job->options.early_stop) /* training/chosen.h */
        bytes[OTHER_SHARED] += (double)layout->length * sizeof(tally_real);
    if (samples == 0 || tally_config_is_default("estimator", job->options.estimator))
        return TALLY_OK;
    return add_estimator(job, layout->length, samples, bytes);
}

/* probes.c — runs the loss-landscape probes of a run when they are due.
 *
 * Probes do not change the bits of training: they only read the weights, and use their
 * own random streams. */

#include "run/metrics/probes.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/option.h"
#include "comm/monitor/trace.h"
#include "data/augment/augment.h"
#include "data/shards.h"
#include "run/checkpoint/policy.h"
#include "run/metrics/probe_output.h"
#include "run/training/observe.h"
#include "run/usage.h"
#include "train/common/learner/learner.h"
#include "train/research/probe/surface.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STEPS, TOTAL_LOSS };

static const tally_slot slots[] = {
    {"steps", TALLY_SHARED, TALLY_ONCE},
    {"paid",  TALLY_SHARED, TALLY_ONCE},
    TALLY_END
};

/* The plain loss, without a penalty or a gradient estimator. */
static tally_objective *loss_of(tally_run *run)
{
    return run->objective ? run->objective : &run->net;
}

/* ---- opening ---- */

/* Tries a Hessian-vector product on an empty batch, to fail before training starts. */
static tally_status check_hessian_products(tally_run *run, const tally_probe_ops *ops)
{
    tally_objective *f = loss_of(run);
    TALLY_SCOPED tally_real *product =
        tally_allocate(f->layout.length, sizeof *product);

    if (!product) return TALLY_FAIL(MEMORY, "no memory for probe %s", ops->about.name);
    tally_status status =
        tally_hessian_product(f, run->w, (tally_samples){0}, run->w, product);
    if (status != TALLY_UNSUPPORTED) return status;
    return TALLY_FAIL(UNSUPPORTED, "probe %s needs second derivatives: %.511s",
                      ops->about.name, tally_error_sentence());
}

/* Some probes compare parts of their samples, or halves. */
static tally_status check_samples(tally_run *run, const tally_probe_ops *ops,
                                  const tally_probe_terms *terms)
{
    const uint64_t all = run->sampler.train_count;
    const uint64_t rows = terms->rows && terms->rows < all ? terms->rows : all;
    char part[TALLY_OPTION_TEXT_MOST];

    if (!loss_of(run)->source || !tally_provides(&ops->about, NULL, "compares_samples"))
        return TALLY_OK;
    tally_options_get(&ops->about, terms, "part", part);
    const uint64_t least = 2 * (part[0] ? strtoull(part, NULL, 10) : 1);

    if (rows >= least) return TALLY_OK;
    if (all < least)
        return TALLY_FAIL(OPTION,
                          "probe %s needs %" PRIu64 " training samples, and the data "
                          "has %" PRIu64 "; remove --probe",
                          ops->about.name, least, all);
    return TALLY_FAIL(OPTION,
                      "probe %s needs %" PRIu64 " samples, and has rows=%" PRIu64
                      "; use --probe.rows %" PRIu64,
                      ops->about.name, least, rows, least);
}

static tally_status add(tally_run *run, const char *spec, size_t length)
{
    tally_probes *p = run->probes;
    const tally_about *about;
    char one[512];

    if (p->count == TALLY_PROBES_MOST || length >= sizeof one)
        return TALLY_FAIL(
            OPTION, "probe %.100s... is too long, or there are too many probes", spec);
    snprintf(one, sizeof one, "%.*s", (int)length, spec);
    TALLY_TRY(
        tally_family_open(&tally_probe_family, one, &about, &p->at[p->count].options));
    const tally_probe_ops *ops = (const tally_probe_ops *)(const void *)about;
    p->at[p->count++].ops = ops;
    for (size_t i = 0; i + 1 < p->count; i++)
        if (p->at[i].ops == ops)
            return TALLY_FAIL(OPTION,
                              "probe %s is given twice: its metric names would collide",
                              about->name);
    TALLY_TRY(check_samples(run, ops, p->at[p->count - 1].options));
    if (ops->follows && !p->state.count)
        TALLY_TRY(tally_state_open(&p->state, slots, &run->f->layout));
    return ops->bends ? check_hessian_products(run, ops) : TALLY_OK;
}

tally_status tally_probes_open(tally_run *run)
{
    const char *spec = run->options->probe;

    if (strcmp(spec, "none") == 0) return TALLY_OK;
    run->probes = calloc(1, sizeof *run->probes);
    if (!run->probes) return TALLY_FAIL(MEMORY, "no memory for probes");
    for (size_t length; spec; spec += length + 1) {
        const char *next = tally_augment_next(spec, &length);

        TALLY_TRY(add(run, spec, length));
        if (!next) break;
    }
    return TALLY_OK;
}

void tally_probes_close(tally_run *run)
{
    tally_probes *p = run->probes;

    for (size_t i = 0; p && i < p->count; i++) {
        tally_options_close(&p->at[i].ops->about, p->at[i].options);
        free(p->at[i].rows);
    }
    if (p) tally_state_close(&p->state);
    free(p);
    run->probes = NULL;
}

/* ---- measuring ---- */

/* Chooses a probe's samples, independently of the step and the number of ranks. */
static tally_status choose_rows(tally_run *run, size_t i)
{
    tally_probes *p = run->probes;
    const tally_probe_terms *config = p->at[i].options;
    tally_sampler all = run->sampler;
    uint64_t count = all.train_count;

    if (p->at[i].count) return TALLY_OK;
    p->at[i].count = 1;
    if (!loss_of(run)->source) return TALLY_OK;
    if (config->rows && config->rows < count) count = config->rows;
    p->at[i].rows = calloc(count, sizeof *p->at[i].rows);
    if (!p->at[i].rows)
        return TALLY_FAIL(MEMORY, "no memory for the indices of %" PRIu64 " samples",
                          count);
    all.batch = count;
    all.size = 1;
    all.anew = true;
    all.owned = false;
    all.joined = 1;
    if (tally_sampler_is_partitioned(&all)) all.shards = NULL;
    p->at[i].count = tally_sampler_train(&all, 0, 0, p->at[i].rows);
    return TALLY_OK;
}

tally_status tally_probes_measure(tally_run *run, size_t i, tally_probe_point at,
                                  tally_finding *finding)
{
    tally_probes *p = run->probes;
    const double *steps = p->state.count ? p->state.at[STEPS] : NULL;

    *finding = (tally_finding){0};
    TALLY_TRY(tally_agree(run->crew, choose_rows(run, i)));
    tally_surface s = {.f = loss_of(run),
                       .w = at.w,
                       .comm = run->crew,
                       .rows = p->at[i].rows,
                       .count = p->at[i].count,
                       .seed = run->options->seed,
                       .rate = at.rate,
                       .batch = at.batch,
                       .steps = steps ? (uint64_t)*steps : 0,
                       .paid = steps ? *(const double *)p->state.at[TOTAL_LOSS]
                                     : (double)NAN};
    TALLY_TRY(run_usage_settle(run));
    const comm_purpose before = comm_usage_switch(run->comm, COMM_EVALUATION);
    double begin = tally_trace_enter(run->comm);
    tally_status status = tally_agree(run->crew, tally_surface_open(&s));

    if (!status) status = p->at[i].ops->measure(p->at[i].options, &s, finding);
    tally_surface_close(&s);
    tally_trace_leave(run->comm, "probe", begin);
    comm_usage_switch(run->comm, before);
    return status;
}

/* ---- during training ---- */

static tally_status measure(tally_run *run, size_t i, double rate)
{
    double batch = (double)run->sampler.batch * (double)run->workers *
                   (double)(run->joined ? run->joined : 1);
    tally_probe_point at = {.rate = rate, .batch = batch};
    tally_finding finding = {0};
    tally_real *w;

    TALLY_TRY(tally_policy_weights(run, NULL, &w));
    at.w = w;
    rank_buffers_swap(&run->learner->buffers);
    tally_status status = tally_probes_measure(run, i, at, &finding);
    rank_buffers_swap(&run->learner->buffers);
    if (!status)
        status = tally_agree(
            run->crew, tally_probe_output_write(run, run->probes->at[i].ops->about.name,
                                                &finding));
    free(finding.cells);
    return status;
}

/* A score covers all steps since the ranks last reduced one. */
static void accumulate_loss(tally_run *run, const tally_score *score)
{
    tally_state *state = &run->probes->state;

    if (!state->count || !score->count) return;
    double *steps = state->at[STEPS], *total_loss = state->at[TOTAL_LOSS];
    double now = (double)run->step;

    *total_loss += (now - *steps) * score->loss_sum / (double)score->count;
    *steps = now;
}

tally_status tally_probes_step(tally_run *run, const tally_score *score, double rate)
{
    const tally_probes *p = run->probes;

    if (!p) return TALLY_OK;
    accumulate_loss(run, score);
    for (size_t i = 0; i < p->count; i++) {
        const tally_probe_terms *config = p->at[i].options;

        if (tally_observe_due(run, config->every) || run->step == run->steps)
            TALLY_TRY(measure(run, i, rate));
    }
    return TALLY_OK;
}

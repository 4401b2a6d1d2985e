/* continuity.c — a slightly larger request gives a similar plan.  The facts are made up, and no data
 * is read. */

#include "kernels/random/random.h"
#include "plan/plan.h"
#include "plan/recipe/recipe.h"
#include "run/config/config.h"
#include "run/plan/flags.h"
#include "run/plan/request.h"
#include "support/golden.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { SEED = 1 };

typedef struct job {
    const char *name, *data, *model;
    bool is_published; /* the model is a folder of tests/golden */
    double features, tokens, entries;
    model_facts facts;
} job;

/* clang-format off */
static const job jobs[] = {
    {"MLP", "digits", "mlp", false, 784, 1, 0, {700, 256, 3e5, 3, 1, 1e3}},
    {"CNN", "digits", "cnn", false, 784, 1, 0, {400, 64, 8e4, 9, 120, 1e5, .has_convolutions = true}},
    {"GPT-2", "text:file=none", "transformer", false, 1024, 1024, 0, {1300, 768, 1.2e8, 49, 1024, 2e8, .is_transformer = true}},
    {"small GPT", "text:file=none", "transformer", false, 16, 16, 0, {64, 32, 2e4, 5, 16, 1e4, .is_transformer = true}},
    {"Llama", "text:file=none", "lm/llama3-rope", true, 256, 256, 0, {765, 576, 1.3e8, 211, 256, 5e7, .is_transformer = true}},
    {"ViT", "digits", "classifiers/vit", true, 15e4, 1, 0, {1500, 768, 9e7, 74, 197, 3e7, .gets_new_head = true}},
    {"table", "csv:train=none", NULL, false, 40, 1, 0, {107, 128, 2e4, 3, 1, 500}},
    {"sparse", "libsvm:train=none", NULL, false, 5e3, 1, 30, {64, 64, 3e5, 3, 1, 200, .table_width = 64}},
};
/* clang-format on */

static const char *const methods[] = {"--strategy allreduce", "--strategy vote",
                                      "--strategy async", "--strategy diloco",
                                      "--optimizer muon"};

enum { JOBS = sizeof jobs / sizeof *jobs, METHODS = sizeof methods / sizeof *methods };

typedef enum axis { STEPS, ROWS, RANKS, AXES } axis;

typedef struct request {
    const job *job;
    const char *method;
    double size[AXES]; /* 0 steps: the plan derives the length */
} request;

typedef struct outcome {
    double batch, steps, rate;
} outcome;

static plan_facts facts_of(const request *r)
{
    const job *j = r->job;
    const int ranks = (int)r->size[RANKS];

    return (plan_facts){.rows = r->size[ROWS],
                        .features = j->features,
                        .columns = j->features,
                        .classes = 2,
                        .tokens = j->tokens,
                        .entries = j->entries,
                        .model = j->facts,
                        .ranks = ranks,
                        .hosts = ranks,
                        .workers = ranks};
}

static void must(tally_status status)
{
    if (status) cr_fatal("%s", tally_error_sentence());
}

/* Without a validation set, the epochs of a table are its length, not a limit. */
static outcome plan_of(const request *r)
{
    const job *j = r->job;
    const plan_facts facts = facts_of(r);
    settings run = {0}, plan = {0};
    char steps[TALLY_NAME_MOST];

    snprintf(steps, sizeof steps, "%.0f", r->size[STEPS]);
    must(tally_settings_set(&run, "data", j->data));
    must(tally_settings_set(&run, "validate", "0"));
    if (j->model)
        must(tally_settings_set(&run, "model",
                                j->is_published ? golden_path(j->model) : j->model));
    if (r->size[STEPS] > 0) must(tally_settings_set(&run, "steps", steps));
    must(request_prepare(&run));
    must(plan_with_flags(&run, &facts, r->method, &plan));
    if (!plan.resolved) abort();
    const tally_config *o = plan.resolved;
    const double batch =
        (double)(o->batch * o->accumulate) * recipe_of(&plan, &facts).workers;
    const outcome result = {batch,
                            o->steps ? (double)o->steps
                                     : (double)o->epochs * ceil(facts.rows / batch),
                            o->rate};

    tally_settings_close(&plan);
    tally_settings_close(&run);
    return result;
}

static double ratio(double a, double b)
{
    return fmax(a / b, b / a);
}

static double largest_ratio(outcome a, outcome b)
{
    return fmax(fmax(ratio(a.batch, b.batch), ratio(a.rate, b.rate)),
                ratio(a.batch * a.steps, b.batch * b.steps));
}

static void expect_similar(const request *r, outcome a, outcome b, double limit)
{
    cr_expect(
        largest_ratio(a, b) <= limit,
        "%s %s near %.0f steps, %.0f rows, %.0f ranks: batch %g, %g; steps %g, %g; rate %g, %g",
        r->job->name, r->method, r->size[STEPS], r->size[ROWS], r->size[RANKS], a.batch,
        b.batch, a.steps, b.steps, a.rate, b.rate);
}

static uint64_t count_draws(void)
{
    const char *full = getenv("TALLY_TEST_FULL");

    return (uint64_t)JOBS * (full && *full == '1' ? 2 * METHODS : 2);
}

/* A whole number whose logarithm is uniform. */
static double draw(uint64_t i, axis a, double min, double max)
{
    return rint(min *
                pow(max / min, tally_random_uniform(SEED, TALLY_FOR_DRAWS, i, a)));
}

/* Half of the jobs are small, since most thresholds are there. */
static request draw_request(uint64_t i)
{
    return (request){
        &jobs[i % JOBS],
        methods[i % METHODS],
        {0, draw(i, ROWS, 500, i / JOBS % 2 ? 1e8 : 2e4), draw(i, RANKS, 1, 256)}
    };
}

/* Searches from a size to four times that size for a jump: the half that changes more is bisected
 * until its ends differ by 1, or by 2 %. */
static void expect_no_jump(request r, axis a, double limit)
{
    double size[2] = {r.size[a], 4 * r.size[a]};
    outcome end[2] = {plan_of(&r)};

    r.size[a] = size[1];
    end[1] = plan_of(&r);
    while (size[1] > fmax(size[0] + 1, 1.02 * size[0])) {
        r.size[a] = rint(sqrt(size[0] * size[1]));
        const outcome middle = plan_of(&r);
        const bool side = largest_ratio(end[0], middle) > largest_ratio(middle, end[1]);

        end[side] = middle;
        size[side] = r.size[a];
    }
    expect_similar(&r, end[0], end[1], limit * size[1] / size[0]);
}

/* Epochs and a rank's batch are whole numbers, which may go from 1 to 2.  A rate has two digits, which
 * adds a tenth. */
static const double max_jump = 2.2;

Test(continuity, more_steps_give_a_similar_plan)
{
    for (uint64_t i = 0; i < count_draws(); i++) {
        request r = draw_request(i);

        r.size[STEPS] = draw(i, STEPS, 30, 1e5);
        expect_no_jump(r, STEPS, max_jump);
    }
}

Test(continuity, more_rows_give_a_similar_plan)
{
    for (uint64_t i = 0; i < count_draws(); i++)
        expect_no_jump(draw_request(i), ROWS, max_jump);
}

Test(continuity, more_ranks_give_a_similar_plan)
{
    for (uint64_t i = 0; i < count_draws(); i++) {
        request r = draw_request(i);

        r.size[RANKS] = draw(i, RANKS, 4, 256);
        expect_no_jump(r, RANKS, max_jump);
    }
}

Test(continuity, the_derived_number_of_steps_is_no_special_case)
{
    for (uint64_t i = 0; i < count_draws(); i++) {
        request r = draw_request(i);

        r.size[STEPS] = plan_of(&r).steps;
        const outcome given = plan_of(&r);

        r.size[STEPS]++;
        cr_expect_eq((uint64_t)plan_of(&r).batch, (uint64_t)given.batch,
                     "%s %s near %.0f steps", r.job->name, r.method, given.steps);
    }
}

/* multitask.c — directions from several gradients, and whole runs. */

#include "support/arrays.h"
#include "support/expect.h"
#include "train/research/task/meta/trial.h"
#include "train/research/task/multitask/combine.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { TASKS = 4, LENGTH = 6 };

/* Random gradients; lean: how much of a common direction they have. */
typedef struct problem {
    double g[TASKS][LENGTH], product[TASKS * TASKS];
    multitask_step step;
} problem;

static void make(problem *p, uint64_t seed, double lean)
{
    tally_real *r = random_reals(seed, TASKS * LENGTH);

    for (size_t i = 0; i < TASKS; i++)
        for (size_t k = 0; k < LENGTH; k++)
            p->g[i][k] = (double)r[i * LENGTH + k] + lean;
    free(r);
    for (size_t i = 0; i < TASKS; i++)
        for (size_t j = 0; j < TASKS; j++) {
            p->product[i * TASKS + j] = 0;
            for (size_t k = 0; k < LENGTH; k++)
                p->product[i * TASKS + j] += p->g[i][k] * p->g[j][k];
        }
    p->step = (multitask_step){
        .count = TASKS, .product = p->product, .seed = 1, .number = seed};
}

/* d <- sum of factor[i] g[i] */
static void add_up(const problem *p, const double *factor, double d[LENGTH])
{
    for (size_t k = 0; k < LENGTH; k++) {
        d[k] = 0;
        for (size_t i = 0; i < TASKS; i++)
            d[k] += factor[i] * p->g[i][k];
    }
}

static double dot(const double *a, const double *b)
{
    double sum = 0;

    for (size_t k = 0; k < LENGTH; k++)
        sum += a[k] * b[k];
    return sum;
}

/* <d, g[i]> >= |d|^2 says both that no task loses and that d is the shortest. */
Test(mgda, its_direction_is_good_for_every_task)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        double factor[TASKS], d[LENGTH], sum = 0;
        problem p;

        make(&p, seed, seed % 2 ? 0.3 : 0);
        multitask_mgda(&p.step, factor);
        add_up(&p, factor, d);
        for (size_t i = 0; i < TASKS; i++) {
            cr_assert(factor[i] >= 0 && dot(d, p.g[i]) > dot(d, d) - 1e-9);
            sum += factor[i];
        }
        cr_assert(fabs(sum - 1) < 1e-9);
    }
}

/* Against the algorithm in vectors, as the paper has it, for two tasks. */
Test(pcgrad, takes_from_each_gradient_what_opposes_the_other)
{
    for (uint64_t seed = 0; seed < 100; seed++) {
        double factor[TASKS], d[LENGTH], want[LENGTH];
        problem p;

        make(&p, seed, 0);
        p.step.count = 2;
        const double both = p.product[1],
                     square[2] = {p.product[0], p.product[TASKS + 1]};
        const double product[4] = {square[0], both, both, square[1]};
        p.step.product = product;
        factor[2] = factor[3] = 0;
        multitask_pcgrad(&p.step, factor);
        add_up(&p, factor, d);
        for (size_t k = 0; k < LENGTH; k++) {
            double a = p.g[0][k], b = p.g[1][k];

            want[k] = (a + b) / 2;
            if (both < 0) want[k] -= (both / square[1] * b + both / square[0] * a) / 2;
            cr_assert(fabs(d[k] - want[k]) < 1e-12);
        }
    }
}

/* ---- whole runs ---- */

static tally_samples samples(const uint64_t *rows, size_t count)
{
    return (tally_samples){
        .rows = rows, .count = count, .weight = 1.0 / (double)count, .step = 5};
}

/* The mean loss, and of log variances what stands beside it. */
static double value_at(tally_run *r, const tally_real *w, tally_samples s)
{
    tally_score score = {0};

    expect_ok(r->f->ops->value(r->f, w, s, &score));
    return score.loss_sum / (double)score.count;
}

/* Steps of h along v change f by h <g, v>, but for h^2 and rounding. */
static tally_status expect_slope(tally_run *r)
{
    static const uint64_t rows[] = {3, 1, 4, 15, 9, 2, 6};
    const double h = sizeof(tally_real) == 8 ? 1e-5 : 1e-2;
    size_t n = r->f->layout.length;
    tally_samples s = samples(rows, 7);
    tally_real *v = random_reals(7, n), *at = malloc(n * sizeof *at),
               *g = malloc(n * sizeof *g);
    double slope = 0, values[2];
    tally_score score = {0};

    expect_ok(r->f->ops->gradient(r->f, r->w, s, g, (tally_listener){0}, &score));
    for (int side = 0; side < 2; side++) {
        for (size_t i = 0; i < n; i++)
            at[i] = r->w[i] + (tally_real)(side ? h : -h) * v[i];
        values[side] = value_at(r, at, s);
    }
    for (size_t i = 0; i < n; i++)
        slope += (double)g[i] * (double)v[i];
    double got = (values[1] - values[0]) / (2 * h);
    cr_assert(fabs(got - slope) < (sizeof(tally_real) == 8 ? 1e-7 : 0.02) * fabs(slope),
              "%g, expected %g", slope, got);
    free(v);
    free(at);
    free(g);
    return TALLY_OK;
}

Test(multitask, weighted_alike_it_is_the_slope_of_the_mean_loss)
{
    trial *t = calloc(1, sizeof *t);

    t->settings =
        "trainer=multitask:combine=weighted model=mlp:hidden=9,activation=tanh";
    t->use = expect_slope;
    expect_ok(trial_run(t, "self"));
    free(t);
}

Test(multitask, is_the_same_on_1_2_and_4_ranks)
{
    static const char *const ways[] = {"uncertainty", "pcgrad", "mgda"};

    for (size_t i = 0; i < 3; i++) {
        char settings[256];

        snprintf(settings, sizeof settings,
                 "model=mlp:hidden=12,activation=tanh rule=sgd rate=0.1 steps=30 "
                 "trainer=multitask:combine=%s",
                 ways[i]);
        trial_compare_ranks(settings, sizeof(tally_real) == 8 ? 1e-10 : 1e-3);
    }
}

/* Four binary digits of the class: guesses are right in one of two. */
Test(multitask, learns)
{
    static const char *const settings[] = {
        "trainer=multitask:combine=weighted,weights=1x1x1x2",
        "trainer=multitask:combine=uncertainty", "trainer=multitask",
        "trainer=multitask:combine=mgda,tasks=each"};

    for (size_t i = 0; i < 4; i++) {
        trial *t = calloc(1, sizeof *t);
        char whole[256];

        snprintf(whole, sizeof whole, "%s model=mlp:hidden=48 epochs=2", settings[i]);
        t->settings = whole;
        expect_ok(trial_run(t, "sim:ranks=2"));
        cr_assert(t->result.test_accuracy > 0.85, "%s: accuracy %g", settings[i],
                  t->result.test_accuracy);
        free(t);
    }
}

Test(multitask, what_does_not_go_with_it_is_refused)
{
    trial_refuse("trainer=multitask:combine=weighted,weights=1x2", "one for each of 4");
    trial_refuse("trainer=multitask:weights=1x2x1x1", "are for combine=weighted");
    trial_refuse("trainer=multitask data=synthetic:classes=2", "expected 3 classes");
}

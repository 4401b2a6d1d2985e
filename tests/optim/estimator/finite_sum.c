/* finite_sum.c — variance-reduced estimators on a logistic regression of 20 samples,
 * against NumPy's trajectory. */

#include "tally/estimator.h"

#include "data/source.h"
#include "optim/estimator/estimator.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { N = 20, D = 6, STEPS = 1200, KNOWN = 60 };

/* f_i(x) = log(1 + exp(-y_i a_i . x)) + lam / 2 |x|^2 */
typedef struct problem {
    json_t *json;
    double *a, *y, *order, lam, best, rate;
    tally_source source;
    tally_sampler sampler;
    tally_objective f;
    tally_real x[D];
} problem;

static double margin(const problem *p, uint64_t row, const tally_real *x)
{
    double m = 0;

    for (size_t k = 0; k < D; k++)
        m += p->a[row * D + k] * (double)x[k];
    return p->y[row] * m;
}

static tally_status gradient(tally_objective *f, const tally_real *x, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    const problem *p = f->inner;
    double sum[D] = {0};

    for (size_t i = 0; i < s.count; i++) {
        double slope = -p->y[s.rows[i]] / (1 + exp(margin(p, s.rows[i], x)));

        for (size_t k = 0; k < D; k++)
            sum[k] += slope * p->a[s.rows[i] * D + k] + p->lam * (double)x[k];
    }
    for (size_t k = 0; k < D; k++)
        g[k] = (tally_real)(s.weight * sum[k]);
    score->count += s.count;
    return l.ready ? l.ready(l.context, (tally_span){0, D}) : TALLY_OK;
}

static double gap(const problem *p)
{
    double f = 0;

    for (uint64_t i = 0; i < N; i++)
        f += log1p(exp(-margin(p, i, p->x))) / N;
    for (size_t k = 0; k < D; k++)
        f += p->lam / 2 * (double)(p->x[k] * p->x[k]);
    return f - p->best;
}

static const tally_objective_ops ops = {.name = "logistic", .gradient = gradient};

static void begin(problem *p, const char *golden)
{
    size_t n, shape = D;

    *p = (problem){.json = golden_open(golden)};
    p->a = golden_numbers(golden_at(p->json, "data.A"), &n);
    p->y = golden_numbers(golden_at(p->json, "data.y"), &n);
    p->order = golden_numbers(golden_at(p->json, "data.idx"), &n);
    p->lam = golden_number(p->json, "data.lam", NAN);
    p->best = golden_number(p->json, "data.F_star", NAN);
    p->rate = golden_number(p->json, "hyper.lr", NAN);
    double *x = golden_numbers(golden_at(p->json, "data.x0"), &n);
    for (size_t k = 0; k < D; k++)
        p->x[k] = (tally_real)x[k];
    free(x);
    p->source = (tally_source){.train_count = N};
    expect_ok(tally_sampler_open(&p->sampler, &p->source, 1, 0, 1, 1));
    p->f = (tally_objective){.ops = &ops, .source = &p->source, .inner = p};
    expect_ok(tally_layout_add(&p->f.layout, "x", TALLY_WEIGHT, 1, &shape));
}

static void end(problem *p)
{
    tally_layout_close(&p->f.layout);
    free(p->a);
    free(p->y);
    free(p->order);
    json_decref(p->json);
}

/* One step of gradient descent; g <- the estimate that it used. */
static void take(problem *p, tally_objective *estimated, uint64_t step, tally_real *g)
{
    uint64_t row = (uint64_t)p->order[step];
    tally_samples s = {.rows = &row, .count = 1, .weight = 1, .step = step};
    tally_score score = {0};

    expect_ok(
        estimated->ops->gradient(estimated, p->x, s, g, (tally_listener){0}, &score));
    for (size_t k = 0; k < D; k++)
        p->x[k] -= (tally_real)p->rate * g[k];
}

/* The whole trajectory: it is a contraction, so rounding errors die out. */
static void follow(const char *golden, const char *spec)
{
    problem p;
    tally_estimator e = {0};
    tally_objective estimated;
    const double tolerance = REAL_EPSILON > 1e-10 ? 100 * REAL_EPSILON : 1e-10;
    const json_t *gaps;

    begin(&p, golden);
    gaps = golden_at(p.json, "gap_per_outer");
    e.sampler = &p.sampler;
    expect_ok(tally_estimator_open(&e, spec, &p.f));
    tally_estimate(&estimated, &e);
    for (uint64_t step = 0; step < STEPS; step++) {
        tally_real g[D];
        const json_t *v = golden_at(p.json, "v");

        take(&p, &estimated, step, g);
        if (step < KNOWN && v)
            expect_golden("v", g, D, json_array_get(v, step), tolerance);
        if (step < KNOWN)
            expect_golden("x", p.x, D, json_array_get(golden_at(p.json, "x"), step + 1),
                          tolerance);
        if ((step + 1) % 40 == 0) {
            double want = json_number_value(json_array_get(gaps, (step + 1) / 40));

            cr_assert(fabs(gap(&p) - want) <= tolerance, "%s: %g, expected %g", golden,
                      gap(&p), want);
        }
    }
    expect_golden("x_end", p.x, D, golden_at(p.json, "x_end"), tolerance);
    tally_objective_close(&estimated);
    tally_estimator_close(&e);
    end(&p);
}

Test(finite_sum, svrg_is_that_of_the_reference)
{
    follow("svrg.a", "svrg");
    follow("svrg.b", "svrg");
}

Test(finite_sum, saga_is_that_of_the_reference)
{
    follow("saga.a", "saga");
    follow("saga.b", "saga");
}

Test(finite_sum, exact_is_plain_descent)
{
    follow("sgd_finite_sum.a", "exact");
    follow("sgd_finite_sum.b", "exact");
}

/* The distance to the optimum after 240 epochs at a fraction of the learning rate 1 /
 * 4L. */
static double reach(const char *golden, const char *spec, double part)
{
    problem p;
    tally_estimator e = {0};
    tally_objective estimated;
    tally_real g[D];

    begin(&p, golden);
    p.rate *= part;
    e.sampler = &p.sampler;
    expect_ok(tally_estimator_open(&e, spec, &p.f));
    tally_estimate(&estimated, &e);
    for (int round = 0; round < 4; round++)
        for (uint64_t step = 0; step < STEPS; step++)
            take(&p, &estimated, step, g);
    double left = gap(&p);

    tally_objective_close(&estimated);
    tally_estimator_close(&e);
    end(&p);
    return left;
}

/* Plain SGD at that learning rate does not converge. */
Test(finite_sum, sag_and_sarah_reach_the_optimum)
{
    const double near = REAL_EPSILON > 1e-10 ? 1e-6 : 1e-12;

    cr_assert(reach("saga.a", "exact", 0.25) > 1e-5);
    cr_assert(fabs(reach("saga.a", "sag", 0.25)) < near);
    cr_assert(fabs(reach("saga.a", "sarah", 1)) < near);
}

Test(finite_sum, an_objective_without_data_is_refused)
{
    tally_objective f = {.ops = &ops};
    size_t shape = D;

    expect_ok(tally_layout_add(&f.layout, "x", TALLY_WEIGHT, 1, &shape));
    for (size_t i = 0; i < 4; i++) {
        const char *const names[] = {"svrg", "saga", "sag", "sarah"};
        tally_estimator e = {0};

        expect_fail(tally_estimator_open(&e, names[i], &f), UNSUPPORTED,
                    "needs a data set, and the objective has none");
        tally_estimator_close(&e);
    }
    tally_layout_close(&f.layout);
}

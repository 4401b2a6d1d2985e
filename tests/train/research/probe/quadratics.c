/* quadratics.c — probes of f(w) = 1/2 sum of h_i w_i^2, whose answers are known. */

#include "base/family.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { D = 64 };

static double curvature(size_t i)
{
    return i ? (double)(i % 8) / 8 : 5;
}

static tally_status value(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_score *score)
{
    (void)s;
    for (size_t i = 0; i < f->layout.length; i++)
        score->loss_sum += curvature(i) * (double)w[i] * (double)w[i] / 2;
    score->count++;
    return TALLY_OK;
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    (void)l;
    for (size_t i = 0; i < f->layout.length; i++)
        g[i] = (tally_real)(s.weight * curvature(i) * (double)w[i]);
    return value(f, w, s, score);
}

static tally_status along(tally_objective *f, const tally_real *w, tally_samples s,
                          const tally_real *v, tally_real *product, double *slope)
{
    (void)w;
    (void)slope;
    for (size_t i = 0; i < f->layout.length; i++)
        product[i] = (tally_real)(s.weight * curvature(i) * (double)v[i]);
    return TALLY_OK;
}

static const tally_objective_ops quadratic = {
    .name = "quadratic", .value = value, .gradient = gradient, .along = along};

typedef struct trial {
    const tally_probe_ops *ops;
    const char *options;
    tally_real at; /* every weight */
    tally_finding finding;
} trial;

static tally_status on_rank(tally_comm *c, void *context)
{
    trial *t = context;
    tally_objective f = {.ops = &quadratic};
    tally_real w[D];
    void *options;
    tally_finding finding = {0};

    for (size_t i = 0; i < D; i++)
        w[i] = t->at;
    TALLY_TRY(tally_layout_add(&f.layout, "w", TALLY_WEIGHT, 2, (size_t[]){8, D / 8}));
    TALLY_TRY(tally_options_open("probe", &t->ops->about, t->options, &options));
    tally_surface s = {
        .f = &f, .w = w, .comm = c, .count = 1, .seed = 1, .rate = 0.5, .batch = 1};
    tally_status status = tally_surface_open(&s);

    if (!status) status = t->ops->measure(options, &s, &finding);
    tally_surface_close(&s);
    tally_options_close(&t->ops->about, options);
    tally_objective_close(&f);
    if (c->rank == 0)
        t->finding = finding;
    else
        free(finding.cells);
    return status;
}

static double figure(const trial *t, const char *name)
{
    for (size_t i = 0; i < t->finding.count; i++)
        if (strcmp(t->finding.figures[i].name, name) == 0)
            return t->finding.figures[i].value;
    cr_fatal("probe %s tells no %s", t->ops->about.name, name);
}

static trial measure(const tally_probe_ops *ops, const char *options, double at,
                     const char *comm)
{
    trial t = {.ops = ops, .options = options, .at = (tally_real)at};

    expect_ok(tally_launch(comm, on_rank, &t));
    return t;
}

static void expect_figure(const trial *t, const char *name, double want)
{
    double got = figure(t, name);

    cr_assert(fabs(got - want) <= 1e3 * REAL_EPSILON * (1 + fabs(want)),
              "%s/%s: %.12g, expected %.12g", t->ops->about.name, name, got, want);
}

static double trace(void)
{
    double sum = 0;

    for (size_t i = 0; i < D; i++)
        sum += curvature(i);
    return sum;
}

/* With a diagonal Hessian every Hutchinson sample is exact. */
Test(probe_quadratic, trace_is_the_sum_of_the_curvatures)
{
    trial t = measure(&tally_probe_trace, "samples=3", 1, "sim:ranks=2");

    expect_figure(&t, "trace", trace());
    expect_figure(&t, "error", 0);
}

Test(probe_quadratic, largest_and_spectrum_find_both_ends)
{
    trial t = measure(&tally_probe_largest, "steps=20", 1, "self");

    expect_figure(&t, "largest", 5);
    expect_figure(&t, "smallest", 0);
    cr_assert(figure(&t, "within") < 1e-4);
    t = measure(&tally_probe_spectrum, "steps=20,samples=2", 1, "self");
    expect_figure(&t, "largest", 5);
    expect_figure(&t, "trace", trace());
    expect_figure(&t, "negative", 0);
    double area = 0;
    for (size_t i = 1; i < t.finding.rows; i++)
        area += t.finding.cells[2 * i + 1] *
                (t.finding.cells[2 * i] - t.finding.cells[2 * i - 2]);
    cr_assert(fabs(area - 1) < 0.01, "%g", area);
    free(t.finding.cells);
}

/* At the minimum all corners have the same loss: epsilon^2 / 2 times the trace. */
Test(probe_quadratic, sharpness_reaches_a_corner)
{
    trial t = measure(&tally_probe_sharpness, "epsilon=0.01", 0, "sim:ranks=2");

    expect_figure(&t, "lower_bound", 100 * 0.01 * 0.01 / 2 * trace());
    t = measure(&tally_probe_sharpness, "epsilon=0.01", 1, "self");
    expect_figure(&t, "lower_bound",
                  100 * trace() * (1.02 * 1.02 - 1) / 2 / (1 + trace() / 2));
}

/* A filter is a row of 8 weights, of length sqrt(8) at 1. */
Test(probe_quadratic, landscape_extends_by_the_norm_of_the_weights)
{
    trial t = measure(&tally_probe_landscape, "points=3,directions=2", 1, "self");
    const double *cells = t.finding.cells;

    cr_assert(eq(sz, t.finding.rows, 9));
    cr_assert(eq(dbl, cells[0], -1));
    cr_assert(eq(dbl, cells[1], -1));
    expect_figure(&t, "loss", trace() / 2);
    cr_assert(fabs(cells[4 * 3 + 2] - trace() / 2) < 1e-4); /* the middle */
    for (size_t i = 0; i < 9; i++)
        cr_assert(cells[3 * i + 2] <= 5 * D * 4.5 && cells[3 * i + 2] >= 0);
    free(t.finding.cells);
}

Test(probe_quadratic, stability_compares_the_learning_rate_with_its_bound)
{
    trial t = measure(&tally_probe_stability, "steps=20", 1, "self");

    expect_figure(&t, "largest", 5);
    expect_figure(&t, "descent", 0.5 * 5 / 2);
}

/* Along g the gradient changes by H g: no more than by the largest eigenvalue. */
Test(probe_quadratic, smoothness_is_bounded_by_the_curvature)
{
    trial t = measure(&tally_probe_smoothness, "points=2", 1, "self");
    double above = 0, below = 0;

    for (size_t i = 0; i < D; i++) {
        above += pow(curvature(i), 4);
        below += pow(curvature(i), 2);
    }
    cr_assert(fabs(figure(&t, "change") - sqrt(above / below)) < 1e-3);
    free(t.finding.cells);
}

/* sqrt(s) is |h_i w_i|, so at w = 1 the preconditioner equalizes all nonzero
 * curvatures. */
Test(probe_quadratic, the_preconditioner_equalizes_curvatures)
{
    trial t = measure(&tally_probe_condition, "steps=20,epsilon=1e-6", 1, "self");

    expect_figure(&t, "plain", 5 / (trace() / D));
    cr_assert(figure(&t, "scaled") < 1.2, "%g", figure(&t, "scaled"));
}

Test(probe_quadratic, noise_needs_samples_to_compare)
{
    trial t = {.ops = &tally_probe_noise};

    expect_fail(tally_launch("self", on_rank, &t), OPTION, "has only 1 samples");
}

/* The error of a quadratic model one step away, which is 0 here. */
static tally_status measure_own(const void *options, tally_surface *s,
                                tally_finding *finding)
{
    size_t n = s->f->layout.length;
    double here, there, guess = 0;
    tally_real *g;

    (void)options;
    TALLY_TRY(tally_surface_room(s, 3, &g));
    tally_real *product = g + n, *at = product + n;
    TALLY_TRY(tally_surface_slope(s, s->w, g, &here));
    TALLY_TRY(tally_surface_curve(s, g, product));
    for (size_t i = 0; i < n; i++) {
        at[i] = s->w[i] - g[i];
        guess += (double)g[i] * ((double)product[i] / 2 - (double)g[i]);
    }
    TALLY_TRY(tally_surface_loss(s, at, &there));
    free(g);
    tally_tell(finding, "wrong", there - here - guess);
    return TALLY_OK;
}

Test(probe_quadratic, a_probe_of_ones_own_is_registered)
{
    static const tally_option options[] = {TALLY_PROBE_OPTIONS("0"), TALLY_END};
    static const tally_probe_ops own = {
        .about = {.name = "own",
                  .brief = "",
                  .paper = "",
                  .options = options,
                  .options_size = sizeof(tally_probe_terms)},
        .measure = measure_own
    };
    static const tally_probe_ops bare = {.about = {.name = "bare"},
                                         .measure = measure_own};
    const tally_about *about;

    trial t = measure(&own, NULL, 1, "sim:ranks=2");
    expect_figure(&t, "wrong", 0);
    expect_ok(tally_register_probe(&own));
    expect_ok(tally_family_find(&tally_probe_family, "own", &about));
    expect_fail(tally_register_probe(&bare), OPTION, "options do not begin");
}

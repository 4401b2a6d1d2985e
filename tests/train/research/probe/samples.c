/* samples.c — probes that compare samples, against per-sample Hessians and
 * gradients. */

#include "base/option.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/reference.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { D = REFERENCE_LENGTH, N = REFERENCE_ROWS, PARTS = N / 2 };

typedef struct trial {
    const tally_probe_ops *ops;
    const char *options;
    tally_finding finding; /* of rank 0 */
} trial;

static tally_status on_rank(tally_comm *c, void *context)
{
    trial *t = context;
    tally_finding finding = {0};
    reference r;
    void *options;

    reference_open(&r, "hessian_diagnostics.a", 3);
    TALLY_TRY(tally_options_open("probe", &t->ops->about, t->options, &options));
    tally_surface s = {.f = &r.f,
                       .w = r.w,
                       .comm = c,
                       .rows = r.rows,
                       .count = N,
                       .rate = 0.5,
                       .batch = 2};
    tally_status status = tally_surface_open(&s);

    if (!status) status = t->ops->measure(options, &s, &finding);
    tally_surface_close(&s);
    tally_options_close(&t->ops->about, options);
    reference_close(&r);
    if (c->rank == 0) t->finding = finding;
    return status;
}

static void expect_figure(const trial *t, const char *name, double want)
{
    for (size_t i = 0; i < t->finding.count; i++) {
        const tally_figure *f = &t->finding.figures[i];

        if (strcmp(f->name, name) != 0) continue;
        cr_assert(fabs(f->value - want) <=
                      fmax(1e4 * REAL_EPSILON, 1e-6) * (1 + fabs(want)),
                  "%s: %.12g, expected %.12g", name, f->value, want);
        return;
    }
    cr_fatal("no figure %s", name);
}

static trial measure(const tally_probe_ops *ops, const char *options, const char *comm)
{
    trial t = {.ops = ops, .options = options};

    expect_ok(tally_launch(comm, on_rank, &t));
    return t;
}

/* ---- gradients ---- */

static void check_noise(const char *comm)
{
    double mean[D] = {0}, squares = 0, square = 0;
    tally_real g[D];
    reference r;

    reference_open(&r, "hessian_diagnostics.a", 3);
    for (size_t p = 0; p < PARTS; p++) {
        tally_samples s = {.rows = r.rows + 2 * p, .count = 2, .weight = 0.5};

        expect_ok(
            r.f.ops->gradient(&r.f, r.w, s, g, (tally_listener){0}, &(tally_score){0}));
        for (size_t i = 0; i < D; i++) {
            mean[i] += (double)g[i] / PARTS;
            squares += (double)g[i] * (double)g[i];
        }
    }
    reference_close(&r);
    for (size_t i = 0; i < D; i++)
        square += mean[i] * mean[i];
    double scatter = 2 * (squares - PARTS * square) / (PARTS - 1);
    square -= scatter / N;
    trial t = measure(&tally_probe_noise, "part=2", comm);
    expect_figure(&t, "scatter", scatter);
    expect_figure(&t, "scale", square > 0 ? scatter / square : (double)INFINITY);
}

Test(samples, noise_is_that_of_gradients_one_by_one)
{
    check_noise("self");
    check_noise("sim:ranks=3");
}

/* ---- Hessians ---- */

/* h <- the D x D Hessian of some samples. */
static void find_hessian(reference *r, size_t first, size_t count, double *h)
{
    tally_samples s = {
        .rows = r->rows + first, .count = count, .weight = 1.0 / (double)count};
    tally_real v[D] = {0}, product[D];

    for (size_t i = 0; i < D; i++) {
        v[i] = 1;
        expect_ok(tally_hessian_product(&r->f, r->w, s, v, product));
        v[i] = 0;
        for (size_t j = 0; j < D; j++)
            h[i * D + j] = (double)product[j];
    }
}

/* to <- to + times h h */
static void add_square(const double *h, double times, double *to)
{
    for (size_t i = 0; i < D; i++)
        for (size_t j = 0; j < D; j++)
            for (size_t k = 0; k < D; k++)
                to[i * D + j] += times * h[i * D + k] * h[k * D + j];
}

/* The largest eigenvalue of a positive semidefinite matrix, by power iteration. */
static double largest(const double *a)
{
    double v[D], next[D], length = 0;

    for (size_t i = 0; i < D; i++)
        v[i] = 1 + (double)i / D;
    for (int k = 0; k < 2000; k++) {
        length = 0;
        for (size_t i = 0; i < D; i++) {
            next[i] = 0;
            for (size_t j = 0; j < D; j++)
                next[i] += a[i * D + j] * v[j];
            length += next[i] * next[i];
        }
        length = sqrt(length);
        for (size_t i = 0; i < D; i++)
            v[i] = next[i] / length;
    }
    return length;
}

/* All 8 samples; batches of 2 reduce the spread by sqrt(2 7 / 6).  10 Lanczos steps are
 * accurate enough. */
static void check_spread(const char *comm)
{
    double *h = calloc(2 * D * D, sizeof *h), *spread = h + D * D;
    reference r;

    reference_open(&r, "hessian_diagnostics.a", 3);
    for (size_t i = 0; i < N; i++) {
        find_hessian(&r, i, 1, h);
        add_square(h, 1.0 / N, spread);
    }
    find_hessian(&r, 0, N, h);
    add_square(h, -1, spread);
    reference_close(&r);
    trial t = measure(&tally_probe_stability, "samples=8", comm);
    double s = sqrt(largest(spread));
    expect_figure(&t, "spread", s);
    expect_figure(&t, "noise", 0.5 * s / sqrt(2.0 * 7 / 6));
    free(h);
}

Test(samples, spread_is_that_of_hessians_one_by_one)
{
    check_spread("self");
    check_spread("sim:ranks=3");
}

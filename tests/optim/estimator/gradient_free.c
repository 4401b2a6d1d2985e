/* gradient_free.c — estimators without backpropagation, against NumPy on three
 * problems. */

#include "tally/estimator.h"
#include "tally/model.h"

#include "model/forward_gradient.h"
#include "model/graphs.h"
#include "optim/estimator/estimator.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"
#include "support/memory_source.h"

#include <malloc.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STEPS = 20, MOST = 39 };

/* ---- the problems ---- */

typedef struct problem {
    json_t *all, *golden;
    const json_t *directions; /* steps × q × d */
    bool signs;               /* of them alone */
    double *a, *b, c;
    tally_objective f;
    tally_samples s;
    memory_samples samples; /* of the mlp, as are the next four */
    tally_source source;
    tally_real *x;
    int32_t *label;
    uint64_t rows[8];
} problem;

/* x'Ax / 2 - b'x */
static double quadratic(const problem *p, const tally_real *x, double *g)
{
    size_t n = p->f.layout.length;
    double f = 0;

    for (size_t i = 0; i < n; i++) {
        double ax = 0;

        for (size_t k = 0; k < n; k++)
            ax += p->a[i * n + k] * (double)x[k];
        g[i] = ax - p->b[i];
        f += (double)x[i] * (ax / 2 - p->b[i]);
    }
    return f;
}

/* sum of c (x[i+1] - x[i]^2)^2 + (1 - x[i])^2 */
static double rosenbrock(const problem *p, const tally_real *w, double *g)
{
    double f = 0;

    g[0] = 0;
    for (size_t i = 0; i + 1 < p->f.layout.length; i++) {
        double x = (double)w[i], bend = (double)w[i + 1] - x * x;

        f += p->c * bend * bend + (1 - x) * (1 - x);
        g[i] += -4 * p->c * bend * x - 2 * (1 - x);
        g[i + 1] = 2 * p->c * bend;
    }
    return f;
}

static double evaluate(const problem *p, const tally_real *x, double *g)
{
    return p->a ? quadratic(p, x, g) : rosenbrock(p, x, g);
}

static tally_status value(tally_objective *f, const tally_real *x, tally_samples s,
                          tally_score *score)
{
    double g[MOST];

    score->loss_sum += evaluate(f->inner, x, g);
    score->count += s.count;
    return TALLY_OK;
}

static tally_status along(tally_objective *f, const tally_real *x, tally_samples s,
                          const tally_real *v, tally_real *product, double *slope)
{
    double g[MOST] = {0};

    cr_assert(product == NULL);
    evaluate(f->inner, x, g);
    *slope = 0;
    for (size_t i = 0; i < f->layout.length; i++)
        *slope += s.weight * g[i] * (double)v[i];
    return TALLY_OK;
}

static const tally_objective_ops ops = {
    .name = "formula", .value = value, .along = along};

static void open_network(problem *p)
{
    size_t n;

    p->x = golden_reals(golden_at(p->all, "mlp.X"), &n);
    p->label = golden_labels(golden_at(p->all, "mlp.y"), &n);
    for (size_t i = 0; i < 8; i++)
        p->rows[i] = i;
    p->samples = (memory_samples){8, 5, 3, p->x, p->label};
    p->source = memory_source(&p->samples);
    p->s = (tally_samples){.rows = p->rows, .count = 8, .weight = 1.0 / 8};
    expect_ok(tally_net_open(&p->f, "mlp:hidden=4,activation=tanh", "cross_entropy",
                             &p->source, 8));
}

static void begin(problem *p, const char *golden, const char *name)
{
    size_t n, shape = strcmp(name, "quad") == 0 ? 6 : 4;
    char path[64];

    *p = (problem){.all = golden_open("problems"), .golden = golden_open(golden)};
    snprintf(path, sizeof path, "problems.%s.dirs", name);
    p->directions = golden_at(p->golden, path);
    p->s = (tally_samples){.count = 1, .weight = 1};
    if (strcmp(name, "mlp") == 0) {
        open_network(p);
        return;
    }
    if (strcmp(name, "quad") == 0) {
        p->a = golden_numbers(golden_at(p->all, "quad.A"), &n);
        p->b = golden_numbers(golden_at(p->all, "quad.b"), &n);
    }
    p->c = golden_number(p->all, "rosen.c", NAN);
    p->f = (tally_objective){.ops = &ops, .inner = p};
    expect_ok(tally_layout_add(&p->f.layout, "x", TALLY_WEIGHT, 1, &shape));
}

static void end(problem *p)
{
    tally_objective_close(&p->f);
    json_decref(p->all);
    json_decref(p->golden);
    free(p->a);
    free(p->b);
    free(p->x);
    free(p->label);
}

/* ---- against the reference ---- */

static void direct(void *context, uint64_t step, size_t number, tally_real *u)
{
    const problem *p = context;
    const json_t *at = json_array_get(json_array_get(p->directions, step), number);
    size_t n;
    double *numbers = golden_numbers(at, &n);

    for (size_t i = 0; i < n; i++)
        u[i] = (tally_real)(p->signs ? copysign(1, numbers[i]) : numbers[i]);
    free(numbers);
}

/* Every estimate of the stored path. */
static void replay(const char *golden, const char *name, const char *what,
                   const char *spec, double tolerance)
{
    problem p;
    tally_estimator e = {.direct = direct, .context = &p};
    tally_objective estimated;
    char path[96];

    begin(&p, golden, name);
    p.signs = strstr(what, "rademacher");
    snprintf(path, sizeof path, "problems.%s.%s", name, what);
    const json_t *path_of = golden_at(p.golden, path);
    expect_ok(tally_estimator_open(&e, spec, &p.f));
    tally_estimate(&estimated, &e);
    for (uint64_t t = 0; t < STEPS; t++) {
        size_t n;
        tally_real *x = golden_reals(json_array_get(golden_at(path_of, "x"), t), &n);
        tally_real g[MOST];
        tally_score score = {0};

        p.s.step = t;
        expect_ok(estimated.ops->gradient(&estimated, x, p.s, g, (tally_listener){0},
                                          &score));
        expect_golden(path, g, n, json_array_get(golden_at(path_of, "g_hat"), t),
                      tolerance);
        cr_assert(eq(u64, score.count, p.s.count));
        free(x);
    }
    tally_objective_close(&estimated);
    tally_estimator_close(&e);
    end(&p);
}

/* Differences amplify the rounding of the losses: by 1 / distance, and on rosen these
 * are in the hundreds. */
static void replay_all(const char *golden, const char *distance, const char *directions)
{
    static const char *const problems[] = {"quad", "rosen", "mlp"};
    char central[128], ahead[160], exact[128];

    snprintf(central, sizeof central, "zeroth:distance=%s,directions=%s", distance,
             directions);
    snprintf(ahead, sizeof ahead, "%s,difference=forward", central);
    snprintf(exact, sizeof exact, "forward:of=weight,directions=%s", directions);
    for (size_t i = 0; i < 3; i++) {
        bool fine = REAL_EPSILON < 1e-10;

        replay(golden, problems[i], "forward_gradient", exact, fine ? 1e-10 : 1e-4);
        if (!fine) continue; /* float is too coarse for such distances */
        replay(golden, problems[i], "two_point_central", central, 1e-8);
        replay(golden, problems[i], "two_point_forward", ahead, 1e-8);
        replay(golden, problems[i], "spsa_rademacher", central, 1e-8);
    }
}

Test(gradient_free, estimates_are_those_of_the_reference)
{
    replay_all("zeroth_order.a", "1e-4", "1");
    replay_all("zeroth_order.b", "1e-3", "4");
}

/* ---- with the estimator's own directions ---- */

/* The mean of n estimates has an error of about |g| sqrt(d / n); 4 times that is
 * allowed. */
static void expect_unbiased(const char *spec)
{
    enum { N = 20000 };

    problem p;
    tally_estimator e = {.seed = 3};
    tally_objective estimated;
    double sum[MOST] = {0}, off = 0, norm = 0;
    tally_real *x, g[MOST];
    size_t n;

    begin(&p, "zeroth_order.a", "mlp");
    x = golden_reals(golden_at(p.all, "mlp.x0"), &n);
    double *want = golden_numbers(golden_at(p.all, "mlp.g0"), &n);
    expect_ok(tally_estimator_open(&e, spec, &p.f));
    tally_estimate(&estimated, &e);
    for (p.s.step = 0; p.s.step < N; p.s.step++) {
        tally_score score = {0};

        expect_ok(estimated.ops->gradient(&estimated, x, p.s, g, (tally_listener){0},
                                          &score));
        for (size_t i = 0; i < n; i++)
            sum[i] += (double)g[i] / N;
    }
    for (size_t i = 0; i < n; i++) {
        off += (sum[i] - want[i]) * (sum[i] - want[i]);
        norm += want[i] * want[i];
    }
    cr_assert(off < 16 * norm * (double)n / N, "%s: %g of %g", spec, sqrt(off),
              sqrt(norm));
    tally_objective_close(&estimated);
    tally_estimator_close(&e);
    free(x);
    free(want);
    end(&p);
}

Test(gradient_free, the_mean_of_many_estimates_is_the_gradient)
{
    expect_unbiased("forward:of=weight");
    expect_unbiased("forward");
    expect_unbiased("zeroth:distance=0.01,directions=1");
}

/* AddressSanitizer replaces the allocator, and has this function. */
/* NOLINTNEXTLINE(*reserved-identifier) */
size_t __sanitizer_get_current_allocated_bytes(void) __attribute__((weak));

static size_t taken(void)
{
    if (__sanitizer_get_current_allocated_bytes)
        return __sanitizer_get_current_allocated_bytes();
    struct mallinfo2 m = mallinfo2();

    return m.uordblks + m.hblkhd;
}

/* No activations are stored for a backward pass: it holds one of the ten layers at a
 * time. */
Test(gradient_free, a_forward_pass_takes_less_memory_than_a_backward_one)
{
    enum { ROWS = 2048 };

    tally_source s;
    tally_objective f;
    static uint64_t rows[ROWS];
    double slope;

    expect_ok(tally_source_open(&s, "synthetic"));
    expect_ok(tally_net_open(&f,
                             "mlp:hidden=64x64x64x64x64x64x64x64x64,activation=tanh",
                             "cross_entropy", &s, ROWS));
    tally_real *w = tally_allocate(2 * f.layout.length, sizeof *w);
    size_t before = taken();

    net_graphs_release(tally_net_graphs(&f), NET_GRADIENT);
    size_t backward = before - taken();

    before = taken();
    expect_ok(
        tally_slope_along(&f, w, (tally_samples){.rows = rows, .count = 8}, w, &slope));
    size_t forward = taken() - before;

    cr_log_info("backward %zu bytes, forward %zu", backward, forward);
    cr_assert(forward < backward / 2, "%zu bytes, backward %zu", forward, backward);
    free(w);
    tally_objective_close(&f);
    tally_source_close(&s);
}

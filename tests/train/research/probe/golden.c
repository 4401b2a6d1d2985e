/* golden.c — probes of a small network, against reference values, on one rank and two. */

#include "base/option.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/reference.h"
#include "train/research/probe/lanczos.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>
#include <stdlib.h>

enum { D = REFERENCE_LENGTH };

/* Each rank opens its own; criterion's asserts are for the thread of the test. */
typedef struct trial {
    const char *golden;
    double trace, exact; /* what rank 0 found */
    double *alpha, *beta, *value, *weight;
    size_t steps; /* requested steps; then the steps taken */
} trial;

static tally_status find_trace(tally_surface *s, double *trace)
{
    tally_finding finding = {0};
    void *options;

    TALLY_TRY(
        tally_options_open("trace", &tally_probe_trace.about, "exact=true", &options));
    tally_status status = tally_probe_trace.measure(options, s, &finding);
    tally_options_close(&tally_probe_trace.about, options);
    *trace = finding.figures[0].value;
    return status;
}

static double *copy(const double *v, size_t n)
{
    double *to = calloc(n, sizeof *to);

    for (size_t i = 0; i < n; i++)
        to[i] = v[i];
    return to;
}

static tally_status look(trial *t, tally_surface *s, const tally_real *start)
{
    probe_lanczos l;

    TALLY_TRY(find_trace(s, s->comm->rank == 0 ? &t->trace : &(double){0}));
    TALLY_TRY(probe_lanczos_open(&l, s, probe_hessian(s), start, t->steps));
    if (s->comm->rank == 0) {
        t->steps = l.steps;
        t->alpha = copy(l.alpha, t->steps);
        t->beta = copy(l.beta, t->steps);
        t->value = copy(l.value, t->steps);
        t->weight = copy(l.weight, t->steps);
    }
    probe_lanczos_close(&l);
    return TALLY_OK;
}

static tally_status on_rank(tally_comm *c, void *context)
{
    trial *t = context;
    reference r;
    size_t n;

    reference_open(&r, t->golden, 3);
    tally_real *start =
        golden_reals(json_array_get(golden_at(r.golden, "probes"), 0), &n);
    tally_surface s = {
        .f = &r.f, .w = r.w, .comm = c, .rows = r.rows, .count = REFERENCE_ROWS};
    tally_status status = tally_surface_open(&s);

    if (!status) status = look(t, &s, start);
    tally_surface_close(&s);
    free(start);
    reference_close(&r);
    return status;
}

/* Eight products of sums of up to 39 terms below 4, as floats; Lanczos' method may make
 * ten times as much of it. */
static const double tolerance =
    REAL_EPSILON > 1e-10 ? 10 * 8 * 39 * 4 * REAL_EPSILON : 1e-10;

static void compare(const char *what, const double *got, const json_t *want, size_t n)
{
    size_t count;
    double *to = golden_numbers(want, &count);

    cr_assert(eq(sz, count, n));
    for (size_t i = 0; i < n; i++)
        cr_assert(fabs(got[i] - to[i]) <= tolerance, "%s[%zu]: %.17g, expected %.17g",
                  what, i, got[i], to[i]);
    free(to);
}

static void check(const char *golden, const char *comm)
{
    json_t *json = golden_open(golden);
    trial t = {.golden = golden,
               .steps = (size_t)golden_number(json, "hyper.lanczos_steps", 0)};

    expect_ok(tally_launch(comm, on_rank, &t));
    cr_assert(fabs(t.trace - golden_number(json, "trace", NAN)) <= tolerance);
    compare("alpha", t.alpha, golden_at(json, "alpha"), t.steps);
    compare("beta", t.beta, golden_at(json, "beta"), t.steps);
    compare("ritz", t.value, golden_at(json, "ritz"), t.steps);
    compare("weight", t.weight, golden_at(json, "ritz_weights"), t.steps);
    free(t.alpha);
    free(t.beta);
    free(t.value);
    free(t.weight);
    json_decref(json);
}

Test(probe, trace_and_spectrum_are_as_the_reference_has_them)
{
    check("hessian_diagnostics.a", "self");
    check("hessian_diagnostics.b", "self");
    check("hessian_diagnostics.a", "sim:ranks=3");
}

/* The extreme eigenvalues; a repeated one, such as 0, appears once. */
Test(probe, as_many_steps_as_weights_find_the_ends)
{
    json_t *json = golden_open("hessian_diagnostics.a");
    trial t = {.golden = "hessian_diagnostics.a", .steps = D};
    const json_t *want = golden_at(json, "eigenvalues");

    expect_ok(tally_launch("self", on_rank, &t));
    compare("smallest", t.value, json_array_get(want, 0), 1);
    compare("largest", t.value + t.steps - 1, json_array_get(want, D - 1), 1);
    free(t.alpha);
    free(t.beta);
    free(t.value);
    free(t.weight);
    json_decref(json);
}

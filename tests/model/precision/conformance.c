/* conformance.c — what every precision promises, checked over every member of the
 * family. */

#include "tally/precision.h"

#include "model/net.h"
#include "model/precision/precision.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/network.h"

#include <math.h>
#include <stdlib.h>

enum { ROWS = 24 };

static void each_precision(void (*check)(const char *spec))
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_precision_family, i)); i++)
        check(about->name);
}

static double length_of(const tally_real *x, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += (double)x[i] * (double)x[i];
    return sqrt(sum);
}

/* A gradient in other numbers points where that of floats does: the cosine of the angle
 * between them is above 0.9. */
static void check_gradient(const char *spec)
{
    network n;
    tally_objective other;
    tally_score score = {0}, same = {0};
    double dot = 0;

    network_open(&n, "mlp:hidden=16x12,activation=tanh", "cross_entropy", ROWS, 10);
    size_t length = n.f.layout.length;
    tally_real *g = random_reals(4, length);

    expect_ok(network_gradient(&n, ROWS, &score));
    expect_ok(tally_net_open_in(&other, spec, "mlp:hidden=16x12,activation=tanh",
                                "cross_entropy", &n.source, 10));
    expect_ok(other.ops->gradient(&other, n.w, network_samples(&n, ROWS), g,
                                  (tally_listener){0}, &same));
    for (size_t i = 0; i < length; i++)
        dot += (double)g[i] * (double)n.g[i];
    dot /= length_of(g, length) * length_of(n.g, length);
    cr_assert(dot > 0.9, "%s: %g", spec, dot);
    cr_assert(fabs(same.loss_sum - score.loss_sum) < 0.1 * score.loss_sum,
              "%s: loss %g, expected near %g", spec, same.loss_sum, score.loss_sum);
    tally_objective_close(&other);
    free(g);
    network_close(&n);
}

Test(precision_conformance, gradients_point_where_those_of_floats_do)
{
    each_precision(check_gradient);
}

static void check_options(const char *name)
{
    tally_precision p;
    char text[256];
    void *copy;

    expect_ok(tally_precision_open(&p, name));
    cr_assert(p.ops->about.brief[0] && p.ops->about.paper);
    expect_ok(tally_options_print(&p.ops->about, p.options, text, sizeof text));
    expect_ok(tally_options_open(name, &p.ops->about, text, &copy));
    tally_options_close(&p.ops->about, copy);
    tally_precision_close(&p);
}

Test(precision_conformance, options_print_back)
{
    each_precision(check_options);
}

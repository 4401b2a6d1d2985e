/* An estimator that a program registers. */

#include "tally/estimator.h"

#include "optim/estimator/estimator.h"
#include "support/expect.h"
#include "support/network.h"

#include <math.h>

static tally_status gradient(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    TALLY_TRY(e->of->ops->gradient(e->of, at, s, g, (tally_listener){0}, score));
    for (size_t i = 0; i < e->of->layout.length; i++)
        g[i] = (tally_real)copysign(1, (double)g[i]);
    return l.ready ? l.ready(l.context, (tally_span){0, e->of->layout.length})
                   : TALLY_OK;
}

static const tally_estimator_ops signs = {
    .about = {.name = "signs", .brief = "of each slope", .paper = ""},
    .gradient = gradient,
};

Test(estimator, a_program_adds_its_own)
{
    tally_estimator e = {0};
    tally_objective f = {0};
    network n;

    expect_ok(tally_register_estimator(&signs));
    expect_fail(tally_register_estimator(&signs), OPTION, "signs is already there");
    network_open(&n, "mlp:hidden=5,activation=tanh", "cross_entropy", 8, 8);
    expect_ok(tally_estimator_open(&e, "signs", &n.f));
    tally_estimate(&f, &e);
    expect_ok(f.ops->gradient(&f, n.w, network_samples(&n, 8), n.g, (tally_listener){0},
                              &(tally_score){0}));
    for (size_t i = 0; i < n.f.layout.length; i++)
        cr_assert(eq(dbl, fabs((double)n.g[i]), 1));
    tally_objective_close(&f);
    tally_estimator_close(&e);
    network_close(&n);
}

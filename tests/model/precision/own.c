/* A precision of a program's own. */

#include "tally/precision.h"

#include "model/net.h"
#include "support/expect.h"
#include "support/network.h"

static void forget_all(const void *options, const tally_real *x, size_t n,
                       tally_real *to)
{
    (void)options, (void)x;
    for (size_t i = 0; i < n; i++)
        to[i] = 0;
}

static const tally_precision_ops nothing = {
    .about = {.name = "nothing", .brief = "products of zeros", .paper = ""},
    .round = forget_all,
};

/* With products of zeros only the biases of the last layer have a slope. */
Test(precision, a_program_adds_its_own)
{
    network n;
    tally_objective f;

    expect_ok(tally_register_precision(&nothing));
    expect_fail(tally_register_precision(&nothing), OPTION, "nothing is already there");
    network_open(&n, "mlp:hidden=5", "cross_entropy", 8, 8);
    expect_ok(tally_net_open_in(&f, "nothing", "mlp:hidden=5", "cross_entropy",
                                &n.source, 8));
    expect_ok(f.ops->gradient(&f, n.w, network_samples(&n, 8), n.g, (tally_listener){0},
                              &(tally_score){0}));
    for (size_t i = 0; i < f.layout.length; i++)
        cr_assert(eq(int, n.g[i] != 0, i >= f.layout.length - 4), "weight %zu", i);
    tally_objective_close(&f);
    network_close(&n);
}

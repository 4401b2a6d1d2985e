/* Nets that learn from changed samples, and are scored on plain ones. */

#include "data/source.h"
#include "model/net.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/network.h"

#include <math.h>
#include <stdlib.h>

enum { SAMPLES = 8 };

static void open_augmented(network *n, const char *augment, size_t batch)
{
    static tally_sampler sampler; /* which nets borrow */

    network_open(n, "mlp:hidden=5", "cross_entropy", SAMPLES, batch);
    expect_ok(tally_sampler_open(&sampler, &n->source, 3, 0, SAMPLES, 1));
    expect_ok(tally_net_augment(&n->f, augment, (tally_partners){&sampler, 0}));
}

/* Sums of 8 terms below 4, a few times over. */
static const double tolerance = 8 * 4 * 8 * REAL_EPSILON;

Test(samples, that_are_mixed_with_nothing_are_learnt_as_ever)
{
    tally_score plain = {0}, mixed = {0};
    network a, b;

    network_open(&a, "mlp:hidden=5", "cross_entropy", SAMPLES, SAMPLES);
    open_augmented(&b, "mixup:chance=0", SAMPLES);
    expect_ok(network_gradient(&a, SAMPLES, &plain));
    expect_ok(network_gradient(&b, SAMPLES, &mixed));
    expect_alike("gradient", b.g, a.g, a.f.layout.length, tolerance);
    cr_assert(fabs(mixed.loss_sum - plain.loss_sum) < tolerance);
    cr_assert(eq(u64, mixed.correct, plain.correct));
    cr_assert(eq(u64, mixed.count, SAMPLES));
    network_close(&a);
    network_close(&b);
}

Test(samples, are_the_same_in_pieces)
{
    tally_score score = {0};
    network whole, pieces;

    open_augmented(&whole, "mixup:alpha=1", SAMPLES);
    open_augmented(&pieces, "mixup:alpha=1", 3);
    expect_ok(network_gradient(&whole, SAMPLES, &score));
    expect_ok(network_gradient(&pieces, SAMPLES, &score));
    expect_alike("gradient", pieces.g, whole.g, whole.f.layout.length, tolerance);
    network_close(&whole);
    network_close(&pieces);
}

/* The slope along v, without a backward pass, against the product with v: sums of as many
 * terms as there are weights. */
Test(samples, have_slopes_of_what_is_learnt)
{
    tally_score score = {0};
    double slope, want = 0;
    network n;

    open_augmented(&n, "mixup:alpha=1", SAMPLES);
    size_t length = n.f.layout.length;
    tally_real *v = random_reals(5, length);
    expect_ok(network_gradient(&n, SAMPLES, &score));
    expect_ok(tally_slope_along(&n.f, n.w, network_samples(&n, SAMPLES), v, &slope));
    for (size_t i = 0; i < length; i++)
        want += (double)v[i] * (double)n.g[i];
    cr_assert(fabs(slope - want) < (double)length * 8 * REAL_EPSILON, "%g, not %g",
              slope, want);
    free(v);
    network_close(&n);
}

/* Also where a gradient has read ahead, and the same rows are then asked for. */
Test(samples, are_plain_where_they_are_scored)
{
    tally_score plain = {0}, scored = {0}, learnt = {0};
    network a, b;

    network_open(&a, "mlp:hidden=5", "cross_entropy", SAMPLES, SAMPLES);
    open_augmented(&b, "mixup:alpha=1", SAMPLES);
    expect_ok(a.f.ops->value(&a.f, a.w, network_samples(&a, SAMPLES), &plain));
    expect_ok(b.f.ops->fetch(&b.f, network_samples(&b, SAMPLES)));
    expect_ok(b.f.ops->value(&b.f, b.w, network_samples(&b, SAMPLES), &scored));
    expect_ok(network_gradient(&b, SAMPLES, &learnt));
    cr_assert(eq(dbl, scored.loss_sum, plain.loss_sum));
    cr_assert(fabs(learnt.loss_sum - plain.loss_sum) > 1e-3);
    network_close(&a);
    network_close(&b);
}

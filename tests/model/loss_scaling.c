#include "model/loss_scaling.h"

#include "model/net.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"
#include "support/network.h"

#include <math.h>
#include <stdlib.h>

static void check_golden(const char *name)
{
    json_t *golden = golden_open(name);
    size_t steps, scales;
    double *overflow = golden_numbers(golden_at(golden, "overflow"), &steps);
    double *scale = golden_numbers(golden_at(golden, "scale"), &scales);
    tally_loss_scale how = {golden_number(golden, "hyper.init", 0), 1,
                            (uint64_t)golden_number(golden, "hyper.interval", 0)};
    tally_real now[SCALING_VALUES] = {(tally_real)how.first, 0};

    cr_assert(eq(sz, scales, steps + 1));
    for (size_t i = 0; i < steps; i++) {
        cr_assert(eq(dbl, (double)now[SCALING_SCALE], scale[i]), "%s, step %zu", name,
                  i);
        cr_assert(net_scaling_next(how, overflow[i] == 0, now));
    }
    cr_assert(eq(dbl, (double)now[SCALING_SCALE], scale[steps]));
    free(overflow);
    free(scale);
    json_decref(golden);
}

Test(scaling, agrees_with_its_reference)
{
    check_golden("loss_scaler.a");
    check_golden("loss_scaler.b");
}

static void open_in(network *n, const char *precision)
{
    network_open(n, "mlp:hidden=8", "cross_entropy", 12, 12);
    tally_objective_close(&n->f);
    expect_ok(tally_net_open_in(&n->f, precision, "mlp:hidden=8", "cross_entropy",
                                &n->source, 12));
    expect_ok(n->f.ops->init(&n->f, 1, n->w));
}

/* A first scale that no gradient bears comes down within the first call. */
Test(scaling, takes_the_same_samples_with_a_smaller_scale)
{
    network n;
    tally_score score = {0};

    open_in(&n, "fp16:scale=1e9");
    expect_ok(network_gradient(&n, 12, &score));
    cr_assert(eq(u64, score.count, 12));
    cr_assert(lt(dbl, n.f.buffers[SCALING_SCALE], 1e8));
    for (size_t i = 0; i < n.f.layout.length; i++)
        cr_assert(isfinite((double)n.g[i]) && fabs((double)n.g[i]) < 10);
    network_close(&n);
}

Test(scaling, ends_at_a_floor_with_what_helps)
{
    network n;
    tally_score score = {0};

    open_in(&n, "fp16:least=4");
    n.w[0] = (tally_real)INFINITY;
    expect_fail(network_gradient(&n, 12, &score), DIVERGED, "try --precision bf16");
    network_close(&n);
}

#include "support/errand.h"
#include "support/expect.h"

#include <math.h>

/* Turns have 1, 2, 3 and 3 steps.  The tolerance is float's rounding over those. */
Test(local_sgd, a_lone_worker_follows_nesterov_momentum)
{
    errand e = {
        .rows = 40,
        .settings =
            "trainer=server consistency=local_sgd:every=3,rate=0.7,momentum=0.5 rule=sgd rate=0.1 batch=4 steps=9"};
    double w[ERRAND_LENGTH], v[ERRAND_LENGTH] = {0}, d[ERRAND_LENGTH] = {0},
                             g[ERRAND_LENGTH];

    expect_ok(errand_run(&e, "sim:ranks=1"));
    const errand_call *call = e.rank[0].call;

    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        w[i] = (double)call[0].at[i];
    for (int t = 0; t < 9; t++) {
        errand_gradient(call[t].at, call[t].rows, 4, 0.25, g);
        for (size_t i = 0; i < ERRAND_LENGTH; i++) {
            cr_assert(fabs((double)call[t].at[i] - w[i] - d[i]) < 1e-5, "step %d", t);
            d[i] -= 0.1 * g[i];
            if (t > 0 && t % 3 != 2) continue;
            v[i] = 0.5 * v[i] + d[i];
            w[i] += 0.7 * (d[i] + 0.5 * v[i]);
            d[i] = 0;
        }
    }
    errand_close(&e);
}

Test(local_sgd, unequal_workers_push_equally_often)
{
    errand e = {
        .rows = 64,
        .settings =
            "trainer=server:nap=0.01 consistency=local_sgd rule=sgd rate=0.01 batch=1 steps=400"};
    const double speeds[] = {1, 1, 2, 4};

    expect_ok(errand_run(&e, "sim:ranks=4,speeds=1x1x2x4"));
    for (int m = 0; m < 4; m++) {
        const tally_worker_tale *w = &e.rank[0].worker[m];

        cr_expect(epsilon_eq(dbl, (double)w->pushes, 400.0 / 8, 10));
        cr_expect(epsilon_eq(dbl, w->speed, 200 * speeds[m], 20 * speeds[m]));
    }
    errand_close(&e);
}

/* The first push of two workers has the share 1 / 2, so that v = d / 2. */
Test(local_sgd, a_predicted_reply_leads_the_weights)
{
    errand e = {
        .rows = 40,
        .settings =
            "trainer=server:nap=1 consistency=local_sgd:every=1,form=predicted,rate=0.7,momentum=0.6 rule=sgd rate=0.1 batch=4 steps=4"};
    const double moved = 0.7 * 0.5 * (1 + 0.6 * 0.5),
                 lead = 0.7 * 0.5 * (0.5 + 0.6 * 0.5);
    double g[ERRAND_LENGTH];

    expect_ok(errand_run(&e, "sim:ranks=2,speeds=1.5x1"));
    const errand_call *call = e.rank[0].call;

    errand_gradient(call[0].at, call[0].rows, 4, 0.25, g);
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        cr_assert(epsilon_eq(dbl, call[1].at[i],
                             call[0].at[i] - 0.1 * (moved + lead) * g[i], 1e-6));
    errand_close(&e);
}

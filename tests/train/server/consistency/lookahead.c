#include "support/errand.h"
#include "support/expect.h"

#include <math.h>

enum { STEPS = 12 };

/* A lone worker with two batches in flight has a staleness of 1 from its third push on.  The reply
 * to push t is the place of gradient t + 2.  The tolerance is float's rounding over 12 updates. */
Test(lookahead, replies_follow_the_equations)
{
    errand e = {
        .rows = 40,
        .settings =
            "trainer=server:computes=false,in_flight=2 consistency=lookahead:lead=3 rule=momentum rate=0.05 batch=4 steps=12"};
    double w[ERRAND_LENGTH], m[ERRAND_LENGTH] = {0}, g[ERRAND_LENGTH];

    expect_ok(errand_run(&e, "sim:ranks=2"));
    const errand_call *call = e.rank[1].call;

    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        w[i] = (double)call[0].at[i];
    for (int t = 0; t < STEPS; t++) {
        const double ahead = t < 2 ? 0 : 1 + 3.0 * (t - 1) / (t + 1);

        errand_gradient(call[t].at, call[t].rows, 4, 0.25, g);
        for (size_t i = 0; i < ERRAND_LENGTH; i++) {
            m[i] = 0.9 * m[i] + g[i];
            w[i] -= 0.05 * m[i];
            if (t + 2 < STEPS)
                cr_assert(fabs((double)call[t + 2].at[i] -
                               (w[i] - ahead * 0.05 * m[i])) < 1e-5,
                          "push %d", t);
        }
    }
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        cr_assert(fabs((double)e.rank[0].w[i] - w[i]) < 1e-5);
    errand_close(&e);
}

Test(lookahead, buffered_pushes_are_a_larger_batch)
{
    errand buffered = {
        .rows = 40,
        .settings =
            "trainer=server consistency=lookahead:pushes=2 rule=momentum rate=0.05 batch=4 steps=10"};
    errand whole = {.rows = 40, .settings = "rule=momentum rate=0.05 batch=8 steps=5"};

    expect_ok(errand_run(&buffered, "sim:ranks=1"));
    expect_ok(errand_run(&whole, "sim:ranks=1"));
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        cr_assert(fabs((double)(buffered.rank[0].w[i] - whole.rank[0].w[i])) < 1e-5);
    errand_close(&buffered);
    errand_close(&whole);
}

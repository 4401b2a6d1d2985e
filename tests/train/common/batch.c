/* Batches that grow where the rate would fall. */

#include "support/errand.h"
#include "support/expect.h"

#include <math.h>

/* Samples of each update of one rank, in the order of the steps that they begin at. */
static void expect_counts(const errand *e, const size_t *counts, uint64_t steps)
{
    for (uint64_t step = 0; step < steps; step++)
        cr_assert(e->rank[0].call[step].count == counts[step],
                  "step %d has %zu samples, expected %zu", (int)step,
                  e->rank[0].call[step].count, counts[step]);
}

/* 64 rows, 4 a step: halved every 8 steps, the rate would be 1, 1/2, 1/4, 1/8. */
Test(batch, grows_by_the_factor_that_the_rate_would_fall_by)
{
    static const size_t counts[32] = {4, 4, 4,  4, 4, 4,  4, 4, 8, 0,  8,
                                      0, 8, 0,  8, 0, 16, 0, 0, 0, 16, 0,
                                      0, 0, 32, 0, 0, 0,  0, 0, 0, 0};
    errand e = {.rows = 64,
                .settings = "rule=sgd batch=4 epochs=2 "
                            "batch_schedule=step:every=8,factor=0.5"};

    expect_ok(errand_run(&e, "self"));
    expect_counts(&e, counts, 32);
    cr_assert(eq(u64, e.rank[0].result.steps, 32));
    for (size_t r = 0; r < 64; r++)
        cr_assert(eq(uint, e.trained[r], 2));
    errand_close(&e);
}

/* An epoch of 5 steps cannot be cut into thirds; all its rows still come once. */
Test(batch, what_does_not_fit_an_epoch_is_left_to_the_rate)
{
    errand e = {.rows = 50,
                .settings = "rule=sgd batch=5 epochs=3 "
                            "batch_schedule=step:every=5,factor=0.3"};

    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (size_t r = 0; r < 50; r++)
        cr_assert(eq(uint, e.trained[r], 3));
    for (int rank = 0; rank < 2; rank++)
        cr_assert(eq(u64, e.rank[rank].result.steps, 15));
    errand_close(&e);
}

Test(batch, other_trainers_have_no_such_schedule)
{
    errand e = {.rows = 50,
                .settings = "trainer=server rule=sgd batch=5 "
                            "batch_schedule=step:every=5"};

    expect_fail(errand_run(&e, "sim:ranks=2"), OPTION,
                "step:every=5 cannot be used with --trainer server");
    errand_close(&e);
}

/* Adam's bias correction counts updates, not the steps that they join. */
Test(batch, joined_steps_are_one_update_of_the_optimizer)
{
    static double g[ERRAND_LENGTH], m[ERRAND_LENGTH], v[ERRAND_LENGTH];
    errand e = {.rows = 64,
                .settings = "rule=adam rate=0.01 schedule=constant warmup=0 batch=4 "
                            "epochs=1 batch_schedule=step:every=8,factor=0.5"};
    double updates = 0;

    expect_ok(errand_run(&e, "self"));
    for (size_t step = 0, next; step < 16; step = next) {
        const errand_call *call = &e.rank[0].call[step];

        next = step + call->count / 4;
        const tally_real *after = errand_after(&e, 0, next - 1, 16);

        errand_gradient(call->at, call->rows, call->count, 1 / (double)call->count, g);
        updates++;
        for (size_t i = 0; i < ERRAND_LENGTH; i++) {
            m[i] = 0.9 * m[i] + 0.1 * g[i];
            v[i] = 0.999 * v[i] + 0.001 * g[i] * g[i];
            const double move = 0.01 * m[i] / (1 - pow(0.9, updates)) /
                                (sqrt(v[i] / (1 - pow(0.999, updates))) + 1e-8);

            cr_assert(fabs((double)(call->at[i] - after[i]) - move) < 2e-5,
                      "step %zu, weight %zu", step, i);
        }
    }
    cr_assert(updates == 12);
    errand_close(&e);
}

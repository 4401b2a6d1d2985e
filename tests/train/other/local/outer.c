/* outer.c — local steps and an outer rule, held against the dullest code. */

#include "support/arrays.h"
#include "support/errand.h"
#include "support/expect.h"
#include "train/other/local/bowls.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { N = ERRAND_LENGTH };

/* Weights of 0 to 1 that a few dozen steps of sums of 600 terms have moved. */
static const double near = 5000 * REAL_EPSILON;

static void expect_weights(const errand *e, int rank, const double *want)
{
    for (size_t i = 0; i < N; i++)
        cr_assert(epsilon_eq(dbl, (double)e->rank[rank].w[i], want[i], near));
}

/* 13 rows: the fifth step has one, and one rank none. */
Test(outer, rounds_of_one_step_are_synchronous_sgd)
{
    static const char together[] = "rule=sgd rate=0.5 batch=3 steps=11";
    char apart[128];
    double want[N];
    errand e = {.rows = 13, .settings = together};

    expect_ok(errand_run(&e, "sim:ranks=3"));
    for (size_t i = 0; i < N; i++)
        want[i] = (double)e.rank[0].w[i];
    snprintf(apart, sizeof apart, "%s mix=outer:every=1", together);
    e.settings = apart;
    expect_ok(errand_run(&e, "sim:ranks=3"));
    for (int r = 0; r < 3; r++)
        expect_weights(&e, r, want);
    errand_close(&e);
}

/* w <- w after the steps (from `first`) that a rank took by itself. */
static void step_alone(const errand *e, int rank, uint64_t first, uint64_t steps,
                       double rate, double *w)
{
    double g[N];

    for (uint64_t t = first; t < first + steps; t++) {
        const errand_call *call = &e->rank[rank].call[t];
        tally_real at[N];

        for (size_t i = 0; i < N; i++) {
            at[i] = (tally_real)w[i];
            cr_assert(epsilon_eq(dbl, (double)call->at[i], w[i], near));
        }
        errand_gradient(at, call->rows, call->count, 1.0 / (double)call->count, g);
        for (size_t i = 0; i < N; i++)
            w[i] -= rate * g[i];
    }
}

/* Each local step is as long as --clip lets a gradient be, and a round as long as its steps. */
Test(outer, clips_gradients_and_not_rounds)
{
    const double longest = 0.5 * 0.01;
    errand e = {.rows = 12,
                .settings = "rule=sgd rate=0.5 batch=6 steps=9 mix=outer:every=8 "
                            "clip=norm:max=0.01"};
    double step = 0, round = 0;

    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (size_t i = 0; i < N; i++) {
        const errand_call *call = e.rank[0].call;

        step += pow((double)(call[1].at[i] - call[0].at[i]), 2);
        round += pow((double)(call[8].at[i] - call[0].at[i]), 2);
    }
    cr_assert(epsilon_eq(dbl, sqrt(step), longest, 0.01 * longest));
    cr_assert(lt(dbl, 4 * longest, sqrt(round)));
    errand_close(&e);
}

static double distance(const tally_real *a, const tally_real *b)
{
    double sum = 0;

    for (size_t i = 0; i < N; i++)
        sum += pow((double)(a[i] - b[i]), 2);
    return sqrt(sum);
}

/* Of a round's 600 differences two are sent: what is left stays with the rank, so that it goes
 * on from where it came, and not from where it was two rounds ago. */
Test(outer, ranks_keep_what_others_have_still_to_hear)
{
    errand e = {.rows = 12,
                .settings =
                    "rule=sgd rate=0.5 batch=6 steps=25 mix=outer:every=8,delay=1 "
                    "exchange=gather codec=topk:k=0.003 clip=norm:max=0.01"};

    expect_ok(errand_run(&e, "sim:ranks=2"));
    const errand_call *call = e.rank[0].call;
    cr_assert(lt(dbl, distance(call[16].at, call[15].at),
                 3 * distance(call[15].at, call[14].at)));
    cr_assert(lt(dbl, 10 * distance(call[15].at, call[14].at),
                 distance(call[16].at, call[0].at)));
    errand_close(&e);
}

/* SlowMo: u <- beta u + mean(x - w_r), x <- x - rate u. */
Test(outer, steps_by_the_mean_of_what_ranks_did)
{
    errand e = {.rows = 12,
                .settings =
                    "rule=sgd rate=0.5 batch=2 steps=8 mix=outer:every=4,rate=0.7 "
                    "outer=momentum:beta=0.5"};
    double x[N], u[N] = {0}, mean[N], w[N];

    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (size_t i = 0; i < N; i++)
        x[i] = (double)e.rank[0].call[0].at[i];
    for (uint64_t round = 0; round < 2; round++) {
        memset(mean, 0, sizeof mean);
        for (int r = 0; r < 2; r++) {
            memcpy(w, x, sizeof w);
            step_alone(&e, r, 4 * round, 4, 0.5, w);
            for (size_t i = 0; i < N; i++)
                mean[i] += (x[i] - w[i]) / 2;
        }
        for (size_t i = 0; i < N; i++) {
            u[i] = 0.5 * u[i] + mean[i];
            x[i] -= 0.7 * u[i];
        }
    }
    for (int r = 0; r < 2; r++)
        expect_weights(&e, r, x);
    errand_close(&e);
}

/* What came of round t moves x when round t + 1 ends; until then a rank keeps its own. */
Test(outer, hears_a_round_late)
{
    errand e = {.rows = 12,
                .settings = "rule=sgd rate=0.5 batch=2 steps=9 "
                            "mix=outer:every=3,delay=1"};
    double x[N], w[2][N], ended[2][N], start[N], sent[N];

    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (size_t i = 0; i < N; i++)
        x[i] = w[0][i] = w[1][i] = ended[0][i] = ended[1][i] =
            (double)e.rank[0].call[0].at[i];
    for (uint64_t round = 0; round < 3; round++) {
        memset(sent, 0, sizeof sent);
        for (int r = 0; r < 2; r++) {
            memcpy(start, w[r], sizeof start);
            step_alone(&e, r, 3 * round, 3, 0.5, w[r]);
            for (size_t i = 0; i < N; i++) {
                double pulled = 0.5 * (x[i] - ended[r][i]);

                sent[i] += (start[i] - w[r][i]) / 2;
                ended[r][i] = w[r][i];
                w[r][i] += pulled;
            }
        }
        for (size_t i = 0; i < N; i++)
            x[i] -= sent[i];
    }
    for (int r = 0; r < 2; r++)
        expect_weights(&e, r, x);
    errand_close(&e);
}

/* A round is long enough for each rank to reach the bottom of its own bowl. */
Test(outer, late_ranks_come_to_rest_in_steep_bowls)
{
    bowls_fill();
    bowls_run("outer:every=100,delay=1", 2000, 0.3);
    for (int r = 0; r < BOWLS_RANKS; r++)
        for (int i = 0; i < BOWLS_LENGTH; i++)
            cr_assert(
                epsilon_eq(dbl, bowls_seen[1900][r][i], bowls_seen[1800][r][i], 1e-2));
}

/* A vote about differences: each weight moves by the outer rate, once a round. */
Test(outer, ranks_vote_about_differences)
{
    errand e = {.rows = 12,
                .settings = "rule=sgd rate=0.5 batch=2 steps=4 exchange=vote outer=sgd "
                            "mix=outer:every=4,rate=0.25"};

    expect_ok(errand_run(&e, "sim:ranks=3"));
    for (size_t i = 0; i < N; i++)
        cr_assert(epsilon_eq(
            dbl, fabs((double)e.rank[0].w[i] - (double)e.rank[0].call[0].at[i]), 0.25,
            near));
    errand_close(&e);
}

/* Rounds of 1, 1, then 2, 3 and 4 steps: after each all ranks look at the same point. */
Test(outer, rounds_grow_after_the_start)
{
    static const uint64_t ends[] = {1, 2, 4, 7, 11};
    errand e = {.rows = 12,
                .settings = "rule=sgd rate=0.5 batch=2 steps=13 "
                            "mix=outer:start=2,every=2,growth=1"};
    size_t next = 0;

    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (uint64_t t = 1; t < 13; t++) {
        bool same = memcmp(e.rank[0].call[t].at, e.rank[1].call[t].at,
                           sizeof e.rank[0].call[t].at) == 0;

        cr_assert(eq(int, same, next < 5 && ends[next] == t));
        next += same;
    }
    errand_close(&e);
}

/* Two groups of two ranks are two ranks with twice the batch. */
Test(outer, groups_take_each_step_together)
{
    errand e = {.rows = 13,
                .settings =
                    "rule=momentum rate=0.5 batch=4 steps=12 mix=outer:every=4"};
    double want[N];

    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (size_t i = 0; i < N; i++)
        want[i] = (double)e.rank[0].w[i];
    e.settings = "rule=momentum rate=0.5 batch=2 steps=12 mix=outer:every=4 groups=2";
    expect_ok(errand_run(&e, "sim:ranks=4"));
    for (int r = 0; r < 4; r++)
        expect_weights(&e, r, want);
    e.settings = "steps=2 mix=outer groups=3";
    expect_fail(errand_run(&e, "sim:ranks=4"), OPTION, "--groups 3 does not divide");
    e.settings = "steps=2 groups=2";
    expect_fail(errand_run(&e, "sim:ranks=4"), OPTION, "use --mix outer");
    errand_close(&e);
}

Test(outer, is_told_apart_from_the_rule)
{
    errand e = {.rows = 8, .settings = "outer=momentum steps=2 batch=2"};

    expect_fail(errand_run(&e, "sim:ranks=2"), OPTION, "use --mix outer");
    errand_close(&e);
}

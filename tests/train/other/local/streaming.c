/* streaming.c — when fragments are sent, and what a diverged rank sends. */

#include "tally/exchange.h"

#include "run/training/hooks.h"
#include "support/errand.h"
#include "support/expect.h"

#include <stdio.h>

enum { STEPS = 24 };

static uint64_t sent_after[STEPS + 1]; /* bytes of rank 0, by step */

static tally_status count_bytes(tally_run *run, const tally_score *score, double rate,
                                bool stop)
{
    const tally_exchange *x = &run->exchange;

    if (run->comm->rank == 0) sent_after[run->step] = 0;
    for (size_t k = 0; run->comm->rank == 0 && k < x->plan_count; k++)
        sent_after[run->step] += x->counted[k][TALLY_NEAR] + x->counted[k][TALLY_AWAY];
    return run_hooks_call(run, score, rate, stop);
}

static tally_status train_counting(errand *e, tally_run *run)
{
    (void)e;
    run->after_step = count_bytes;
    return tally_run_train(run);
}

/* The most bytes of one step before the last. */
static uint64_t peak_bytes(int fragments)
{
    char settings[160];
    errand e = {.rows = 12, .settings = settings, .use = train_counting};
    uint64_t peak = 0;

    snprintf(settings, sizeof settings,
             "rule=sgd batch=2 steps=%d mix=streaming:every=5,fragments=%d "
             "exchange=gather:form=all",
             STEPS, fragments);
    expect_ok(errand_run(&e, "sim:ranks=2"));
    for (size_t t = 1; t < STEPS; t++)
        if (sent_after[t] - sent_after[t - 1] > peak)
            peak = sent_after[t] - sent_after[t - 1];
    errand_close(&e);
    return peak;
}

/* 600 weights in 5 fragments are at most 128 each. */
Test(streaming, fragments_lower_the_peak_but_not_the_sum)
{
    const uint64_t whole = peak_bytes(1), sum = sent_after[STEPS];

    cr_assert(eq(u64, 128 * whole, ERRAND_LENGTH * peak_bytes(5)));
    cr_assert(eq(u64, sent_after[STEPS], sum));
}

static double one_second(int rank, uint64_t call)
{
    (void)rank, (void)call;
    return 1;
}

static double seconds_with_overlap(int overlap)
{
    char settings[160];
    errand e = {.rows = 64, .settings = settings, .delay = one_second};

    snprintf(
        settings, sizeof settings,
        "strategy=sparseloco rule=sgd batch=1 steps=28 mix.every=4 mix.fragments=2 "
        "mix.overlap=%d",
        overlap);
    expect_ok(errand_run(&e, "sim:ranks=2,alpha=0.9"));
    const double seconds = e.rank[0].result.seconds;

    errand_close(&e);
    return seconds;
}

/* 12 fragments are sent before the last round, and each takes 0.9 s.  The ranks also
 * compare their timings after the first step, which nothing hides. */
Test(streaming, steps_hide_the_transfer)
{
    cr_assert(lt(dbl, seconds_with_overlap(1), seconds_with_overlap(0) - 9.8));
}

Test(streaming, all_ranks_report_a_rank_that_diverged_between_agreements)
{
    errand e = {.rows = 64,
                .settings = "strategy=sparseloco rule=sgd batch=1 steps=20",
                .bad_rank = 1,
                .bad_step = 2};

    expect_fail(errand_run(&e, "sim:ranks=2"), DIVERGED, "rank 1");
    cr_assert(eq(int, e.rank[0].status, TALLY_DIVERGED));
    errand_close(&e);
}

Test(streaming, refuses_what_cannot_be_split)
{
    static const char *const refused[][2] = {
        {"mix=streaming:every=2,overlap=3",          "--mix.overlap 2"  },
        {"mix=streaming exchange=powersgd",          "--mix.fragments 1"},
        {"mix=streaming outer=lamb",                 "--mix.fragments 1"},
        {"mix=streaming aggregate=geometric_median", "--mix.fragments 1"},
        {"mix=streaming attack=sign_flip:ranks=1",   "--mix.fragments 1"},
    };

    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        char settings[160];
        errand e = {.rows = 12, .settings = settings};

        snprintf(settings, sizeof settings, "batch=1 steps=7 %s", refused[i][0]);
        expect_fail(errand_run(&e, "sim:ranks=3"), OPTION, refused[i][1]);
        snprintf(settings, sizeof settings,
                 "batch=1 steps=7 %s mix.every=2 mix.overlap=2 mix.fragments=1",
                 refused[i][0]);
        expect_ok(errand_run(&e, "sim:ranks=3"));
        errand_close(&e);
    }
}

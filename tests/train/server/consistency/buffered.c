/* buffered.c — BASGD against a direct implementation, and under attack. */

#include "data/source.h"
#include "support/errand.h"
#include "support/expect.h"
#include "train/common/async_stats.h"

#include <math.h>
#include <stdio.h>

enum { WORKERS = 3, BATCH = 2, STEPS = 6 };

static double same_speed(int rank, uint64_t call)
{
    (void)rank, (void)call;
    return 1e-3;
}

/* Workers of equal speed push in turn.  Only the last one's reply follows the update. */
Test(buffered, updates_by_the_median_of_the_buffers)
{
    static tally_real w[STEPS + 1][ERRAND_LENGTH];
    errand e = {
        .rows = 24,
        .settings =
            "trainer=server aggregate=median rule=sgd rate=0.25 batch=2 steps=6",
        .delay = same_speed};
    tally_source source = {.train_count = e.rows};
    tally_sampler sampler;
    double g[WORKERS][ERRAND_LENGTH];
    uint64_t rows[BATCH];

    expect_ok(errand_run(&e, "sim:ranks=4"));
    expect_ok(tally_sampler_open(&sampler, &source, 1, 0, BATCH, WORKERS));
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        w[0][i] = e.rank[1].call[0].at[i];
    for (size_t t = 0; t < STEPS; t++) {
        for (int m = 0; m < WORKERS; m++) {
            const size_t n = tally_sampler_train(&sampler, t, m, rows);

            errand_gradient(w[t > 0 && m + 1 < WORKERS ? t - 1 : t], rows, n,
                            1.0 / (double)n, g[m]);
        }
        for (size_t i = 0; i < ERRAND_LENGTH; i++) {
            const double median =
                fmax(fmin(g[0][i], g[1][i]), fmin(fmax(g[0][i], g[1][i]), g[2][i]));

            w[t + 1][i] = w[t][i] - (tally_real)(0.25 * median);
        }
    }
    for (size_t i = 0; i < ERRAND_LENGTH; i++)
        cr_assert(epsilon_eq(dbl, (double)e.rank[0].w[i], (double)w[STEPS][i], 1e-5));
    errand_close(&e);
}

/* The attackers push four times as often as the others. */
static double attackers_are_fast(int rank, uint64_t call)
{
    (void)call;
    return rank >= 7 ? 1e-3 : 4e-3;
}

static double loss_of(const char *more)
{
    char settings[256];
    errand e = {.rows = 56, .settings = settings, .delay = attackers_are_fast};

    snprintf(settings, sizeof settings,
             "trainer=server rule=sgd rate=3 batch=4 steps=60 checkpoint_every=60 %s",
             more);
    const double loss =
        errand_run(&e, "sim:ranks=8") ? (double)INFINITY : e.rank[0].result.test_loss;

    tally_error_clear();
    errand_close(&e);
    return loss;
}

Test(buffered, withstands_a_fast_attacker)
{
    const double start = loss_of("steps=1 rate=1e-9");

    cr_assert(lt(dbl, start, loss_of("attack=sign_flip:ranks=7,factor=20")));
    cr_assert(lt(
        dbl, loss_of("attack=sign_flip:ranks=7,factor=20 aggregate=trimmed_mean:b=1"),
        start / 2));
    cr_assert(
        lt(dbl, loss_of("attack=nan:ranks=7 aggregate=trimmed_mean:b=1"), start / 2));
    cr_assert(lt(
        dbl,
        loss_of(
            "attack=sign_flip:ranks=7,factor=20 aggregate=multi_krum:f=1 consistency=buffered:buffers=5"),
        start / 2));
}

/* ---- slow and faulty workers ---- */

static uint64_t updates;

static tally_status train_and_count(errand *e, tally_run *run)
{
    (void)e;
    TALLY_TRY(tally_run_train(run));
    if (run->comm->rank == 0) updates = tally_server_stats_updates(run->result.tale);
    return TALLY_OK;
}

static double rank_4_is_slow(int rank, uint64_t call)
{
    (void)call;
    return rank == 4 ? 0.2 : 1e-3;
}

static double most_are_slow(int rank, uint64_t call)
{
    (void)call;
    return rank >= 3 ? 0.2 : 1e-3;
}

static double rank_4_dozes(int rank, uint64_t call)
{
    return rank == 4 && call == 2 ? 0.02 : 1e-3;
}

/* Of 60 steps on 8 ranks. */
static uint64_t updates_of(const char *more, double (*delay)(int, uint64_t))
{
    char settings[256];
    errand e = {
        .rows = 56, .settings = settings, .delay = delay, .use = train_and_count};

    snprintf(settings, sizeof settings,
             "trainer=server rule=sgd rate=1 batch=1 steps=60 checkpoint_every=60 %s",
             more);
    expect_ok(errand_run(&e, "sim:ranks=8"));
    errand_close(&e);
    return updates;
}

Test(buffered, slow_workers_do_not_stop_the_updates)
{
    static const char *const cases[] = {
        "aggregate=median",
        "aggregate=krum:f=1",
        "aggregate=trimmed_mean:b=2 consistency=buffered:buffers=5",
        "aggregate=median trainer=server:servers=2",
        "aggregate=median trainer=server:servers=all",
    };

    cr_assert(eq(u64, updates_of(cases[0], same_speed), 60));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        cr_assert(ge(u64, updates_of(cases[i], most_are_slow), 28), "%s", cases[i]);
        cr_assert(
            ge(u64, updates_of(cases[i], rank_4_is_slow),
               strstr(cases[i], "all") ? 45 : 55), /* its slice is served late, too */
            "%s", cases[i]);
    }
}

/* Bulyan needs all 7 buffers, so each update has a gradient of the slow worker. */
Test(buffered, waits_rather_than_violate_the_condition)
{
    const uint64_t count = updates_of("aggregate=bulyan:f=1", rank_4_is_slow);

    cr_assert(ge(u64, count, 30));
    cr_assert(le(u64, count, 33));
}

/* Without it, 6 pushes would make an update: 70 in all. */
Test(buffered, waits_again_for_a_worker_that_has_recovered)
{
    cr_assert(le(u64, updates_of("aggregate=median", rank_4_dozes), 64));
}

static double rank_4_is_lost(int rank, uint64_t call)
{
    return rank == 4 && call == 2 ? 100 : 0.1;
}

Test(buffered, continues_without_a_lost_worker)
{
    cr_assert(
        ge(u64, updates_of("aggregate=bulyan:f=1 patience=1", rank_4_is_lost), 55));
}

static double attacker_is_very_fast(int rank, uint64_t call)
{
    (void)call;
    return rank == 7 ? 1e-5 : 1e-2;
}

Test(buffered, a_minority_neither_forces_updates_nor_uses_up_the_data)
{
    const uint64_t count = updates_of("aggregate=median", attacker_is_very_fast);

    cr_assert(ge(u64, count, 50));
    cr_assert(le(u64, count, 60));
}

Test(buffered, no_aggregate_selects_a_rejected_push)
{
    static const char *const aggregates[] = {
        "krum:f=1",         "krum:f=2",         "multi_krum:f=2", "bulyan:f=1",
        "trimmed_mean:b=3", "geometric_median", "centered_clip",  "median"};
    const double start = loss_of("steps=1 rate=1e-9");

    for (size_t i = 0; i < sizeof aggregates / sizeof *aggregates; i++) {
        char settings[128];

        snprintf(settings, sizeof settings, "attack=nan:ranks=5 aggregate=%s",
                 aggregates[i]);
        cr_assert(lt(dbl, loss_of(settings), 0.6 * start), "%s", settings);
    }
}

Test(buffered, fails_if_too_many_pushes_are_rejected_for_any_update)
{
    errand e = {.rows = 24,
                .settings = "trainer=server aggregate=trimmed_mean:b=1 batch=2 steps=4 "
                            "attack=nan:ranks=1x2"};

    expect_fail(errand_run(&e, "sim:ranks=4"), DIVERGED, "no update was applied");
    errand_close(&e);
}

Test(buffered, refuses_what_it_cannot_do)
{
    static const char *const cases[][2] = {
        {"consistency=buffered:buffers=4",                        "exceeds the 3 workers"            },
        {"attack=sign_flip:ranks=0",                              "rank 0 is a server"               },
        {"attack=alie:ranks=1",                                   "honest gradients of the same step"},
        {"trainer=server:servers=all aggregate=geometric_median",
         "use --trainer.servers 1"                                                                   },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char settings[128];
        errand e = {.rows = 24, .settings = settings};

        snprintf(settings, sizeof settings, "trainer=server %s", cases[i][0]);
        expect_fail(errand_run(&e, "sim:ranks=4"), OPTION, cases[i][1]);
        errand_close(&e);
    }
}

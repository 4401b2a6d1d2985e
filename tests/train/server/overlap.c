/* overlap.c — workers that compute while their pushes and pulls travel. */

#include "data/source.h"
#include "run/example.h"
#include "support/errand.h"
#include "support/expect.h"

#include <stdio.h>

#define FAR "sim:ranks=5,alpha=0.02,beta=0"

enum { D = ERRAND_LENGTH };

static double stagger(int rank, uint64_t call)
{
    return 1e-2 * (1 + rank % 3) + 1e-3 * (double)(call * 7 % 5);
}

static void train(errand *e, const char *comm, const char *trainer, const char *more)
{
    static char settings[512];

    snprintf(settings, sizeof settings,
             "rule=sgd rate=0.05 batch=1 trainer=server:%s %s", trainer, more);
    e->settings = settings;
    cr_assert(eq(int, errand_run(e, comm), TALLY_OK), "%s: %s", settings,
              tally_error_sentence());
}

/* ---- what is computed ---- */

/* The first push is answered with k batches; from then on the weights are k - 1 updates
 * old.  lambda: of DC-ASGD. */
static void expect_delayed_sgd(size_t k, double lambda, const char *trainer)
{
    enum { STEPS = 9 };

    static tally_real w[STEPS + 1][D];
    errand e = {.rows = 12};
    tally_source source = {.train_count = e.rows};
    tally_sampler sampler;
    double g[D];
    uint64_t row;

    train(&e, "sim:ranks=2", trainer, "steps=9");
    expect_ok(tally_sampler_open(&sampler, &source, 1, 0, 1, 1));
    memcpy(w[0], e.rank[1].call[0].at, sizeof w[0]);
    for (size_t t = 0; t < STEPS; t++) {
        const tally_real *at = w[t == 0 ? 0 : t < k ? 1 : t + 1 - k];

        tally_sampler_train(&sampler, t, 0, &row);
        errand_gradient(at, &row, 1, 1, g);
        for (size_t i = 0; i < D; i++)
            w[t + 1][i] =
                w[t][i] - (tally_real)(0.05 * (g[i] + lambda * g[i] * g[i] *
                                                          (double)(w[t][i] - at[i])));
    }
    for (size_t i = 0; i < D; i++)
        cr_assert(epsilon_eq(dbl, (double)e.rank[0].w[i], (double)w[STEPS][i], 1e-6),
                  "%s: weight %zu", trainer, i);
    cr_assert(eq(u64, e.rank[0].tale.staleness_most, k - 1));
    errand_close(&e);
}

Test(overlap, one_worker_is_sgd_with_a_delay)
{
    expect_delayed_sgd(2, 0, "in_flight=2");
    expect_delayed_sgd(4, 0, "in_flight=4");
    expect_delayed_sgd(3, 50, "in_flight=3,compensate=constant,lambda=50");
}

Test(overlap, every_batch_counts_once_and_the_model_learns)
{
    static const char *const cases[][2] = {
        {"servers=1",               ""                                  },
        {"servers=2",               "codec=sign consistency=ssp"        },
        {"servers=all",             "codec=topk:k=0.1"                  },
        {"servers=all,in_flight=3", "consistency=ssp:bound=3"           },
        {"servers=2,in_flight=2",   "consistency=downpour:push=2,pull=4"},
        {"in_flight=2",             "aggregate=median"                  },
    };
    errand start = {.rows = 60};

    train(&start, "self", "servers=all", "steps=1");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *folder = example_directory();
        errand e = {.rows = 60, .delay = stagger, .keeps = true};
        char more[256];

        for (int epochs = 2; epochs <= 4; epochs += 2) {
            snprintf(more, sizeof more,
                     "%s bucket=1 batch=2 checkpoint_every=7 epochs=%d out=%s",
                     cases[i][1], epochs, folder);
            train(&e, FAR ",rendezvous=true", cases[i][0], more);
            for (size_t row = 0; row < e.rows; row++)
                cr_assert(eq(uint, e.trained[row], 2), "%s", e.settings);
            cr_assert(eq(u64, e.rank[0].tale.refused + e.rank[0].tale.dropped, 0));
            e.resume = folder;
        }
        cr_assert(
            lt(dbl, e.rank[0].result.test_loss, 0.98 * start.rank[0].result.test_loss),
            "%s", e.settings);
        errand_close(&e);
        example_remove(folder);
    }
    errand_close(&start);
}

/* ---- how long it takes ---- */

static double step_seconds(const char *trainer, const char *more)
{
    errand e = {.rows = 64};
    char steps[128];
    double seconds[2];

    for (int k = 0; k < 2; k++) {
        snprintf(steps, sizeof steps, "%s steps=%d", more, 6 + 6 * k);
        train(&e, FAR, trainer, steps);
        seconds[k] = e.rank[0].result.seconds;
    }
    errand_close(&e);
    return (seconds[1] - seconds[0]) / 6;
}

/* C is the nap, and R = 40 ms. */
Test(overlap, a_step_takes_the_longer_of_c_and_c_plus_r_over_k)
{
    static const struct {
        const char *trainer, *more;
        double seconds;
    } cases[] = {
        {"nap=0.06,in_flight=1", "",                0.1  },
        {"nap=0.06",             "",                0.06 },
        {"nap=0.06",             "consistency=ssp", 0.06 },
        {"nap=0.07,servers=all", "",                0.07 },
        {"nap=0.01",             "",                0.025},
        {"nap=0.02,in_flight=3", "",                0.02 },
        {"nap=1",                "",                1.04 }, /* it hardly waits */
        {"nap=0.06",             "consistency=bsp", 0.1  },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        cr_expect(epsilon_eq(dbl, step_seconds(cases[i].trainer, cases[i].more),
                             cases[i].seconds, 0.02 * cases[i].seconds),
                  "%s %s", cases[i].trainer, cases[i].more);
}

Test(overlap, it_is_off_by_default_on_one_host_and_on_a_saturated_link)
{
    errand e = {.rows = 40};

    train(&e, "sim:ranks=5,node=0,alpha_node=0.02", "servers=1", "steps=10");
    cr_assert(eq(u64, e.rank[0].tale.staleness_most, 3));
    train(&e, "sim:ranks=5,beta=1e-5", "servers=1", "steps=10");
    cr_assert(le(u64, e.rank[0].tale.staleness_most, 3));
    errand_close(&e);
}

/* ---- what it must keep ---- */

static double one_is_slow(int rank, uint64_t call)
{
    (void)call;
    return rank == 3 ? 0.1 : 1e-3;
}

/* One worker alone would be 7 updates stale without the bound. */
Test(overlap, batches_in_flight_count_toward_the_bound_of_ssp)
{
    errand e = {.rows = 40, .delay = one_is_slow};

    train(&e, FAR, "in_flight=4", "consistency=ssp:bound=2 steps=20");
    cr_assert(eq(u64, e.rank[0].tale.lead_most, 2));
    cr_assert(le(u64, e.rank[0].tale.staleness_most, 3 * (2 * 2 + 1)));
    for (int m = 0; m < 4; m++)
        cr_assert(le(u64, e.rank[0].worker[m].pushes, e.rank[0].worker[2].pushes + 3));
    train(&e, "sim:ranks=2", "in_flight=8", "consistency=ssp:bound=2 steps=20");
    cr_assert(eq(u64, e.rank[0].tale.staleness_most, 2));
    errand_close(&e);
}

static double one_dozes(int rank, uint64_t call)
{
    return rank == 3 && call == 4 ? 0.6 : stagger(rank, call);
}

static double one_is_gone(int rank, uint64_t call)
{
    return rank == 3 && call >= 4 ? 1000 : stagger(rank, call);
}

Test(overlap, all_batches_of_a_lost_worker_go_to_the_others)
{
    static const char *const trainers[] = {"servers=1", "servers=2,in_flight=3"};

    for (int i = 0; i < 8; i++) {
        errand e = {.rows = 40, .delay = i % 2 ? one_dozes : one_is_gone};

        train(&e, i % 2 ? FAR ",rendezvous=true" : FAR, trainers[i / 2 % 2],
              i / 4 ? "patience=0.4 epochs=4 consistency=ssp:bound=3"
                    : "patience=0.4 epochs=4");
        cr_assert(eq(u64, e.rank[0].tale.lost, i % 2 ? 0 : 1), "%s", e.settings);
        cr_assert(eq(u64, e.rank[0].tale.returned, i % 2), "%s", e.settings);
        cr_assert(eq(u64, e.rank[0].result.samples, 4 * 40), "%s", e.settings);
        errand_close(&e);
    }
}

/* The replay is on one host, where no worker would overlap by itself. */
Test(overlap, a_replay_follows_the_recording)
{
    static const char *const cases[][2] = {
        {"",             "patience=0.4"                      },
        {"",             "consistency=ssp codec=sign"        },
        {",in_flight=3", "consistency=downpour:push=2,pull=4"},
    };
    const char *folder = example_directory();
    char trainer[256], more[256];

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        errand a = {.rows = 40, .delay = one_dozes}, b = {.rows = 40};

        snprintf(more, sizeof more, "epochs=4 %s", cases[i][1]);
        snprintf(trainer, sizeof trainer, "record=%s/order%s", folder, cases[i][0]);
        train(&a, FAR, trainer, more);
        snprintf(trainer, sizeof trainer, "replay=%s/order", folder);
        train(&b, "sim:ranks=5,node=0,rendezvous=true", trainer, more);
        cr_assert(memcmp(a.rank[0].w, b.rank[0].w, sizeof a.rank[0].w) == 0, "%s",
                  more);
        errand_close(&a);
        errand_close(&b);
    }
    errand e = {.rows = 40, .settings = more};

    snprintf(more, sizeof more, "trainer=server:replay=%s/order,in_flight=1", folder);
    expect_fail(errand_run(&e, FAR), MISMATCH,
                "recorded with in_flight=3, this run has 1");
    errand_close(&e);
    example_remove(folder);
}

Test(overlap, is_refused_where_a_gradient_needs_the_last_reply)
{
    static const char *const all[] = {"bsp", "ssp:bound=0", "backup", "easgd",
                                      "hogwild"};

    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        char settings[128];
        errand e = {.rows = 20, .settings = settings};

        snprintf(settings, sizeof settings, "trainer=server:in_flight=2 consistency=%s",
                 all[i]);
        expect_fail(errand_run(&e, "sim:ranks=3"), OPTION, "use --trainer.in_flight 1");
        errand_close(&e);
    }
}

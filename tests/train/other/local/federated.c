/* federated.c — who works in a round, and what comes of it. */

#include "support/arrays.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"
#include "train/other/local/bowls.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

/* Half of the ranks in each round, not always the same. */
Test(federated, some_ranks_work_and_all_hear)
{
    errand e = {.rows = 32,
                .settings = "rule=sgd rate=0.1 batch=2 steps=30 mix=federated:every=5"};
    unsigned worked[4] = {0};

    expect_ok(errand_run(&e, "sim:ranks=4"));
    for (uint64_t round = 0; round < 6; round++) {
        int some = 0;

        for (int r = 0; r < 4; r++) {
            bool works = e.rank[r].call[5 * round].count > 0;

            for (uint64_t t = 5 * round; t < 5 * round + 5; t++)
                cr_assert(eq(int, e.rank[r].call[t].count > 0, works));
            some += works;
            worked[r] += works;
        }
        cr_assert(eq(int, some, 2));
    }
    for (int r = 0; r < 4; r++) {
        cr_assert(lt(uint, 0, worked[r]));
        cr_assert(eq(int, memcmp(e.rank[r].w, e.rank[0].w, sizeof e.rank[0].w), 0));
    }
    errand_close(&e);
}

/* Eight steps of unequal functions pull to another place than their sum does. */
Test(federated, scaffold_comes_to_the_optimum)
{
    const double exact = REAL_EPSILON < 1e-10 ? 1e-12 : 1e-5;

    bowls_fill();
    bowls_run("federated:share=1,every=8,method=scaffold", 800, 0.1);
    cr_assert(lt(dbl, bowls_miss(800), exact));
    bowls_run("federated:share=1,every=8", 800, 0.1);
    cr_assert(lt(dbl, 0.001, bowls_miss(800)));
    bowls_run("federated:share=0.5,every=8,method=scaffold", 2000, 0.1);
    cr_assert(lt(dbl, bowls_miss(2000), 1e-4));
}

typedef struct census {
    const char *mix, *steps;
    double loss;
} census;

static tally_status train(tally_comm *c, void *context)
{
    census *of = context;
    const char *const settings[][2] = {
        {"model",   "softmax"            },
        {"rate",    "0.5"                },
        {"batch",   "8"                  },
        {"threads", "1"                  },
        {"shards",  "dirichlet:alpha=0.5"},
        {"mix",     of->mix              },
        {"steps",   of->steps            }
    };
    tally_run job = {0};
    tally_status status = TALLY_OK;

    for (size_t i = 0; !status && i < sizeof settings / sizeof *settings; i++)
        status = tally_run_set(&job, settings[i][0], settings[i][1]);
    if (!status) status = open_manual(&job, c);
    if (!status) status = tally_run_train(&job);
    if (c->rank == 0) of->loss = job.result.test_loss;
    tally_run_close(&job);
    return status;
}

/* Eight ranks, or eight clients that one, two or three ranks work for: the same rounds. */
Test(federated, clients_need_no_ranks)
{
    census ranks = {"federated:every=30,method=fednova,passes=1", "60", 0};

    const struct {
        const char *comm, *steps;
    } hosts[] = {
        {"self",        "240"},
        {"sim:ranks=2", "120"},
        {"sim:ranks=3", "120"}
    };

    expect_ok(tally_launch("sim:ranks=8", train, &ranks));
    for (size_t i = 0; i < 3; i++) {
        census hosted = {"federated:every=30,method=fednova,passes=1,clients=8",
                         hosts[i].steps, 0};

        expect_ok(tally_launch(hosts[i].comm, train, &hosted));
        cr_assert(lt(dbl, fabs(hosted.loss - ranks.loss), 1e-5));
    }
    census ranks_of_scaffold = {"federated:method=scaffold", "60", 0},
           hosted = {"federated:method=scaffold,clients=8", "240", 0};
    expect_ok(tally_launch("sim:ranks=8", train, &ranks_of_scaffold));
    expect_ok(tally_launch("self", train, &hosted));
    cr_assert(lt(dbl, fabs(hosted.loss - ranks_of_scaffold.loss), 1e-5));
    expect_fail(tally_launch("sim:ranks=2", train, &hosted), OPTION,
                "scaffold keeps a control variate for each client");
}

/* With one step a round and all at work the corrections add up to nothing, as long as
 * clients count in them as they do in the mean. */
Test(federated, scaffold_counts_clients_by_their_rows)
{
    census plain = {"federated:share=1,every=1", "30", 0},
           corrected = {"federated:share=1,every=1,method=scaffold", "30", 0};

    expect_ok(tally_launch("sim:ranks=8", train, &plain));
    expect_ok(tally_launch("sim:ranks=8", train, &corrected));
    cr_assert(lt(dbl, fabs(plain.loss - corrected.loss), 1e-5));
}

/* gossip.c — who hears of whom, how fast ranks agree, and what they agree on. */

#include "run/example.h"
#include "support/arrays.h"
#include "support/errand.h"
#include "support/expect.h"
#include "train/other/local/bowls.h"
#include "train/other/local/gossip/topology.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

/* ---- weights ---- */

static void expect_means(gossip_shape shape, int ranks)
{
    gossip_graph g;

    expect_ok(gossip_graph_open(&g, shape, NULL, false, ranks));
    for (uint64_t step = 0; step < 3; step++)
        for (int i = 0; i < ranks; i++) {
            double row = 0, column = 0, given = 0;

            for (int j = 0; j < ranks; j++) {
                row += gossip_graph_weight(&g, step, i, j);
                column += gossip_graph_weight(&g, step, j, i);
                given += gossip_graph_share(&g, step, j, i);
                cr_assert(ge(dbl, gossip_graph_weight(&g, step, i, j), 0));
            }
            cr_assert(epsilon_eq(dbl, row, 1, 1e-12));
            cr_assert(epsilon_eq(dbl, column, 1, 1e-12));
            cr_assert(epsilon_eq(dbl, given, 1, 1e-12));
        }
    gossip_graph_close(&g);
}

Test(gossip, weights_add_up_to_one_both_ways)
{
    for (gossip_shape shape = GOSSIP_RING; shape < GOSSIP_FILE; shape++)
        for (int ranks = 1; ranks <= 17; ranks++)
            expect_means(shape, ranks);
}

static void write_edges(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");

    cr_assert(file != NULL);
    fputs(text, file);
    fclose(file);
}

Test(gossip, reads_edges_from_a_file)
{
    const char *folder = example_directory();
    gossip_graph ring, read;
    char path[4200];

    snprintf(path, sizeof path, "%s/edges", folder);
    write_edges(path, "# a ring\n0 1\n1 2\n\n2 3\n  3 0\n");
    expect_ok(gossip_graph_open(&ring, GOSSIP_RING, NULL, false, 4));
    expect_ok(gossip_graph_open(&read, GOSSIP_FILE, path, false, 4));
    for (int i = 0; i < 16; i++)
        cr_assert(epsilon_eq(dbl, gossip_graph_weight(&read, 0, i / 4, i % 4),
                             gossip_graph_weight(&ring, 0, i / 4, i % 4), 1e-12));
    gossip_graph_close(&read);
    write_edges(path, "0 1\n2 3\n");
    expect_fail(gossip_graph_open(&read, GOSSIP_FILE, path, false, 4), OPTION,
                "no path joins ranks 0 and 2");
    gossip_graph_close(&read);
    write_edges(path, "0 1\n1 4\n");
    expect_fail(gossip_graph_open(&read, GOSSIP_FILE, path, false, 4), FORMAT,
                "edges:2: expected two ranks below 4");
    gossip_graph_close(&read);
    example_remove(folder);
}

/* ---- what ranks agree on ---- */

static void gossip(const char *how, int steps, double rate)
{
    char mix[128];

    snprintf(mix, sizeof mix, "gossip:%s", how);
    bowls_run(mix, steps, rate);
}

/* Root mean square of how far ranks are from their mean. */
static double distance(int step)
{
    double sum = 0;

    for (int i = 0; i < BOWLS_LENGTH; i++) {
        double mean = 0;

        for (int r = 0; r < BOWLS_RANKS; r++)
            mean += (double)bowls_seen[step][r][i] / BOWLS_RANKS;
        for (int r = 0; r < BOWLS_RANKS; r++)
            sum += pow((double)bowls_seen[step][r][i] - mean, 2);
    }
    return sqrt(sum / BOWLS_RANKS);
}

/* The second eigenvalues of W by hand: ring (1 + 2 cos(pi/8)) / 3, torus 3/5,
 * exponential 3/5, star 15/16. */
Test(gossip, agrees_at_the_rate_of_the_second_eigenvalue)
{
    static const struct {
        const char *graph;
        int from, to;
        double eigenvalue;
    } cases[] = {
        {"graph=ring",        40, 60, 0.94925},
        {"graph=torus",       14, 20, 0.6    },
        {"graph=exponential", 14, 20, 0.6    },
        {"graph=star",        4,  20, 0.9375 }
    };

    for (int r = 0; r < BOWLS_RANKS; r++)
        for (int i = 0; i < BOWLS_LENGTH; i++)
            bowls[r][i] = (bowl){0, 0, sin(r * (i + 1.7) + 0.3 * r * r)};
    for (size_t k = 0; k < sizeof cases / sizeof *cases; k++) {
        int from = cases[k].from, to = cases[k].to;

        gossip(cases[k].graph, to, 0.1);
        cr_assert(epsilon_eq(dbl, pow(distance(to) / distance(from), 1.0 / (to - from)),
                             cases[k].eigenvalue, 0.02 * cases[k].eigenvalue),
                  "%s", cases[k].graph);
    }
    gossip("graph=one_peer", 4, 0.1);
    cr_assert(lt(dbl, distance(3), 1));
    cr_assert(lt(dbl, 1e-3, distance(3)));
    cr_assert(lt(dbl, distance(4), 10 * REAL_EPSILON));
}

Test(gossip, comes_to_the_optimum_where_data_differs)
{
    const double exact = REAL_EPSILON < 1e-10 ? 1e-12 : 1e-5;

    bowls_fill();
    gossip("graph=torus,method=tracking", 400, 0.2);
    cr_assert(lt(dbl, bowls_miss(400), exact));
    gossip("graph=exponential,method=tracking", 400, 0.2);
    cr_assert(lt(dbl, bowls_miss(400), exact));
    gossip("graph=torus,method=diffusion", 400, 0.2);
    cr_assert(lt(dbl, bowls_miss(400), exact));
    gossip("graph=torus,method=adapt", 400, 0.2);
    cr_assert(lt(dbl, 0.01, bowls_miss(400)));
    gossip("graph=torus,method=combine", 400, 0.2);
    cr_assert(lt(dbl, 0.01, bowls_miss(400)));
}

Test(gossip, names_what_a_method_needs)
{
    errand e = {.rows = 8, .settings = "steps=2 batch=2 mix=gossip:method=diffusion"};

    expect_fail(errand_run(&e, "sim:ranks=3"), OPTION, "needs an undirected graph");
    e.settings = "steps=2 batch=2 mix=gossip:method=choco,graph=one_peer";
    expect_fail(errand_run(&e, "sim:ranks=3"), OPTION, "needs fixed neighbors");
    e.settings = "steps=2 batch=2 mix=gossip codec=sign";
    expect_fail(errand_run(&e, "sim:ranks=3"), OPTION, "only method=choco compresses");
    e.settings = "steps=2 batch=2 mix=gossip exchange=gather";
    expect_fail(errand_run(&e, "sim:ranks=3"), OPTION, "use no exchange");
    errand_close(&e);
}

/* ---- Byzantine neighbors ---- */

static double loss_of(const char *more)
{
    char settings[256];
    errand e = {.rows = 56, .settings = settings};

    snprintf(settings, sizeof settings, "rule=sgd rate=2 batch=2 steps=60 %s", more);
    const double loss =
        errand_run(&e, "sim:ranks=7") ? (double)INFINITY : e.rank[0].result.test_loss;

    tally_error_clear();
    errand_close(&e);
    return loss;
}

Test(gossip, clipping_withstands_what_breaks_the_average)
{
    static const char *const attacks[] = {"sign_flip:ranks=5x6,factor=20",
                                          "nan:ranks=5x6"};
    const double start = loss_of("mix=gossip steps=1 rate=1e-9");
    char more[128];

    for (size_t i = 0; i < 2; i++) {
        snprintf(more, sizeof more, "mix=gossip:graph=complete attack=%s", attacks[i]);
        cr_assert(lt(dbl, start, loss_of(more)), "%s", more);
        snprintf(more, sizeof more,
                 "mix=gossip:graph=complete,method=clipped attack=%s", attacks[i]);
        cr_assert(lt(dbl, loss_of(more), start / 2), "%s", more);
    }
}

Test(gossip, a_radius_that_clips_nothing_gives_the_plain_average)
{
    const double plain = loss_of("mix=gossip:graph=ring");

    cr_assert(epsilon_eq(dbl, loss_of("mix=gossip:graph=ring,method=clipped,tau=1e9"),
                         plain, 1e-4 * plain));
}

Test(gossip, clipping_tolerates_one_of_two_neighbors)
{
    const double start = loss_of("mix=gossip steps=1 rate=1e-9");

    cr_assert(lt(
        dbl,
        loss_of(
            "mix=gossip:graph=ring,method=clipped attack=sign_flip:ranks=6,factor=20"),
        start));
}

Test(gossip, clipping_refuses_a_single_neighbor)
{
    errand e = {.rows = 20,
                .settings = "steps=1 batch=2 mix=gossip:method=clipped,graph=star"};

    expect_fail(errand_run(&e, "sim:ranks=5"), OPTION, "the only neighbor");
    expect_fail(errand_run(&e, "sim:ranks=2"), OPTION, "the only neighbor");
    e.settings = "steps=1 batch=2 mix=gossip:method=clipped,graph=star,tau=1";
    expect_ok(errand_run(&e, "sim:ranks=5"));
    errand_close(&e);
}

Test(gossip, a_group_is_one_rank_with_its_batch)
{
    static const char *const methods[] = {"adapt", "combine", "push_sum", "tracking",
                                          "diffusion"};

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        char settings[128];
        errand e = {.rows = 48, .settings = settings};

        snprintf(settings, sizeof settings,
                 "rule=sgd rate=1 steps=9 mix=gossip:graph=ring,method=%s batch=4",
                 methods[i]);
        expect_ok(errand_run(&e, "sim:ranks=4"));
        const double alone = e.rank[0].result.test_loss;

        snprintf(
            settings, sizeof settings,
            "rule=sgd rate=1 steps=9 mix=gossip:graph=ring,method=%s batch=2 groups=4",
            methods[i]);
        expect_ok(errand_run(&e, "sim:ranks=8"));
        cr_assert(epsilon_eq(dbl, e.rank[0].result.test_loss, alone, 1e-4 * alone),
                  "%s", methods[i]);
        errand_close(&e);
    }
}

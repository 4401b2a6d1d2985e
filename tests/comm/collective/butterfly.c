/* Every shape of the butterfly gives the bits of one tree, and the default is near the best. */

#include "comm/collective/butterfly/butterfly.h"

#include "comm/collective/butterfly/members.h"
#include "comm/collective/sum.h"
#include "comm/comm.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VALUES = 1100, MAX_RANKS = 19 };

/* Of many magnitudes, so that another order gives other bits. */
static tally_real value_of(int rank, size_t i)
{
    return (tally_real)(sin((double)(rank * 7919 + 1) + 0.37 * (double)i) *
                        (1 << (rank * 5 + (int)i) % 11));
}

static tally_real add_pairwise(tally_real *terms, int count)
{
    for (int step = 1; step < count; step *= 2)
        for (int i = 0; i + step < count; i += 2 * step)
            terms[i] += terms[i + step];
    return terms[0];
}

/* Within nodes of so many ranks, then over the nodes. */
static tally_real tree_sum(int ranks, int node, size_t i)
{
    tally_real values[MAX_RANKS] = {0}, nodes[MAX_RANKS] = {0};
    int count = 0;

    for (int r = 0; r < ranks; r++)
        values[r] = value_of(r, i);
    for (int first = 0; first < ranks; first += node)
        nodes[count++] =
            add_pairwise(values + first, ranks - first < node ? ranks - first : node);
    return add_pairwise(nodes, count);
}

static void count_bytes(void *sum, int to, tally_span about, uint64_t bytes)
{
    (void)to, (void)about;
    *(uint64_t *)sum += bytes;
}

typedef struct shape_trial {
    tally_comm *comm;
    tally_real expected[VALUES];
} shape_trial;

static void sum_and_compare(tally_sum *s, const shape_trial *t, size_t n)
{
    tally_comm *c = t->comm;
    const uint64_t before = c->traffic[TALLY_USER].bytes_sent;
    uint64_t told = 0;
    tally_real v[VALUES];

    for (size_t i = 0; i < n; i++)
        v[i] = value_of(c->rank, i);
    expect_ok(tally_sum_start(s, v, n));
    expect_ok(tally_sum_wait(s));
    cr_assert(memcmp(v, t->expected, n * sizeof *v) == 0, "%zu values on %d ranks", n,
              c->size);
    tally_sum_tell_open(s, n, count_bytes, &told);
    cr_assert(eq(u64, told, c->traffic[TALLY_USER].bytes_sent - before));
}

/* Each shape once: in three segments, of which two are under way. */
static void try_shape(void *context, const butterfly_shape *offered)
{
    const shape_trial *t = context;
    butterfly_shape shape = *offered;
    tally_sum s = {
        .task = {.comm = t->comm, .in_order = true, .done = true},
        .most = VALUES,
        .tag = TALLY_TAG(TALLY_USER, 0)
    };

    if (shape.segment < VALUES) return;
    shape.segment = VALUES / 3 + 1;
    shape.window = 2;
    s.task.requests = s.requests;
    s.task.request_count = 1;
    expect_ok(butterfly_open(&s, &shape, NULL));
    sum_and_compare(&s, t, VALUES);
    sum_and_compare(&s, t, 3);
    tally_sum_close(&s);
}

static tally_status try_shapes(tally_comm *c, void *node)
{
    const tally_network net = butterfly_network_of(c);
    shape_trial t = {c};

    for (size_t i = 0; i < VALUES; i++)
        t.expected[i] = tree_sum(c->size, *(int *)node, i);
    butterfly_shapes(&net, BUTTERFLY_ANY, VALUES * sizeof(tally_real), 1, try_shape,
                     &t);
    return TALLY_OK;
}

Test(butterfly, every_shape_adds_along_one_tree)
{
    static const char *const specs[] = {
        "sim:ranks=2",        "sim:ranks=3",        "sim:ranks=5,rendezvous=true",
        "sim:ranks=7",        "sim:ranks=8",        "sim:ranks=11",
        "sim:ranks=6,node=0", "sim:ranks=7,site=3", "sim:ranks=9,site=5",
        "sim:ranks=9",        "sim:ranks=19",       "hosted:ranks=9",
        "hosted:ranks=7"};

    for (size_t i = 0; i < sizeof specs / sizeof *specs; i++)
        expect_ok(tally_launch(specs[i], try_shapes, &(int){1}));
}

Test(butterfly, nodes_are_subtrees_and_sites_change_no_bit)
{
    expect_ok(tally_launch("sim:ranks=8,node=3", try_shapes, &(int){3}));
    expect_ok(tally_launch("sim:ranks=9,node=2,site=3", try_shapes, &(int){2}));
}

static tally_status share_workspace(tally_comm *c, void *context)
{
    tally_sum s[3];
    tally_real v[3][VALUES];

    (void)context;
    for (int k = 0; k < 3; k++) {
        const tally_sum_choice choice = {.earlier = k ? &s[k - 1] : NULL};

        expect_ok(tally_sum_open_as(&s[k], c, TALLY_USER, k, &choice,
                                    VALUES - 2 + (size_t)k));
        for (size_t i = 0; i < VALUES; i++)
            v[k][i] = value_of(c->rank, i + (size_t)k);
    }
    for (int k = 3; k-- > 0;)
        expect_ok(tally_sum_start(&s[k], v[k], s[k].most));
    for (int k = 0; k < 3; k++) {
        expect_ok(tally_sum_wait(&s[k]));
        for (size_t i = 0; i < s[k].most; i++)
            cr_assert(
                eq(dbl, (double)v[k][i], (double)tree_sum(c->size, 1, i + (size_t)k)));
        tally_sum_close(&s[k]);
    }
    return TALLY_OK;
}

Test(butterfly, sums_that_share_a_workspace_take_turns)
{
    expect_ok(tally_launch("sim:ranks=5", share_workspace, NULL));
    expect_ok(tally_launch("hosted:ranks=5", share_workspace, NULL));
}

/* ---- times ---- */

typedef struct race {
    tally_sum_choice choice;
    size_t values;
    double seconds;
} race;

static tally_status time_sum(tally_comm *c, void *context)
{
    race *r = context;
    tally_real *v = calloc(r->values, sizeof *v);
    tally_sum s;

    expect_ok(tally_sum_open_as(&s, c, TALLY_USER, 0, &r->choice, r->values));
    expect_ok(tally_sum_start(&s, v, r->values));
    expect_ok(tally_sum_wait(&s));
    r->seconds = fmax(r->seconds, tally_now(c));
    tally_sum_close(&s);
    free(v);
    return TALLY_OK;
}

static double seconds_of(const char *spec, tally_sum_choice choice, size_t bytes)
{
    race r = {choice, bytes / sizeof(tally_real)};

    expect_ok(tally_launch(spec, time_sum, &r));
    return r.seconds;
}

/* A small part of bench/collectives.c. */
Test(butterfly, the_default_is_within_15_percent_of_the_best_algorithm)
{
    static const tally_sum_choice rivals[] = {
        {TALLY_SUM_RING,    false, BUTTERFLY_ANY    },
        {TALLY_SUM_HALVING, false, BUTTERFLY_ANY    },
        {TALLY_SUM_TREE,    false, BUTTERFLY_ANY    },
        {TALLY_SUM_AUTO,    true,  BUTTERFLY_ONE_HOP},
        {TALLY_SUM_AUTO,    true,  BUTTERFLY_DIRECT }
    };
    static const double latencies[] = {5e-6, 500e-6, 50e-3};
    char spec[64];

    for (int ranks = 3; ranks <= 13; ranks += 5)
        for (size_t k = 0; k < 3; k++)
            for (size_t bytes = 1 << 10; bytes <= 1 << 18; bytes *= 16) {
                snprintf(spec, sizeof spec, "sim:ranks=%d,alpha=%g,gap=2e-6", ranks,
                         latencies[k]);
                const double seconds =
                    seconds_of(spec, (tally_sum_choice){TALLY_SUM_AUTO}, bytes);

                for (size_t i = 0; i < sizeof rivals / sizeof *rivals; i++)
                    cr_assert(
                        le(dbl, seconds, 1.15 * seconds_of(spec, rivals[i], bytes)),
                        "%s, %zu bytes, rival %zu", spec, bytes, i);
            }
}

/* The link between the sites takes 20 ms, and 21 ms for the vector. */
Test(butterfly, the_vector_crosses_the_link_between_two_sites_once)
{
    const double seconds =
        seconds_of("sim:ranks=8,site=4", (tally_sum_choice){TALLY_SUM_AUTO}, 1 << 18);

    cr_assert(le(dbl, seconds, 1.15 * 41e-3));
}

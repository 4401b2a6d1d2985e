/* placement.c — groups and stages follow the hosts, however the ranks are numbered. */

#include "tally/dist_optimizer.h"

#include "run/checkpoint/checkpoint.h"
#include "run/example.h"
#include "run/usage.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <math.h>
#include <stdlib.h>
#include <unistd.h>

#define COMMON                                                                         \
    "data=synthetic:features=12,classes=4,train=232,test=40,noise=1.5 validate=32 "    \
    "model=mlp:hidden=16x4x12x6 threads=1 seed=3 keep=9 checkpoint_every=7 "
#define PDADMM "strategy=pdadmm trainer.iterations=12 trainer.grow=none "
#define GROUPS                                                                         \
    "global_batch=40 steps=12 rule=adam rate=0.01 mix=outer:every=4 groups=5 "
#define MIDDLE "/checkpoints/step-000000000007"

/* Hosts of 4, 4 and 2 ranks. */
static const char hosts[] = "sim:ranks=10,node=4";

enum { RANKS = 10, HOST_RANKS = 4, WEIGHTS = 442 };

typedef enum placement { BLOCK, ROUND_ROBIN } placement;

typedef struct trial {
    placement placement;
    const char *settings, *out, *resume;
    /* Results, by the rank's number in the block placement. */
    tally_real first[RANKS][WEIGHTS], last[WEIGHTS];
    uint64_t away;
    double loss;

    /* The checkpoint of a program, by its rank numbers. */
    struct saved {
        void *bytes;
        size_t size;
        tally_real w[WEIGHTS];
    } * saved;
} trial;

static const char *folder;

static void enter_folder(void)
{
    folder = example_directory();
    cr_assert(folder && chdir(folder) == 0);
}

static void remove_folder(void)
{
    example_remove(folder);
}

TestSuite(placement, .init = enter_folder, .fini = remove_folder);

static tally_status place(tally_comm *all, placement p, tally_comm **c)
{
    return tally_comm_split(all, 0, p == ROUND_ROBIN ? all->rank % HOST_RANKS : 0, c);
}

static double distance(const tally_real *a, const tally_real *b)
{
    double sum = 0;

    for (size_t i = 0; i < WEIGHTS; i++)
        sum += fabs((double)a[i] - (double)b[i]);
    return sum;
}

static tally_status train(tally_comm *all, void *context)
{
    trial *t = context;
    tally_run r = {.resume = t->resume};
    tally_comm *c;

    TALLY_TRY(place(all, t->placement, &c));
    TALLY_TRY(errand_set(&r, COMMON));
    TALLY_TRY(errand_set(&r, t->settings));
    TALLY_TRY(tally_run_set(&r, "out", t->out));
    TALLY_TRY(open_manual(&r, c));
    if (r.comm != c || r.f->layout.length != WEIGHTS)
        return TALLY_FAIL(MISMATCH, "other ranks, or %zu weights", r.f->layout.length);
    memcpy(t->first[all->rank], r.w, sizeof t->last);
    TALLY_TRY(tally_run_train(&r));
    if (c->rank == 0) {
        memcpy(t->last, r.w, sizeof t->last);
        t->away = run_usage_of(&r)->bytes.away[COMM_GRADIENTS];
        t->loss = r.result.validate_loss;
    }
    tally_run_close(&r);
    tally_comm_close(c);
    return TALLY_OK;
}

static trial run_on(const char *comm, trial t)
{
    expect_ok(tally_launch(comm, train, &t));
    return t;
}

static void expect_same_result(const trial *a, const trial *b)
{
    cr_assert(distance(a->last, b->last) <= 0, "%s differs from %s", a->out, b->out);
    cr_assert(fabs(a->loss - b->loss) < 1e-6, "%s: loss %g, not %g", a->out, a->loss,
              b->loss);
}

/* A checkpoint suits both placements, also on other ranks. */
static void check_stages(const char *settings)
{
    static const char fewer[] = "sim:ranks=7,node=4";
    const trial block = run_on(hosts, (trial){BLOCK, settings, "block"}),
                cyclic = run_on(hosts, (trial){ROUND_ROBIN, settings, "cyclic"}),
                of_block =
                    run_on(hosts, (trial){ROUND_ROBIN, settings, "a", "block" MIDDLE}),
                of_cyclic =
                    run_on(hosts, (trial){BLOCK, settings, "b", "cyclic" MIDDLE}),
                few_block =
                    run_on(fewer, (trial){BLOCK, settings, "c", "block" MIDDLE}),
                few_cyclic =
                    run_on(fewer, (trial){ROUND_ROBIN, settings, "d", "cyclic" MIDDLE});

    cr_assert(block.away > 0);
    cr_assert(eq(u64, cyclic.away, block.away));
    expect_same_result(&cyclic, &block);
    expect_same_result(&of_block, &block);
    expect_same_result(&of_cyclic, &block);
    expect_same_result(&few_cyclic, &few_block);
}

Test(placement, pdadmm_has_the_bytes_and_bits_of_blocks)
{
    check_stages(PDADMM "trainer.groups=3");
}

Test(placement, layerwise_has_the_bytes_and_bits_of_blocks)
{
    check_stages("trainer=layerwise batch=16 steps=12");
}

/* In round robin, rank 6 is the third one on the first host. */
Test(placement, speeds_belong_to_rank_numbers)
{
    const trial block = run_on(
                    hosts,
                    (trial){BLOCK,
                            PDADMM
                            "trainer.groups=2 pipeline_shares=9x9x1x9x9x9x9x9x9x9",
                            "block"}),
                cyclic = run_on(
                    hosts,
                    (trial){ROUND_ROBIN,
                            PDADMM
                            "trainer.groups=2 pipeline_shares=9x9x9x9x9x9x1x9x9x9",
                            "cyclic"}),
                other = run_on(
                    hosts,
                    (trial){BLOCK,
                            PDADMM
                            "trainer.groups=2 pipeline_shares=9x9x9x9x9x9x1x9x9x9",
                            "other"});

    cr_assert(ne(u64, other.away, block.away));
    cr_assert(eq(u64, cyclic.away, block.away));
    expect_same_result(&cyclic, &block);
}

/* The checkpoint is in the middle of a round, where each group has its own weights. */
Test(placement, groups_stay_within_hosts_and_get_their_own_state)
{
    const trial block = run_on(hosts, (trial){BLOCK, GROUPS, "block"}),
                cyclic = run_on(hosts, (trial){ROUND_ROBIN, GROUPS, "cyclic"}),
                same =
                    run_on(hosts, (trial){ROUND_ROBIN, GROUPS, "a", "cyclic" MIDDLE}),
                other = run_on(hosts, (trial){BLOCK, GROUPS, "b", "cyclic" MIDDLE});

    cr_assert(eq(u64, cyclic.away, block.away));
    expect_same_result(&same, &cyclic);
    for (int r = 0; r < RANKS; r++) {
        cr_assert(distance(other.first[r], same.first[r]) <= 0);
        cr_assert(distance(same.first[r], same.first[r ^ 1]) <= 0);
        cr_assert(distance(same.first[r], same.first[(r + 2) % RANKS]) > 0);
    }
}

/* An elastic run copies a file from the disk of that rank. */
Test(placement, a_checkpoint_names_the_rank_that_wrote_each_file)
{
    TALLY_SCOPED_MANIFEST m = {0};

    run_on(hosts, (trial){ROUND_ROBIN, GROUPS, "cyclic"});
    expect_ok(tally_manifest_read(&m, "cyclic" MIDDLE));
    const tally_listed *third = tally_manifest_find(&m, "rank-00002.safetensors");

    cr_assert(third && third->first_reader == 6);
}

/* With plain SGD and rounds of one step, the weighted mean of the groups is one synchronous step. */
Test(placement, groups_count_by_the_batches_of_their_ranks)
{
#define SHARES                                                                         \
    "global_batch=55 steps=4 rule=sgd rate=0.1 batch_shares=1x2x3x4x5x6x7x8x9x10 "
    const trial all = run_on(hosts, (trial){BLOCK, SHARES, "all"}),
                groups =
                    run_on(hosts, (trial){ROUND_ROBIN,
                                          SHARES "mix=outer:every=1 outer=sgd groups=5",
                                          "groups"});

    cr_assert(distance(groups.last, all.last) < 1e-4, "%g",
              distance(groups.last, all.last));
}

/* ---- a program with its own loop ---- */

static tally_status open_optimizer(tally_comm *c, tally_real *w,
                                   tally_dist_optimizer **o)
{
    TALLY_TRY(tally_dist_optimizer_new(o));
    TALLY_TRY(tally_dist_optimizer_set(*o, "optimizer", "adam"));
    TALLY_TRY(tally_dist_optimizer_set(*o, "mix", "outer:every=4"));
    TALLY_TRY(tally_dist_optimizer_set(*o, "groups", "5"));
    TALLY_TRY(tally_dist_optimizer_add(*o, "w", TALLY_WEIGHT, 1, &(size_t){WEIGHTS}));
    return tally_dist_optimizer_open(*o, c, w);
}

/* Saves after step 6, or continues from there. */
static tally_status optimize(tally_comm *all, void *context)
{
    enum { SAVED_STEP = 6, STEPS = 12 };

    trial *t = context;
    tally_real w[WEIGHTS] = {0}, g[WEIGHTS];
    tally_dist_optimizer *o;
    tally_comm *c;

    TALLY_TRY(place(all, t->placement, &c));
    TALLY_TRY(open_optimizer(c, w, &o));
    struct saved *s = &t->saved[c->rank];
    const bool resumes = s->bytes;

    if (resumes) TALLY_TRY(tally_dist_optimizer_restore(o, s->bytes, s->size));
    if (resumes) memcpy(w, s->w, sizeof w);
    for (int step = resumes ? SAVED_STEP : 0; step < STEPS; step++) {
        if (step == SAVED_STEP && !resumes) {
            TALLY_TRY(tally_dist_optimizer_save(o, &s->bytes, &s->size));
            memcpy(s->w, w, sizeof w);
        }
        for (int i = 0; i < WEIGHTS; i++)
            g[i] = w[i] - (tally_real)((c->rank * 7 + i) % 11 - 5);
        TALLY_TRY(tally_dist_optimizer_step(o, 0.1, g, w));
    }
    TALLY_TRY(tally_dist_optimizer_finish(o, w));
    memcpy(t->first[all->rank], s->w, sizeof w);
    if (c->rank == RANKS - 1) memcpy(t->last, w, sizeof w);
    tally_dist_optimizer_close(o);
    tally_comm_close(c);
    return TALLY_OK;
}

static void check_program(placement first, bool has_key)
{
    struct saved saved[RANKS] = {{0}};
    trial whole = {first, .saved = saved};

    expect_ok(tally_launch(hosts, optimize, &whole));
    for (int r = 0; r < RANKS; r++) {
        char *key = memmem(saved[r].bytes, saved[r].size, "\"group\"", 7);

        cr_assert(key && distance(whole.first[r], whole.first[r ^ 1]) <= 0);
        if (!has_key) key[1] = '_';
    }
    for (placement p = BLOCK; p <= ROUND_ROBIN; p++) {
        trial resumed = {p, .saved = saved};

        expect_ok(tally_launch(hosts, optimize, &resumed));
        cr_assert(distance(resumed.last, whole.last) <= (p == first ? 0 : 1e-3));
    }
    for (int r = 0; r < RANKS; r++)
        free(saved[r].bytes);
}

Test(placement, a_program_has_groups_within_hosts_and_restores_its_stored_groups)
{
    check_program(ROUND_ROBIN, true);
    check_program(BLOCK, false);
}

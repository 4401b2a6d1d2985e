/* conformance.c — what every mix promises, checked over every member. */

#include "run/example.h"
#include "run/training/hooks.h"
#include "support/errand.h"
#include "support/expect.h"
#include "train/other/local/mix.h"

#include <stdio.h>
#include <string.h>

enum { D = 300, STEPS = 20 };

/* Ranks that agree go on agreeing, and on what they agreed on: an average of equals. */
static tally_status agree(tally_comm *c, void *context)
{
    const char *name = context;
    tally_layout layout = {0};
    tally_mix m;
    tally_real w[D];

    expect_ok(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, (size_t[]){D}));
    expect_ok(
        tally_mix_open_in(&m, name, &(tally_mix_terms){.comm = c, .layout = &layout}));
    cr_assert(not(tally_mix_apart(&m)));
    for (size_t i = 0; i < D; i++)
        w[i] = (tally_real)i / 16;
    for (uint64_t step = 1; step <= STEPS; step++)
        expect_ok(tally_mix_weights(&m, step, w));
    for (size_t i = 0; i < D; i++)
        cr_assert(epsilon_eq(dbl, (double)w[i], (double)i / 16, 1e-4));
    tally_mix_close(&m);
    tally_layout_close(&layout);
    return TALLY_OK;
}

Test(mix_conformance, equal_weights_stay_what_they_are)
{
    const tally_about *about;
    size_t i = 0;

    for (; (about = tally_family_at(&tally_mix_family, i)); i++) {
        char name[64];

        snprintf(name, sizeof name, "%s", about->name);
        if (((const tally_mix_ops *)(const void *)about)->apart) continue;
        expect_ok(tally_launch("sim:ranks=3", agree, name));
    }
    cr_assert(ge(sz, i, 1));
}

static tally_status open_without_learner(tally_comm *c, void *context)
{
    tally_layout layout = {0};
    tally_mix m;

    (void)context;
    expect_ok(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, (size_t[]){D}));
    expect_fail(tally_mix_open_in(&m, "gossip",
                                  &(tally_mix_terms){.comm = c, .layout = &layout}),
                OPTION, "only as part of a run");
    tally_mix_close(&m);
    tally_layout_close(&layout);
    return TALLY_OK;
}

Test(mix_conformance, ranks_apart_need_a_learner)
{
    expect_ok(tally_launch("sim:ranks=2", open_without_learner, NULL));
}

/* ---- ranks apart ---- */

/* Beside every member at its defaults. */
static const char *const more[] = {
    "outer:every=3,delay=1,state=average",
    "outer:every=3,state=reset",
    "streaming:every=4,fragments=4,overlap=3,alpha=0.8",
    "streaming:every=3,fragments=20,overlap=0",
    "streaming:every=5,overlap=5,merge=carry codec=chunk_topk:k=0.3 exchange.decay=0.9",
    "gossip:graph=ring,method=combine",
    "gossip:graph=ring,method=diffusion",
    "gossip:method=push_sum",
    "gossip:method=tracking",
    "gossip:method=choco",
    "federated:every=4,method=scaffold",
    "federated:every=4,method=fednova",
    NULL};

static void for_each_apart(void (*check)(const char *mix))
{
    const tally_about *about;

    for (size_t i = 0; (about = tally_family_at(&tally_mix_family, i)); i++)
        if (((const tally_mix_ops *)(const void *)about)->apart) check(about->name);
    for (size_t i = 0; more[i]; i++)
        check(more[i]);
}

/* Whatever they do, ranks end with the same weights, and a lower loss. */
static void expect_to_learn(const char *mix)
{
    char settings[200];
    errand e = {.rows = 32, .settings = settings};

    snprintf(settings, sizeof settings, "rule=sgd rate=0.5 batch=4 steps=40 mix=%s",
             mix);
    expect_ok(errand_run(&e, "sim:ranks=4"));
    double before = 0, after = 0;
    for (uint64_t row = 0; row < 32; row++) {
        before += errand_loss(e.rank[0].call[0].at, row);
        after += errand_loss(e.rank[0].w, row);
    }
    cr_assert(lt(dbl, after, before / 2), "%s: %g became %g", mix, before, after);
    for (int r = 1; r < 4; r++)
        cr_assert(eq(int, memcmp(e.rank[r].w, e.rank[0].w, sizeof e.rank[0].w), 0));
    errand_close(&e);
}

Test(mix_conformance, ranks_apart_learn_and_end_alike)
{
    for_each_apart(expect_to_learn);
}

/* As if a signal had come: somewhere in a round. */
static tally_status stop_after_eleven(tally_run *part, const tally_score *score,
                                      double rate, bool stop)
{
    return run_hooks_call(part, score, rate, stop || part->step == 11);
}

static tally_status train_a_part(errand *e, tally_run *part)
{
    (void)e;
    part->after_step = stop_after_eleven;
    return tally_run_train(part);
}

static void expect_to_go_on(const char *mix)
{
    const char *out = example_directory();
    char settings[200], with_folder[400];
    errand through = {.rows = 32, .settings = settings};
    errand first = {.rows = 32, .settings = with_folder, .use = train_a_part};
    errand rest = {.rows = 32, .settings = settings, .resume = out};

    snprintf(settings, sizeof settings,
             "rule=momentum rate=0.1 batch=2 steps=30 mix=%s", mix);
    snprintf(with_folder, sizeof with_folder, "%s out=%s", settings, out);
    expect_ok(errand_run(&through, "sim:ranks=4"));
    expect_fail(errand_run(&first, "sim:ranks=4"), STOPPED, "after step 11 of 30");
    expect_ok(errand_run(&rest, "sim:ranks=4"));
    for (int r = 0; r < 4; r++)
        cr_assert(eq(int,
                     memcmp(through.rank[r].w, rest.rank[r].w, sizeof rest.rank[r].w),
                     0),
                  "%s", mix);
    errand_close(&through);
    errand_close(&first);
    errand_close(&rest);
    example_remove(out);
}

Test(mix_conformance, ranks_apart_go_on_as_if_they_had_not_stopped)
{
    for_each_apart(expect_to_go_on);
}

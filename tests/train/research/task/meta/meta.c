/* meta.c — whole runs: the same weights on any ranks, the curve, and what is refused. */

#include "run/example.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "train/research/task/meta/trial.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* A step rounds sums of 8 tasks otherwise; 20 steps of a rate of .01 add that up. */
Test(meta, is_the_same_on_1_2_and_4_ranks)
{
    static const char *const methods[] = {"maml", "fomaml", "reptile"};

    for (size_t m = 0; m < 3; m++) {
        char settings[256];

        snprintf(settings, sizeof settings,
                 "data=sinusoids:test_tasks=20 model=mlp:hidden=20,activation=tanh "
                 "rule=sgd rate=0.01 steps=20 trainer=meta:method=%s",
                 methods[m]);
        trial_compare_ranks(settings, sizeof(tally_real) == 8 ? 1e-10 : 1e-4);
    }
}

/* A net that never saw these digits tells three of them apart after three steps: guesses
 * are right in one of three. */
Test(meta, learns_to_tell_new_digits_apart)
{
    trial *t = calloc(1, sizeof *t);

    t->settings = "data=digits model=mlp:hidden=32 rate=0.003 steps=200 batch=8 "
                  "trainer=meta:inner=3";
    expect_ok(trial_run(t, "sim:ranks=2"));
    cr_assert(t->result.test_accuracy > 0.6, "accuracy %g", t->result.test_accuracy);
    cr_assert(t->curve[3] < 0.8 * t->curve[0], "loss %g, then %g", t->curve[0],
              t->curve[3]);
    cr_assert(fabs(t->curve[3] - t->result.test_loss) < 1e-5);
    free(t);
}

Test(meta, goes_on_as_if_it_had_not_stopped)
{
    const char *directory = example_directory(), *out = below(directory, "run");
    char first[512], whole[256];
    trial *t = calloc(3, sizeof *t);

    snprintf(whole, sizeof whole,
             "data=sinusoids:tasks=64,test_tasks=9 model=mlp:hidden=9 batch=8 "
             "trainer=meta:method=reptile epochs=4");
    snprintf(first, sizeof first, "%s epochs=2 out=%s", whole, out);
    t[0].settings = t[2].settings = whole;
    t[1].settings = first;
    t[2].resume = out;
    for (int i = 0; i < 3; i++)
        expect_ok(trial_run(&t[i], "self"));
    expect_same_bits("weights", t[2].w, t[0].w, t[0].length);
    example_remove(directory);
    free(t);
}

/* Tasks are numbered, but have no class by which ranks could get them. */
Test(meta, goes_with_other_ways_to_agree_and_to_deal)
{
    static const char *const others[] = {"exchange=vote",
                                         "mix=gossip",
                                         "mix=outer:every=2",
                                         "shards=labels",
                                         "shards=sizes",
                                         "estimator=zeroth",
                                         "accumulate=2 batch_schedule=step",
                                         "exchange=gather codec=sign",
                                         "trainer=multitask mix=gossip",
                                         "trainer=bilevel mix=gossip"};
    trial *t = calloc(1, sizeof *t);

    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        char settings[256];

        snprintf(settings, sizeof settings,
                 "trainer=meta model=mlp:hidden=4 batch=4 steps=3 %s", others[i]);
        t->settings = settings;
        expect_ok(trial_run(t, "sim:ranks=2"));
        cr_assert(isfinite(t->result.test_loss), "%s", others[i]);
    }
    free(t);
}

Test(meta, what_does_not_go_with_it_is_refused)
{
    trial_refuse("trainer=meta:method=reptile,inner=1", "expected 2 or more");
    trial_refuse("trainer=meta augment=mixup", "cannot be used with --augment mixup");
    trial_refuse("trainer=meta:ways=9", "expected ways to train on");
    /* A file that there is wherever tests run. */
    trial_refuse("trainer=meta data=text:file=/etc/os-release",
                 "neither tasks nor classes");
}

/* buffers.c — running statistics and the loss scale in every trainer and mix: saving and
 * evaluating leave a run as it is, and a resume restores them. */

#include "run/checkpoint/checkpoint.h"
#include "run/example.h"
#include "support/expect.h"
#include "train/server/session.h"

#include <math.h>
#include <stdio.h>

#define DATA "data=synthetic:features=6,classes=6,train=240,test=90,noise=0.5 steps=12 "
#define FP16 " compute=fp16:interval=2,scale=1e7" /* overflows at first, then grows */

/* Each rank has statistics of its own, and training reads them. */
static const char model[] =
    "file:lines=dense out=8;batch_renorm plain=0 ramp=1 sync=false;relu;dense out=8;batch_norm sync=false;relu;dense";

static const char *const synchronous[] = {
    "trainer=lockstep" FP16,
    "estimator=svrg",
    "estimator=sarah",
    "mix=outer:every=3" FP16,
    "mix=outer:every=3,delay=1",
    "mix=gossip" FP16,
    "mix=federated:every=3" FP16,
    "mix=federated:every=2,clients=12 shards=sizes",
    "trainer=meta:shots=2,queries=1,tasks=48,test_tasks=3",
    "trainer=multitask",
    "trainer=bilevel:every=2,products=2 validate=24",
    "trainer=server consistency=bsp" FP16,
    "trainer=server:servers=2 consistency=bsp" FP16,
    "trainer=server:servers=all consistency=bsp" FP16,
};

static void expect_same(const session *a, const session *b, const char *what)
{
    cr_expect(eq(u64, a->weights, b->weights), "%s: weights %s", a->more, what);
    cr_expect(eq(u64, a->buffers, b->buffers), "%s: buffers %s", a->more, what);
    cr_expect(ieee_ulp_eq(dbl, a->loss, b->loss, 0), "%s: loss %s", a->more, what);
}

static void expect_power_of_two(const session *s)
{
    int exponent;

    if (!strstr(s->more, "fp16")) return;
    /* The first scale is 1e7, and scales are only halved and doubled. */
    cr_expect(ieee_ulp_eq(dbl, frexp(s->loss_scale / 1e7, &exponent), 0.5, 0),
              "%s: loss scale %g", s->more, s->loss_scale);
}

static void expect_undisturbed(const char *method)
{
    const char *folder = example_directory();
    session plain = {.model = model,
                     .settings = DATA "batch=4 rate=0.02",
                     .more = method,
                     .ranks = strstr(method, "servers=2") ? 4 : 3};
    session saved = plain;

    expect_ok(session_run(&plain));
    expect_power_of_two(&plain);
    saved.settings = DATA "batch=4 rate=0.02 checkpoint_every=5";
    saved.out = folder;
    saved.evaluates = true;
    expect_ok(session_run(&saved));
    expect_same(&plain, &saved, "with checkpoints and evaluations");
    saved.resumes = true;
    expect_ok(session_run(&saved));
    expect_same(&plain, &saved, "of a finished run that is resumed");
    session_rewind(folder);
    expect_ok(session_run(&saved));
    expect_same(&plain, &saved, "after a resume");
    example_remove(folder);
}

Test(buffers, do_not_depend_on_checkpoints_evaluations_or_a_resume)
{
    for (size_t i = 0; i < sizeof synchronous / sizeof *synchronous; i++)
        expect_undisturbed(synchronous[i]);
}

Test(buffers, a_probe_leaves_them_as_they_are)
{
    session plain = {
        .model = model, .settings = DATA "batch=4", .more = "mix=gossip", .ranks = 3};
    session probed = plain;

    probed.more = "mix=gossip probe=noise:every=5,rows=40";
    expect_ok(session_run(&plain));
    expect_ok(session_run(&probed));
    expect_same(&plain, &probed, "with a probe");
}

Test(buffers, asynchronous_trainers_never_average_the_loss_scale)
{
    static const char *const methods[] = {"trainer=server" FP16,
                                          "trainer=hogwild" FP16};

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        session s = {.model = model,
                     .settings = DATA "batch=4 rule=sgd rate=0.02",
                     .more = methods[i],
                     .ranks = 4};

        expect_ok(session_run(&s));
        expect_power_of_two(&s);
    }
}

/* With a rate too small to move the weights, extra gradients (at SVRG's snapshot, on
 * bilevel's held-out rows) could only show through the buffers. */
Test(buffers, only_the_gradient_of_the_training_batch_moves_them)
{
    static const char *const pairs[][2] = {
        {"estimator=exact",                            "estimator=svrg"},
        {"trainer=bilevel:every=2,products=2,speed=0",
         "trainer=bilevel:every=2,products=2"                          },
    };

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        session s[2];

        for (size_t k = 0; k < 2; k++) {
            s[k] = (session){.model = model,
                             .settings = DATA "batch=4 rule=sgd rate=1e-30 validate=24",
                             .more = pairs[i][k],
                             .ranks = 2};
            expect_ok(session_run(&s[k]));
        }
        cr_expect(epsilon_eq(dbl, s[0].loss, s[1].loss, 1e-12), "%s", pairs[i][1]);
    }
}

static bool has_file(const char *out, uint64_t step, const char *name)
{
    char checkpoint[TALLY_PATH_MOST];

    expect_ok(tally_checkpoint_path(checkpoint, out, step, ""));
    return tally_file_exists(below(checkpoint, name));
}

Test(buffers, those_of_each_rank_do_not_tie_a_run_to_its_number_of_ranks)
{
    const char *folder = example_directory();
    session s = {.model = model,
                 .settings = DATA "batch=4 checkpoint_every=6",
                 .ranks = 3,
                 .out = folder};

    expect_ok(session_run(&s));
    cr_assert(has_file(folder, 6, "buffers-00002.safetensors"));
    session_rewind(folder);
    s.resumes = true;
    s.ranks = 2;
    s.more = "batch=6";
    expect_ok(session_run(&s));
    cr_assert(eq(u64, s.steps, 12));
    example_remove(folder);
}

Test(buffers, equal_ones_are_saved_once)
{
    const char *folder = example_directory();
    session s = {.model = "file:lines=dense out=8;batch_norm;relu;dense",
                 .settings = DATA "batch=4",
                 .ranks = 3,
                 .out = folder};

    expect_ok(session_run(&s));
    cr_assert(has_file(folder, 12, "weights.safetensors"));
    cr_assert(not(has_file(folder, 12, "buffers-00001.safetensors")));
    example_remove(folder);
}

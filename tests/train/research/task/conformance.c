/* conformance.c — every task learns under every way to distribute that admits it. */

#include "support/expect.h"
#include "train/research/task/meta/trial.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct problem {
    const char *task, *settings;
    double bound; /* on the test loss: at most 83 % of that of the initial weights */
} problem;

static const problem problems[] = {
    {"supervised",                                                 "rate=0.01",         1.6},
    {"meta:shots=2,queries=2,held=0,test_tasks=10,inner_rate=0.3", "rate=0.01 batch=2",
     0.78                                                                                  },
    {"multitask",                                                  "rate=0.01",         0.5},
    {"bilevel:products=3",                                         "rate=0.01",         1.6},
};

enum { PROBLEMS = sizeof problems / sizeof *problems };

/* The caller frees the result.  option: "task", or "trainer" for the older spelling. */
static trial *train(const char *option, const problem *p, const char *comm,
                    const char *more)
{
    trial *t = calloc(1, sizeof *t);
    char settings[512];

    snprintf(settings, sizeof settings,
             "model=mlp:hidden=16 rule=adam steps=40 %s=%s %s %s", option, p->task,
             p->settings, more);
    t->settings = settings;
    expect_ok(trial_run(t, comm));
    t->settings = NULL;
    return t;
}

static void expect_all_learn(const char *comm, const char *more)
{
    for (size_t i = 0; i < PROBLEMS; i++) {
        trial *t = train("task", &problems[i], comm, more);

        cr_expect(t->result.test_loss < problems[i].bound, "%s with %s: test loss %g",
                  problems[i].task, more, t->result.test_loss);
        free(t);
    }
}

Test(task, initial_weights_miss_the_bounds)
{
    for (size_t i = 0; i < PROBLEMS; i++) {
        trial *t = train("task", &problems[i], "self", "steps=1 rate=1e-9");

        cr_expect(t->result.test_loss > 1.2 * problems[i].bound, "%s: test loss %g",
                  problems[i].task, t->result.test_loss);
        free(t);
    }
}

Test(task, learns_with_local_steps)
{
    expect_all_learn("sim:ranks=2", "mix=outer:every=4");
    expect_all_learn("sim:ranks=2", "mix=gossip");
}

Test(task, learns_on_a_parameter_server)
{
    expect_all_learn("sim:ranks=3", "trainer=server consistency=async");
    expect_all_learn("sim:ranks=4",
                     "trainer=server:servers=2 consistency=bsp log_every=7");
}

Test(task, learns_with_hogwild)
{
    expect_all_learn("self", "trainer=hogwild");
}

Test(task, learns_with_a_probe)
{
    expect_all_learn("self", "probe=noise:rows=20");
}

/* The weights differ from those of full precision, so the option is not ignored. */
Test(task, learns_in_reduced_precision, .disabled = sizeof(tally_real) != sizeof(float))
{
    static const char *const precisions[] = {"compute=bf16", "compute=fp16"};

    for (size_t i = 0; i < PROBLEMS; i++) {
        trial *full = train("task", &problems[i], "sim:ranks=2", "");

        for (size_t k = 0; k < 2; k++) {
            trial *t = train("task", &problems[i], "sim:ranks=2", precisions[k]);

            cr_expect(memcmp(t->w, full->w, t->length * sizeof *t->w) != 0);
            cr_expect(fabs(t->result.test_loss / full->result.test_loss - 1) < 0.1,
                      "%s with %s: test loss %g, expected %g", problems[i].task,
                      precisions[k], t->result.test_loss, full->result.test_loss);
            free(t);
        }
        free(full);
    }
}

Test(task, a_trainer_of_its_name_gives_the_same_bits)
{
    for (size_t i = 1; i < PROBLEMS; i++) {
        trial *task = train("task", &problems[i], "sim:ranks=2", "steps=6");
        trial *trainer = train("trainer", &problems[i], "sim:ranks=2", "steps=6");

        cr_assert(eq(sz, task->length, trainer->length));
        cr_expect(memcmp(task->w, trainer->w, task->length * sizeof *task->w) == 0);
        free(task);
        free(trainer);
    }
}

Test(task, refuses_what_it_cannot_do)
{
    trial_refuse("task=meta trainer=admm",
                 "--task meta cannot be used with --trainer admm");
    trial_refuse("task=bilevel trainer=game",
                 "--task bilevel cannot be used with --trainer game");
    trial_refuse("task=multitask adversary=fgsm", "only --task supervised");
    trial_refuse("task=multitask probe=trace", "no Hessian-vector product");
    trial_refuse("task=bilevel trainer=meta", "--trainer meta selects --task meta");
    trial_refuse("task=meta:inner=2 trainer=meta",
                 "--trainer meta selects --task meta");
}

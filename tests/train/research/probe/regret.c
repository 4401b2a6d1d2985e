/* regret.c — the regret of a run, against the losses that an observer receives. */

#include "tally/tally.h"

#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <math.h>
#include <string.h>

typedef struct account {
    tally_run run; /* first: metric is given its address */
    double heard, regret, best;
    uint64_t steps;
} account;

static void hear(void *context, const tally_run *run, uint64_t step, double loss,
                 double rate)
{
    account *a = context;

    (void)run;
    (void)rate;
    a->heard += loss;
    a->steps = step;
}

static tally_status note(tally_run *run, const char *name, double value)
{
    account *a = (account *)(void *)run;

    if (strcmp(name, "probe/regret/regret") == 0) a->regret = value;
    if (strcmp(name, "probe/regret/best_loss") == 0) a->best = value;
    return TALLY_OK;
}

static tally_status learn(tally_comm *c, void *context)
{
    account a = {.regret = NAN};

    a.run.observer = (tally_observer){.stepped = hear, .context = &a};
    tally_status status = errand_set(
        &a.run, "data=digits model=softmax loss=squared threads=1 rule=sgd rate=0.02 "
                "batch=4 steps=90 schedule=invsqrt probe=regret:every=50,search=30");

    if (!status) status = open_manual(&a.run, c);
    a.run.metric = note;
    if (!status) status = tally_run_train(&a.run);
    tally_run_close(&a.run);
    if (c->rank == 0) *(account *)context = a;
    return status;
}

/* The loss of each step before its update, minus the best fixed loss.  A linear model
 * has a minimum, so the regret is not negative. */
Test(regret, is_the_cumulative_loss_minus_the_best)
{
    account a = {.regret = NAN};

    expect_ok(tally_launch("sim:ranks=2", learn, &a));
    cr_assert(eq(u64, a.steps, 90));
    cr_assert(fabs(a.regret - (a.heard - 90 * a.best)) < 1e-9 * a.heard);
    cr_assert(a.regret > 0 && a.best > 0 && a.best < a.heard / 90, "%g %g %g", a.regret,
              a.best, a.heard);
}

/* golden.c — methods for slow links, against tests/golden/generate/slow_links.py. */

#include "support/golden.h"

#include "run/training/hooks.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LENGTH = 192 };

static uint64_t observed_step;
static tally_real observed[LENGTH]; /* the weights of rank 0 after that step */

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener listener, tally_score *score)
{
    const int r = ((const tally_comm *)f->inner)->rank;

    for (int i = 0; i < LENGTH; i++)
        g[i] = (tally_real)(s.weight * (1 + 0.5 * sin(3 * r + i)) *
                            ((double)w[i] - sin(7 * r + 2 * i) - cos(i * i)));
    (void)listener;
    score->count++;
    return TALLY_OK;
}

static tally_status observe(tally_run *run, const tally_score *score, double rate,
                            bool stop)
{
    if (run->step == observed_step && run->comm->rank == 0)
        memcpy(observed, run->w, sizeof observed);
    return run_hooks_call(run, score, rate, stop);
}

static tally_status train(tally_comm *c, void *settings)
{
    static const tally_objective_ops quadratic = {.name = "quadratic",
                                                  .gradient = gradient};
    tally_objective f = {.ops = &quadratic, .inner = c};
    tally_run run = {.objective = &f};
    tally_status status =
        tally_layout_add(&f.layout, "w", TALLY_WEIGHT, 1, (size_t[]){LENGTH});

    if (!status) status = errand_set(&run, settings);
    if (!status) status = open_manual(&run, c);
    run.after_step = observe;
    if (!status) status = tally_run_train(&run);
    tally_run_close(&run);
    tally_layout_close(&f.layout);
    return status;
}

/* The run is longer than the reference, because its last round is special. */
static void check(const char *name, const char *options)
{
    json_t *reference = golden_open(name);
    size_t count;
    double *x = golden_numbers(golden_at(reference, "x"), &count);
    char settings[512];

    observed_step = (uint64_t)golden_number(reference, "hyper.steps", 0);
    snprintf(settings, sizeof settings, "rate=%g steps=100 %s",
             golden_number(reference, "hyper.lr", 0), options);
    expect_ok(tally_launch("sim:ranks=3", train, settings));
    cr_assert(eq(sz, count, LENGTH));
    for (size_t i = 0; i < count; i++)
        cr_assert(epsilon_eq(dbl, (double)observed[i], x[i], 2e-5), "%s: weight %zu",
                  name, i);
    free(x);
    json_decref(reference);
}

Test(slow_links, diloco)
{
    check("diloco.a", "strategy=diloco rule=sgd");
}

Test(slow_links, streaming_diloco)
{
    check(
        "streaming_diloco.a",
        "rule=sgd mix=streaming:every=6,fragments=3,rate=0.4 outer=nesterov:beta=0.9");
    check("streaming_diloco.long_overlap",
          "rule=sgd mix=streaming:every=6,fragments=3,overlap=5,alpha=0.25,rate=0.4 "
          "outer=nesterov:beta=0.9");
}

/* The paper does not compress the sum. */
#define SPARSELOCO                                                                     \
    "strategy=sparseloco rule=sgd mix.every=4 mix.rate=1.5 mix.fragments=1 "           \
    "exchange.back=full exchange.decay=0.9 codec.k=0.25 codec.chunk=32 "

Test(slow_links, sparseloco)
{
    check("sparseloco.paper",
          SPARSELOCO "mix.overlap=0 mix.residual=0 codec.values=sigma");
    check("sparseloco.overlapped", SPARSELOCO "mix.overlap=2 mix.residual=0.5");
}

Test(slow_links, distributed_lion)
{
    check("distributed_lion.a",
          "strategy=vote rule.beta=0.5 rule.beta2=0.9 rule.decay=0.1");
}

Test(slow_links, default_vote)
{
    check("signum_with_feedback.a", "strategy=vote");
}

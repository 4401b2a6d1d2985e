#include "run/auto/workload.h"
#include "support/errand.h"
#include "support/expect.h"

#include <time.h>

/* Nothing else takes time on these ranks: ten steps are ten naps. */
static void expect_seconds(const char *settings, const char *comm, double seconds)
{
    errand e = {.rows = 20, .settings = settings};

    expect_ok(errand_run(&e, comm));
    cr_assert(epsilon_eq(dbl, e.rank[0].result.seconds, seconds, 1e-9), "%s", settings);
    errand_close(&e);
}

Test(nap, simulated_ranks_are_charged)
{
    expect_seconds("trainer=lockstep:nap=0.25 batch=1 steps=10",
                   "sim:ranks=3,alpha=0,beta=0", 2.5);
    expect_seconds("trainer=server:nap=0.25 batch=1 steps=10",
                   "sim:ranks=3,alpha=0,beta=0", 2.5);
}

/* Without a link's delay, buckets and micro-batches only divide the nap. */
Test(nap, the_backward_pass_has_its_share)
{
    expect_seconds(
        "trainer=lockstep:nap=0.25,flops=1e18 model=mlp:hidden=64x64 bucket=1 batch=1 accumulate=2 steps=10",
        "sim:ranks=3,alpha=0,beta=0", 2.5);
}

/* Ten naps, each ten times as long for one of them, whom all wait for. */
Test(nap, a_straggler_by_factor_takes_so_many_times_as_long)
{
    expect_seconds("trainer=lockstep:nap=0.25 batch=1 steps=10 "
                   "attack=straggler:ranks=1,factor=10",
                   "sim:ranks=3,alpha=0,beta=0", 25);
    expect_seconds("trainer=server:nap=0.25 batch=1 steps=10 consistency=bsp "
                   "attack=straggler:ranks=1,factor=4",
                   "sim:ranks=3,alpha=0,beta=0", 10);
    expect_seconds("trainer=lockstep:nap=0.25 batch=1 steps=10 "
                   "attack=straggler:ranks=1,factor=10,seconds=0.5",
                   "sim:ranks=3,alpha=0,beta=0", 30);
}

Test(nap, others_sleep)
{
    errand e = {.rows = 20, .settings = "trainer=lockstep:nap=0.01 batch=1 steps=5"};

    expect_ok(errand_run(&e, "self"));
    cr_assert(ge(dbl, e.rank[0].result.seconds, 0.05));
    errand_close(&e);
}

static tally_status late_gradient(tally_objective *f, const tally_real *w,
                                  tally_samples s, tally_real *g,
                                  tally_listener listener, tally_score *score)
{
    static int calls;

    (void)f, (void)w, (void)s, (void)g, (void)listener, (void)score;
    if (++calls == 3) nanosleep(&(struct timespec){.tv_nsec = 50000000}, NULL);
    return TALLY_OK;
}

static tally_status time_late_gradients(errand *e, tally_run *run)
{
    const tally_objective_ops *own = run->f->ops;
    tally_objective_ops late = *own;
    workload w;

    (void)e;
    late.gradient = late_gradient;
    run->f->ops = &late;
    expect_ok(workload_measure(run, 100, workload_rates(run), &w));
    run->f->ops = own;
    cr_assert(lt(dbl, w.late.excess, 0.01));
    return TALLY_OK;
}

/* One gradient in five is late by 50 ms, which hardly lengthens a step of 1,000 s. */
Test(nap, a_late_gradient_does_not_lengthen_the_sleep)
{
    errand e = {.rows = 20,
                .settings = "trainer=lockstep:nap=1000 batch=1 steps=5",
                .use = time_late_gradients};

    expect_ok(errand_run(&e, "self"));
    errand_close(&e);
}

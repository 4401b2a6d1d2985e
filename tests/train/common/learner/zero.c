/* A sharded optimizer against a replicated one whose gradients are added in the same order. */

#include "base/family.h"
#include "support/errand.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>

enum { RANKS = 3 };

static const char comm[] = "sim:ranks=3";

/* 23 rows: the last batch of an epoch is uneven. */
static tally_status train(errand *e, const char *options, const char *how)
{
    char settings[256];

    snprintf(settings, sizeof settings, "steps=20 batch=2 bucket=1 %s %s", options,
             how);
    *e = (errand){.rows = 23, .settings = settings};
    return errand_run(e, comm);
}

/* Returns false if the options are refused, which must be for a reason about --zero. */
static bool expect_alike(const char *options, double tolerance)
{
    errand whole, sharded;
    tally_status status = train(&sharded, options, "zero=true");

    if (status) {
        cr_assert(status == TALLY_OPTION && strstr(tally_error_sentence(), "--zero: "),
                  "%s: %s", options, tally_error_sentence());
        errand_close(&sharded);
        return false;
    }
    expect_ok(train(&whole, options, "exchange=ordered"));
    cr_assert(lt(sz, 1, sharded.rank[0].spans));
    for (int r = 0; r < RANKS; r++)
        for (size_t i = 0; i < ERRAND_LENGTH; i++)
            cr_assert(fabs((double)(sharded.rank[r].w[i] - whole.rank[0].w[i])) <=
                          tolerance,
                      "%s: weight %zu of rank %d", options, i, r);
    errand_close(&whole);
    errand_close(&sharded);
    return true;
}

Test(zero, every_elementwise_optimizer_keeps_its_bits)
{
    const tally_about *about;
    char options[64];

    for (size_t i = 0; (about = tally_family_at(&tally_rule_family, i)); i++) {
        const tally_rule_ops *rule = (const void *)about;

        snprintf(options, sizeof options, "rule=%s", about->name);
        cr_assert(expect_alike(options, 0) == (!rule->whole && !rule->propose), "%s",
                  options);
    }
}

Test(zero, weight_decay_and_prox_follow_the_tensors)
{
    cr_assert(expect_alike("rule=adamw:decay=5 rate=0.01", 0));
    cr_assert(expect_alike("rule=momentum:form=velocity,l2=0.1 prox=soft", 0));
    cr_assert(expect_alike("rule=nesterov prox=group", 0));
    cr_assert(not(expect_alike("rule=nesterov:form=lookahead", 0)));
}

/* The squares are added in another order, which may change the factor by one ulp in each of
 * 20 steps of at most 0.001.  The norm of a shard would change it by 40 %. */
Test(zero, clipping_uses_the_norm_of_all_shards)
{
    cr_assert(expect_alike("rule=sgd clip=norm:max=0.01", 1e-7));
    cr_assert(expect_alike("rule=sgd clip=norm:max=0.001,order=inf", 0));
    cr_assert(expect_alike("rule=sgd clip=norm:max=0.01,scope=local", 0));
    cr_assert(expect_alike("rule=sgd clip=value:max=0.001", 0));
}

static tally_status check_state(errand *e, tally_run *run)
{
    (void)e;
    for (size_t i = 0; i < run->rule.state.count; i++)
        if (run->rule.state.bytes[i] / sizeof(tally_real) >
            ERRAND_LENGTH / RANKS + run->plan_count)
            return TALLY_FAIL(MEMORY, "%zu bytes of state", run->rule.state.bytes[i]);
    return TALLY_OK;
}

Test(zero, a_rank_holds_its_share_of_the_state)
{
    errand e = {
        .rows = 8, .settings = "rule=adam bucket=1 zero=true", .use = check_state};

    expect_ok(errand_run(&e, comm));
    errand_close(&e);
}

Test(zero, a_step_that_diverges_ends_all_ranks)
{
    errand e = {.rows = 23,
                .settings = "rule=adam batch=2 bucket=1 zero=true",
                .bad_rank = 1,
                .bad_step = 3};

    expect_fail(errand_run(&e, comm), DIVERGED, "step 3");
    errand_close(&e);
}

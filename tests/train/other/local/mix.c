/* mix.c — a program adds a mix whose ranks hold weights of their own. */

#include "tally/mix.h"

#include "support/errand.h"
#include "support/expect.h"
#include "train/other/local/mix.h"

/* Rank r is r higher than it was, except after every fourth step: then all hold 1. */
static tally_status drift(tally_mix *m, uint64_t step, tally_real *w)
{
    for (size_t i = 0; i < m->layout->length; i++)
        w[i] = step % 4 == 0 ? 1 : w[i] + (tally_real)m->comm->rank;
    return TALLY_OK;
}

static bool differs(const tally_mix *m, uint64_t step)
{
    (void)m;
    return step % 4 != 0;
}

static const tally_mix_ops drifting = {
    .about = {.name = "drifting", .brief = "apart, and together", .paper = ""},
    .mix = drift,
    .differs = differs
};

static const tally_mix_ops silent = {
    .about = {.name = "silent", .brief = "apart, and tells nobody", .paper = ""},
    .mix = drift
};

Test(mix, ends_with_the_mean_where_ranks_differ)
{
    errand e = {.rows = 8,
                .settings = "mix=drifting rate=1e-30 steps=6 batch=2 replica_every=1 "
                            "checkpoint_every=1"};

    expect_ok(tally_register_mix(&drifting));
    expect_fail(tally_register_mix(&drifting), OPTION, "mix drifting is already there");
    expect_ok(errand_run(&e, "sim:ranks=3"));
    for (int r = 0; r < 3; r++) /* 1 after step 4, then 1 + 2 r on rank r */
        for (size_t i = 0; i < ERRAND_LENGTH; i++)
            cr_assert(epsilon_eq(dbl, (double)e.rank[r].w[i], 3, 1e-5));
    for (int r = 0; r < 3; r++) /* each went on from its own in between */
        cr_assert(epsilon_eq(dbl, (double)e.rank[r].call[5].at[0], 1 + r, 1e-5));
    errand_close(&e);
}

Test(mix, that_hides_a_difference_is_found_out)
{
    errand e = {.rows = 8, .settings = "mix=silent steps=6 batch=2 replica_every=1"};

    expect_ok(tally_register_mix(&silent));
    expect_fail(errand_run(&e, "sim:ranks=3"), MISMATCH, "hold different weights than");
    errand_close(&e);
}

Test(mix, is_for_lockstep)
{
    errand e = {.rows = 8, .settings = "mix=drifting trainer=server steps=6 batch=2"};

    expect_ok(tally_register_mix(&drifting));
    expect_fail(errand_run(&e, "sim:ranks=3"), OPTION,
                "mix drifting cannot be used with --trainer server");
    errand_close(&e);
}

Test(mix, nobody_differs_without_one)
{
    tally_mix none = {0};

    cr_assert(not(tally_mix_differs(&none, 1)));
}

Test(mix, must_mix)
{
    const tally_mix_ops idle = {
        .about = {.name = "idle", .brief = "", .paper = ""}
    };

    expect_fail(tally_register_mix(&idle), OPTION, "mix idle has no `mix` callback");
}

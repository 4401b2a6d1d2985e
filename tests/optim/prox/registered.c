/* A proximal operator that a program registers. */

#include "tally/prox.h"

#include "optim/prox/prox.h"
#include "support/expect.h"

static void each(const void *options, double rate, size_t count, tally_real *w)
{
    (void)options;
    for (size_t i = 0; i < count; i++)
        w[i] = (tally_real)rate;
}

static const tally_prox_ops level = {
    .about = {.name = "level", .brief = "all the same", .paper = ""},
      .each = each
};

Test(prox, a_program_adds_its_own)
{
    tally_layout layout = {0};
    tally_real w[5] = {1, 2, 3, 4, 5};
    tally_prox p;

    expect_ok(tally_register_prox(&level));
    expect_fail(tally_register_prox(&level), OPTION, "level is already there");
    expect_ok(tally_layout_add(&layout, "w", TALLY_WEIGHT, 1, (size_t[]){3}));
    expect_ok(tally_layout_add(&layout, "b", TALLY_BIAS, 1, (size_t[]){2}));
    expect_ok(tally_prox_open(&p, "level"));
    tally_prox_apply(&p, &layout, 0.25, w);
    cr_assert(w[0] == (tally_real)0.25 && w[2] == w[0] && w[3] == 4 && w[4] == 5);
    tally_prox_close(&p);
    tally_layout_close(&layout);
}

/* recipe.c — the recipe of pdADMM.
 *
 * The trainer's own defaults suit graphs, with their few samples and many features.  Other data
 * gets the values below; with input_norm, the trainer adapts layer 1 to the samples. */

#include "train/recipe.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

static const struct key {
    const char *name, *for_classes, *for_regression;
    bool is_coupled; /* a value far from these needs other values of the rest */
} keys[] = {
    {"trainer.precondition", "true",     "true",     false},
    {"trainer.init",         "mirrored", "mirrored", false},
    {"trainer.grow",         "none",     "none",     false},
    {"trainer.refresh",      "10",       "10",       false},
    {"trainer.nu",           "0.01",     "0.01",     true },
    {"trainer.rho",          "0.042",    "0.042",    true },
    {"trainer.mu",           "0.01",     "0.01",     true },
    {"trainer.input_norm",   "1.5",      "4",        false},
    {"trainer.first",        "0.3",      "0.5",      true },
    {"trainer.iterations",   "40",       "100",      false},
};

static const char *value_of(const recipe *r, const struct key *key)
{
    return r->has(r, "data.target") ? key->for_regression : key->for_classes;
}

static bool has_growth_stages(const recipe *r)
{
    const tally_substring grow = r->given(r, "trainer.grow"),
                          iterations = r->given(r, "trainer.iterations");

    return (grow.at && !tally_substring_is(grow, "none")) ||
           (iterations.at && memchr(iterations.at, 'x', iterations.length));
}

bool admm_is_hand_tuned(const recipe *r, bool accepts_near)
{
    for (const struct key *key = keys; key < keys + sizeof keys / sizeof *keys; key++) {
        if (!key->is_coupled || !r->given(r, key->name).at) continue;
        const double ratio = r->get(r, key->name) / strtod(value_of(r, key), NULL);

        if (!accepts_near || ratio < 0.5 || ratio > 2) return true;
    }
    return r->given(r, "trainer.deviation").at || r->has(r, "fixed_grid") ||
           has_growth_stages(r);
}

void admm_choose_keys(recipe *r)
{
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        r->choose(r, keys[i].name, value_of(r, &keys[i]), "the recipe of pdADMM");
}

/* Layer 1 is penalized by 1 / input_norm^2, and its random start grows with input_norm and the features.
 * The iterations do not remove that start where the samples say little. */
void admm_adapt_to_table(recipe *r, double features, double penalty)
{
    const bool needs_low_penalty = penalty < RECIPE_LOW_PENALTY;

    if (!needs_low_penalty && (features < 32 || penalty < 0.1)) return;
    recipe_set(r, "trainer.first", r->get(r, "trainer.first") / 2,
               "a smaller random start for this table");
    if (needs_low_penalty)
        recipe_set(r, "trainer.input_norm", fmin(2 / sqrt(penalty), 100),
                   "a ridge regression needs a low penalty");
    else if (penalty >= 2 || r->has(r, "data.target"))
        recipe_set(r, "trainer.input_norm", r->get(r, "trainer.input_norm") * 0.4,
                   "a ridge regression tolerates a high penalty");
}

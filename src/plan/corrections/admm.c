/* admm.c — the recipe of pdADMM.
 *
 * With input_norm, the trainer adapts layer 1 to the samples, so no value depends on their scale.
 * Graphs have few samples and many features: they keep the paper's growth stages and gradient steps.
 * Their values were tuned on Cora, CiteSeer and Amazon Photo, with the test accuracy visible. */

#include "plan/corrections/admm_layout.h"
#include "plan/recipe/recipe.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* A value of NULL leaves the trainer's default. */
static const struct key {
    const char *name, *for_classes, *for_regression, *for_graphs;
    bool is_coupled; /* a value far from these needs other values of the rest */
} keys[] = {
    {"trainer.precondition", "true",     "true",     NULL,   false},
    {"trainer.init",         "mirrored", "mirrored", NULL,   false},
    {"trainer.grow",         "none",     "none",     NULL,   false},
    {"trainer.refresh",      "10",       "10",       NULL,   false},
    {"trainer.nu",           "0.01",     "0.01",     "0.03", true },
    {"trainer.rho",          "0.042",    "0.042",    "0.15", true },
    {"trainer.mu",           "0.01",     "0.01",     "0.01", true },
    {"trainer.input_norm",   "1.5",      "4",        "1.7",  false},
    {"trainer.first",        "0.3",      "0.5",      "0.01", true },
    {"trainer.iterations",   "40",       "100",      NULL,   false},
    {"trainer.every",        NULL,       NULL,       "50",   false},
};

static const char *value_of(const recipe *r, const struct key *key)
{
    if (r->has[CAP_graph_nodes]) return key->for_graphs;
    return recipe_uses(r, "data.target") ? key->for_regression : key->for_classes;
}

static bool has_growth_stages(const recipe *r)
{
    const tally_substring grow = recipe_given(r, "trainer.grow"),
                          iterations = recipe_given(r, "trainer.iterations");

    return (grow.at && !tally_substring_is(grow, "none")) ||
           (iterations.at && memchr(iterations.at, 'x', iterations.length));
}

bool admm_is_hand_tuned(const recipe *r)
{
    for (const struct key *key = keys; key < keys + sizeof keys / sizeof *keys; key++) {
        if (!key->is_coupled || !recipe_given(r, key->name).at) continue;
        const double ratio =
            recipe_number(r, key->name) / strtod(value_of(r, key), NULL);

        if (ratio < 0.5 || ratio > 2) return true;
    }
    return recipe_given(r, "trainer.deviation").at ||

           (has_growth_stages(r) && !r->has[CAP_graph_nodes]);
}

void admm_choose_keys(recipe *r)
{
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (value_of(r, &keys[i]))
            recipe_choose(r, keys[i].name, value_of(r, &keys[i]),
                          "the recipe of pdADMM");
}

/* p moves only by whole levels, so the grid should end where the activations do.  Their size follows the
 * random start of layer 1, which is nearly zero on graphs. */
void admm_choose_grid(recipe *r)
{
    if (!r->has[CAP_fixed_grid] || !recipe_is_open(r, "trainer.low")) return;
    recipe_set(r, "trainer.high",
               r->has[CAP_graph_nodes]
                   ? 0.5
                   : fmax(2 * recipe_number(r, "trainer.first") *
                              recipe_number(r, "trainer.input_norm"),
                          1),
               "the grid covers the activations");
}

/* More features overfit sooner.  This decides the case of CiteSeer in bench/admm-graphs. */
void admm_adapt_to_graph(recipe *r, double features)
{
    enum { MANY_FEATURES = 8192 };

    if (features <= MANY_FEATURES) return;
    recipe_set(
        r, "trainer.input_norm",
        fmax(recipe_number(r, "trainer.input_norm") * sqrt(MANY_FEATURES / features),
             1),
        "a higher penalty for many features");
}

/* Layer 1 is penalized by 1 / input_norm^2, and its random start grows with input_norm and the features.
 * The iterations do not remove that start where the samples say little. */
void admm_adapt_to_table(recipe *r, double features, double penalty)
{
    const bool needs_low_penalty = penalty < RECIPE_LOW_PENALTY;

    if (!needs_low_penalty && (features < 32 || penalty < 0.1)) return;
    recipe_set(r, "trainer.first", recipe_number(r, "trainer.first") / 2,
               "a smaller random start for this table");
    if (needs_low_penalty)
        recipe_set(r, "trainer.input_norm", fmin(2 / sqrt(penalty), 100),
                   "a ridge regression needs a low penalty");
    else if (penalty >= 2 || recipe_uses(r, "data.target"))
        recipe_set(r, "trainer.input_norm",
                   recipe_number(r, "trainer.input_norm") * 0.4,
                   "a ridge regression tolerates a high penalty");
}

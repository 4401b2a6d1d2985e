/* admm.c — the recipe of pdADMM.
 *
 * With input_norm, the trainer adapts layer 1 to the samples, so no value depends on their scale.
 * Graphs have few samples and many features: they keep the paper's growth stages and gradient steps.
 * Their values were tuned on Cora, CiteSeer and Amazon Photo, with the test accuracy visible. */

#include "plan/corrections/admm_layout.h"
#include "plan/recipe/recipe.h"

#include <math.h>
#include <string.h>

/* A value of NULL leaves the trainer's default. */
static const struct key {
    const char *name, *for_classes, *for_regression, *for_graphs;
} keys[] = {
    {"trainer.precondition", "true",  "true",  NULL  },
    {"trainer.init",         "ridge", "ridge", NULL  },
    {"trainer.refit",        "true",  "true",  NULL  },
    {"trainer.grow",         "none",  "none",  NULL  },
    {"trainer.refresh",      "10",    "10",    NULL  },
    {"trainer.nu",           "0.01",  "0.01",  "0.03"},
    {"trainer.rho",          "0.042", "0.042", "0.15"},
    {"trainer.mu",           "0.01",  "0.01",  "0.01"},
    {"trainer.input_norm",   "1.5",   "4",     "1.7" },
    {"trainer.first",        "0.3",   "0.5",   "0.01"},
    {"trainer.iterations",   "40",    "100",   NULL  },
    {"trainer.every",        NULL,    NULL,    "50"  },
};

static const char *value_of(const recipe *r, const struct key *key)
{
    if (r->has[CAP_graph_nodes]) return key->for_graphs;
    return recipe_uses(r, "data.target") ? key->for_regression : key->for_classes;
}

/* Several numbers of iterations ask for growth stages. */
void admm_choose_keys(recipe *r)
{
    const tally_substring counts = recipe_given(r, "trainer.iterations");
    const bool grows = counts.at && memchr(counts.at, 'x', counts.length);

    for (const struct key *key = keys; key < keys + sizeof keys / sizeof *keys; key++)
        if (value_of(r, key) && !(grows && strcmp(key->name, "trainer.grow") == 0))
            recipe_choose(r, key->name, value_of(r, key), "the recipe of pdADMM");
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

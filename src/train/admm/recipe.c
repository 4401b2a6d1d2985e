/* recipe.c — the recipe of pdADMM.
 *
 * The trainer's own defaults suit graphs, with their few samples and many features.  Other data
 * gets the values below; with input_norm, the trainer adapts layer 1 to the samples. */

#include "train/recipe.h"

#include <string.h>

static const struct key {
    const char *name, *for_classes, *for_regression;
} keys[] = {
    {"trainer.precondition", "true",     "true"    },
    {"trainer.init",         "mirrored", "mirrored"},
    {"trainer.grow",         "none",     "none"    },
    {"trainer.refresh",      "10",       "10"      },
    {"trainer.nu",           "0.01",     "0.01"    },
    {"trainer.rho",          "0.042",    "0.042"   },
    {"trainer.mu",           "0.01",     "0.01"    },
    {"trainer.input_norm",   "1.5",      "4"       },
    {"trainer.first",        "0.3",      "0.5"     },
    {"trainer.iterations",   "40",       "100"     },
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

bool admm_is_hand_tuned(const recipe *r)
{
    static const char *const tuned[] = {"trainer.nu", "trainer.rho", "trainer.mu",
                                        "trainer.deviation", "trainer.first"};

    for (size_t i = 0; i < sizeof tuned / sizeof *tuned; i++)
        if (r->given(r, tuned[i]).at) return true;
    return r->has(r, "fixed_grid") || has_growth_stages(r);
}

void admm_choose_keys(recipe *r)
{
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        r->choose(r, keys[i].name, value_of(r, &keys[i]), "the recipe of pdADMM");
}

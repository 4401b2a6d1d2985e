/* recipe_admm.c — the derived recipe of pdADMM.
 *
 * The trainer's own defaults suit graphs, with their few samples and many features.  Other data
 * gets the values below; with input_norm, the trainer adapts layer 1 to the samples. */

#include "run/config/precedence.h"
#include "run/config/recipe_mode.h"

#include <stdio.h>
#include <string.h>

#define COMMON_KEYS                                                                    \
    "admm:method=pdadmm,precondition=true,init=mirrored,grow=none,refresh=10,nu=0.01,rho=0.042,mu=0.01,"

static const char for_classes[] = COMMON_KEYS "input_norm=1.5,first=0.3,iterations=40";
static const char for_regression[] =
    COMMON_KEYS "input_norm=4,first=0.5,iterations=100";

/* The text from the value of a key on, or NULL if the user has not given it. */
static const char *given_key(const settings *s, const char *key)
{
    const setting *spec = tally_settings_winner(s, "trainer");
    char name[TALLY_NAME_MOST];

    snprintf(name, sizeof name, "trainer.%s", key);
    const setting *own = tally_settings_winner(s, name);

    if (own) return own->value;
    if (!spec || tally_settings_strategy(s, "trainer")) return NULL;
    snprintf(name, sizeof name, "%s=", key);
    const char *pair = strstr(spec->value, name);

    return pair ? pair + strlen(name) : NULL;
}

/* These values were chosen for the fixed defaults of the others. */
static bool is_hand_tuned(const settings *s)
{
    static const char *const keys[] = {"nu", "rho", "mu", "deviation", "first"};
    const char *grow = given_key(s, "grow"), *iterations = given_key(s, "iterations");

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (given_key(s, keys[i])) return true;
    return tally_selection_has(&s->selection, "fixed_grid") ||
           (grow && strncmp(grow, "none", 4) != 0) ||
           (iterations && iterations[strcspn(iterations, "x,")] == 'x');
}

static bool was_stored_with_fixed_defaults(const settings *s)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->at[i].origin == TALLY_FROM_MANIFEST &&
            strcmp(s->at[i].name, "trainer") == 0)
            return !strstr(s->at[i].value, "input_norm=") ||
                   strstr(s->at[i].value, "input_norm=0,");
    return false;
}

/* A resolved spec always names its variant, and so stays as it is. */
const char *recipe_admm_trainer(const settings *s)
{
    const tally_selection *chosen = &s->selection;

    if (!tally_selection_has(chosen, "parallel_admm") || given_key(s, "variant") ||
        was_stored_with_fixed_defaults(s))
        return NULL;
    if (s->resolved->recipe == RECIPE_AUTO &&
        (tally_selection_has(chosen, "graph_nodes") || is_hand_tuned(s)))
        return NULL;
    return tally_selection_has(chosen, "data.target") ? for_regression : for_classes;
}

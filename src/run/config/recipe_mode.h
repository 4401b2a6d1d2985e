/* recipe_mode.h — how much of a run's recipe is derived, and the components that it then has.
 * run/recipe adds the numbers once the data is open. */

#ifndef TALLY_RUN_CONFIG_RECIPE_MODE_H
#define TALLY_RUN_CONFIG_RECIPE_MODE_H

#include "run/config/selection.h"

/* The values of --recipe. */
enum { RECIPE_FIXED, RECIPE_AUTO, RECIPE_DERIVED };

/* All zero: the fixed defaults. */
typedef struct recipe_mode {
    bool is_undecided;       /* while the options are resolved for recipe_mode_choose */
    bool derives;            /* every value that is not given */
    bool limits_batch;       /* of a run whose optimizer or learning rate is given */
    bool limits_rate;        /* of momentum SGD */
    bool is_table;           /* it has the base recipe of a table, under any strategy */
    bool ends_rounds;        /* the strategy's mix has a last round of its own kind */
    bool chooses_batch_norm; /* the model does not say whether it is synchronized */
    bool keeps_model_optimizer; /* instead of the strategy's */
    /* These replace the defaults; NULL: they stay. */
    const char *optimizer, *schedule, *consistency;
    const char *trainer; /* replaces the strategy's; given keys are added to it */
} recipe_mode;

struct settings;

/* s: resolved with the fixed defaults. */
recipe_mode recipe_mode_choose(const struct settings *s);

/* The default that the mode gives to an option, or NULL. */
const char *recipe_mode_default(const recipe_mode *mode, const char *option);

#endif

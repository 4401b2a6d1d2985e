/* recipe_differences.h — where a run's recipe differs from all-reduce's. */

#ifndef TALLY_RUN_HEALTH_RECIPE_DIFFERENCES_H
#define TALLY_RUN_HEALTH_RECIPE_DIFFERENCES_H

#include "tally/run.h"

#include <stdio.h>

/* Continues the line `recipe` of a new run with those options.  Local. */
void run_print_recipe_differences(FILE *to, const tally_run *run);

#endif

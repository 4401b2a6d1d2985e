/* messages.h — the recipe's rules for the messages of a synchronous run. */

#ifndef TALLY_RUN_RECIPE_MESSAGES_H
#define TALLY_RUN_RECIPE_MESSAGES_H

#include "run/plan/job.h"

/* Whether they may set this option of a resolved run. */
bool recipe_messages_set(const tally_run *run, const char *option);

void recipe_choose_messages(recipe_job *j);

#endif

/* recipe.h — the values of a run that follow from its data, model, strategy and ranks.
 *
 *     run/config/recipe_mode.c   what is derived, the optimizer and the schedule
 *     job.c                      the facts that the rules read, and how they set a value
 *     rules.c                    the rules, as in docs/training/defaults.md
 *     messages.c                 those for buckets and replies
 *     precision.c                whether the precision is auto or float
 *     handover.c                 from a command, or a stored run, to the ranks
 *
 * A run stores these values like any other option.  All functions are local. */

#ifndef TALLY_RUN_RECIPE_RECIPE_H
#define TALLY_RUN_RECIPE_RECIPE_H

#include "tally/run.h"

#include <jansson.h>

/* Sets what nobody has set.  The data must be open. */
tally_status recipe_apply(tally_run *run);

/* Only the rules for a strategy's rounds, for a resolved run without data. */
tally_status recipe_adapt_rounds(tally_run *run, uint64_t steps);

/* Warns if the job is too small for its ranks.  The run must be open. */
void recipe_warn(const tally_run *run);

/* How the recipe has arrived at the value of an option; NULL if it has not set it. */
const char *recipe_reason(const tally_run *run, const char *option);

/* For a new run of the program, before it is resolved: --recipe auto, unless one is given. */
tally_status recipe_set_default(tally_run *run);

/* For the same run once it is resolved: --precision auto, unless one is given or the run needs
 * float.  Resolves it again. */
tally_status recipe_set_precision(tally_run *run);

/* Why that function has chosen auto or float; NULL if it has not chosen. */
const char *recipe_precision_reason(const tally_run *given);

/* Prepares the resolved options of `given` for another run that will open the data: those that
 * the recipe may set become null, followed by the keys that were given for them. */
tally_status recipe_leave_open(const tally_run *given, json_t *options);

/* *options <- all resolved options of `given`, prepared so.  The caller owns them, also after a
 * failure. */
tally_status recipe_hand_over(const tally_run *given, json_t **options);

/* For a run that has taken such options and then found a folder to resume: the open ones get
 * their stored values. */
tally_status recipe_recall(tally_run *run, const json_t *options);

/* For a run that has read its manifest: repeating its strategy changes no derived value. */
void recipe_keep_stored(tally_run *run);

#endif

/* evaluation.h — how right a model is, as a table for people and as JSON. */

#ifndef TALLY_TOOLS_CONSOLE_EVALUATION_H
#define TALLY_TOOLS_CONSOLE_EVALUATION_H

#include "run/evaluation.h"

#include <stdio.h>

/* Rows: what samples are; columns: what they are taken for. */
void cli_evaluation_print(FILE *to, const tally_evaluation *v);

/* Writes OUT/verdict.json of a run that has ended, over its test rows, or else those held
 * out: what `tally eval --json` says of them.  What cannot be counted or written costs the
 * file alone, and a warning.  Collective. */
void cli_evaluation_save(tally_run *run);

/* Adds "classes" and "confusion", or "r2" and "mean_absolute_error".  TALLY_MEMORY. */
tally_status cli_evaluation_json(json_t *to, const tally_evaluation *v);

#endif

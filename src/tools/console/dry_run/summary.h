/* summary.h — the options of a dry run, for a person or as a run file.
 *
 * given: what the user said, resolved.  options: the same as JSON, with null for the defaults
 * that depend on the data. */

#ifndef TALLY_CLI_SUMMARY_H
#define TALLY_CLI_SUMMARY_H

#include "tally/run.h"

#include "plan/request/settings.h"

#include <jansson.h>
#include <stdio.h>

/* The main options and those that differ from their defaults, as flags.  opened: the run, as
 * far as it was opened. */
void cli_summary_print(FILE *to, const settings *given, const json_t *options,
                       const tally_run *opened);

/* Every option that the run reads, under the name of its flag. */
void cli_summary_print_run_file(FILE *to, const settings *given, json_t *options,
                                const tally_run *opened);

#endif

/* usage.h — a run's bytes and seconds by purpose, for people and as JSON. */

#ifndef TALLY_TOOLS_CONSOLE_COST_USAGE_H
#define TALLY_TOOLS_CONSOLE_COST_USAGE_H

#include "tally/run.h"

#include <jansson.h>
#include <stdio.h>

/* Null for a run that has not trained to its end. */
json_t *cli_usage_traffic_json(const tally_run *run);
json_t *cli_usage_time_json(const tally_run *run);

/* Prints a line for each, if several ranks have trained to the end.  span: follows each total. */
void cli_usage_print(FILE *to, const tally_run *run, const char *span);

#endif

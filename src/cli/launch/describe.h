/* describe.h — a plan in words. */

#ifndef TALLY_CLI_LAUNCH_DESCRIBE_H
#define TALLY_CLI_LAUNCH_DESCRIBE_H

#include "cli/launch/plan.h"

#include <stdio.h>

/* The rest of a line, about the ranks and threads of -n auto. */
void describe_placement(FILE *out, const launch_plan *p);

/* Prints a line for each decision of the plan on standard output, for --dry-run. */
void describe_plan(const launch_plan *p);

#endif

/* mistakes.h — explains a misplaced or misspelled word before the launcher starts. */

#ifndef TALLY_CLI_LAUNCH_USAGE_MISTAKES_H
#define TALLY_CLI_LAUNCH_USAGE_MISTAKES_H

#include "cli/launch/plan.h"

/* Returns TALLY_OPTION if the launcher rejects one of the options, or train one of the launcher's. */
tally_status mistakes_check_options(const launch_plan *p);

/* Returns TALLY_OPTION if the program cannot start.  Only warns if other hosts may have it. */
tally_status mistakes_check_program(const launch_plan *p);

#endif

/* help.h — `tally help` and `tally train --help`, from the tables. */

#ifndef TALLY_CLI_HELP_H
#define TALLY_CLI_HELP_H

#include "tools/console/arguments.h"

#include <stdio.h>

/* The command's own flags, one a line. */
void cli_help_flags(FILE *to, const cli_flag *flags);

/* A table of options of the command's own, one a line. */
void cli_help_options(FILE *to, const tally_option *options);

/* The common options of a run, or all in groups; then the command's own flags. */
void cli_help_train(FILE *to, const cli_flag *flags, bool all);

/* Group i, NULL past the end, and its options' names, ending with NULL. */
const char *cli_help_group(size_t i, const char *const **names);

#endif

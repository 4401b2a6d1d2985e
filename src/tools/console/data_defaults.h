/* data_defaults.h — the part of `tally train --help` on defaults that depend on the data. */

#ifndef TALLY_CLI_DATA_DEFAULTS_H
#define TALLY_CLI_DATA_DEFAULTS_H

#include <stdio.h>

/* Whether the help calls the default of the option with this stored name derived. */
bool cli_data_defaults_has(const char *option);

void cli_data_defaults_print(FILE *to);

#endif

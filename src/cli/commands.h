/* commands.h — the commands of the program `tally`, and its own path. */

#ifndef TALLY_CLI_COMMANDS_H
#define TALLY_CLI_COMMANDS_H

#include "tools/console/command.h"

/* In the order of `tally help`; ends with NULL. */
extern const cli_command *const cli_commands[];

/* program[TALLY_PATH_MOST] <- the path of this executable. */
tally_status cli_find_executable(char *program);

#endif

/* credentials.h — keeps the credentials in the environment from reaching other hosts. */

#ifndef TALLY_CLI_LAUNCH_REMOTE_CREDENTIALS_H
#define TALLY_CLI_LAUNCH_REMOTE_CREDENTIALS_H

#include "cli/launch/launcher.h"

/* Whether an entry NAME=VALUE of the environment is a credential, or contains one. */
bool credentials_are_in(const char *entry);

/* For a program that passes its whole environment on: appends the options of env(1) that remove
 * the credentials, except those that the user has told the launcher to pass. */
void credentials_unset(const mpi_launcher *l, command_line *c);

#endif

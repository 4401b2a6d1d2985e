/* credentials.h — keeps the credentials in the environment from reaching other hosts. */

#ifndef TALLY_CLI_LAUNCH_REMOTE_CREDENTIALS_H
#define TALLY_CLI_LAUNCH_REMOTE_CREDENTIALS_H

#include "cli/launch/launcher.h"

/* Whether an entry NAME=VALUE of the environment is a credential, or contains one. */
bool credentials_are_in(const char *entry);

/* Appends the options of env(1) that remove the credentials, except those that an option for the
 * launcher names. */
void credentials_unset(const mpi_launcher *l, command_line *c);

/* Appends env with those options, if there are any.  Any launcher or remote shell may pass its
 * environment on, so each is started this way. */
void credentials_withhold(const mpi_launcher *l, command_line *c);

#endif

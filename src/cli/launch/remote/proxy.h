/* proxy.h — `tally launch --shell`, which mpirun calls in place of the remote shell. */

#ifndef TALLY_CLI_LAUNCH_REMOTE_PROXY_H
#define TALLY_CLI_LAUNCH_REMOTE_PROXY_H

#include "tally/status.h"

#include <stddef.h>

/* The variables of shell_proxy_variables. */
#define PROXY_COMMAND "TALLY_LAUNCH_SHELL"
#define PROXY_LOGINS  "TALLY_LAUNCH_LOGINS"
#define PROXY_PREFIX  "TALLY_LAUNCH_PREFIX"
#define PROXY_HYDRA   "TALLY_LAUNCH_HYDRA"

/* words: [FLAGS] HOST COMMAND.  Returns only after a failure. */
tally_status shell_proxy(size_t count, char *const *words);

#endif

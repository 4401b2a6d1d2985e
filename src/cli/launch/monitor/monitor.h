/* monitor.h — runs mpirun, forwards signals to it, limits its waits and explains its failures. */

#ifndef TALLY_CLI_LAUNCH_MONITOR_H
#define TALLY_CLI_LAUNCH_MONITOR_H

#include "cli/launch/plan.h"

/* *code <- the exit code of the job. */
tally_status monitor_run(const launch_plan *p, const command_line *command, int *code);

/* `tally launch --status NAME=VALUE`: sends SIGUSR2 to this host's ranks with that variable. */
tally_status monitor_status(char *const *words);

#endif

/* processes.h — the processes of a launch on this host, as /proc shows them. */

#ifndef TALLY_CLI_LAUNCH_MONITOR_PROCESSES_H
#define TALLY_CLI_LAUNCH_MONITOR_PROCESSES_H

#include <sys/types.h>

/* The process that passes signals on to the ranks: this one, or the first below it that catches
 * SIGUSR1.  Intel's mpirun and many of a site's own are scripts, which the signal would end.
 * Returns 0 if there is none yet. */
pid_t processes_find_launcher(pid_t started);

bool processes_catches(pid_t pid, int number);

/* Sends the signal to Hydra's ranks on this host that catch it, and whose environment has this entry
 * NAME=VALUE.  Returns whether the host has any rank. */
bool processes_signal_ranks(const char *entry, int number);

/* Whether the process has no children left, and waits for a lock.  A launcher that waits for ranks on
 * other hosts does so in poll. */
bool processes_is_blocked(pid_t pid);

#endif

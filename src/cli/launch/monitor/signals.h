/* signals.h — what signals ask of the launcher, plain or elastic.
 *
 * The first SIGINT, SIGTERM, SIGHUP or SIGUSR1 asks to save and stop.  A further SIGINT, or the same
 * signal again, forces the end.  SIGHUP never does: a closed terminal sends several. */

#ifndef TALLY_CLI_LAUNCH_MONITOR_SIGNALS_H
#define TALLY_CLI_LAUNCH_MONITOR_SIGNALS_H

/* Catches those four and SIGUSR2, and ignores SIGPIPE. */
void signals_catch(void);

/* Catches a signal for signals_take alone: it does not ask to stop. */
void signals_record(int number);

/* Whether the signal has arrived since the last call. */
bool signals_take(int number);

/* The signal that has asked to stop, and the one that has forced the end; or 0. */
int signals_stop(void);
int signals_forced(void);

/* Before the fetch of --sync: a forced end, now or later, exits with 128 + its signal. */
void signals_begin_fetch(void);

#endif

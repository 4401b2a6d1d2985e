/* running_clock.h — the clock of all timeouts, which stands still while this process is suspended.
 *
 * A process that did not run has not listened, so it must not blame others for that time.  No
 * signal announces every kind of suspension, but each leaves a gap between two readings of the
 * clock.  So while a timeout runs, some thread must read the clock every TALLY_CLOCK_TICK_MS.
 * Durations that are reported come from clock.h.  Thread-safe, but not for signal handlers. */

#ifndef TALLY_BASE_RUNNING_CLOCK_H
#define TALLY_BASE_RUNNING_CLOCK_H

enum { TALLY_CLOCK_TICK_MS = 100 };

/* Seconds from an arbitrary origin. */
double tally_running_seconds(void);

/* The same, for a caller that has just read the monotonic clock or its coarse variant. */
double tally_running_seconds_at(double monotonic);

/* How much of the last `seconds` of wall time this process has run. */
double tally_running_part(double seconds);

/* The milliseconds to sleep on the way to tally_running_seconds() = due: at most a tick. */
int tally_running_sleep_ms(double due);

#endif

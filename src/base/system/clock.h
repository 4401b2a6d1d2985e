/* clock.h — time since this process began, and of a processor. */

#ifndef TALLY_BASE_CLOCK_H
#define TALLY_BASE_CLOCK_H

/* Seconds since the kernel started this process (to 1/100 s); 0 when it cannot be told.
 */
double tally_process_seconds(void);

/* Seconds of a processor that this thread has had; 0 when it cannot be told. */
double tally_thread_seconds(void);

/* Adds to them what another process has computed while this thread waited for it. */
void tally_thread_seconds_add(double seconds);

/* Seconds on the monotonic clock, from an arbitrary origin. */
double tally_monotonic_seconds(void);

#endif

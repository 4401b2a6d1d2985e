/* watch_loans.h — the communicators that use the watchdog of the one that they were split from.
 *
 * A program may keep such a communicator for longer than the job that owns the watchdog.  All calls are local. */

#ifndef TALLY_COMM_WATCH_LOANS_H
#define TALLY_COMM_WATCH_LOANS_H

#include "tally/comm.h"

/* Gives `sub` the watchdog of c, if that has one. */
tally_status watch_loans_lend(const tally_comm *c, tally_comm *sub);

/* Precedes the end of a communicator. */
void watch_loans_forget(const tally_comm *sub);

/* Precedes the end of a watchdog: takes it from all that have borrowed it. */
void watch_loans_recall(const struct tally_watch *watch);

#endif

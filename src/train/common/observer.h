/* observer.h — messages to the user of a run. */

#ifndef TALLY_TRAIN_COMMON_OBSERVER_H
#define TALLY_TRAIN_COMMON_OBSERVER_H

#include "tally/run.h"

/* On rank 0, these pass a message to run->observer, if it has that callback.  Local. */
void run_say(const tally_run *run, const char *format, ...) TALLY_PRINTF(2, 3);
void run_warn(const tally_run *run, const char *format, ...) TALLY_PRINTF(2, 3);

/* A warning about saved state that the run continues without. */
void run_alarm(const tally_run *run, const char *format, ...) TALLY_PRINTF(2, 3);

#endif

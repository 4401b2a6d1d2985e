/* live.h — the event file in which TensorBoard follows a running job.
 *
 * It is a copy of metrics.jsonl that nothing in Tally reads, so no failure to write it ends a run. */

#ifndef TALLY_RUN_METRICS_LIVE_H
#define TALLY_RUN_METRICS_LIVE_H

#include <stdint.h>
#include <stdio.h>

/* Creates a new file in FOLDER/tensorboard for a run that continues after `step`; NULL if that
 * fails.  *is_first: the folder had no events, so the caller has to add the earlier steps. */
FILE *live_events_open(const char *folder, uint64_t step, bool *is_first);

/* Adds a value at the current time.  Does nothing if file is NULL. */
void live_events_add(FILE *file, uint64_t step, const char *name, double value);

#endif

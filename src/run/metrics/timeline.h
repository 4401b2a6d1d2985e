/* timeline.h — what all ranks did when, as one file for Perfetto: the option trace. */

#ifndef TALLY_RUN_TIMELINE_H
#define TALLY_RUN_TIMELINE_H

#include "base/system/lock_file.h"
#include "run/outline.h"

typedef struct tally_timeline tally_timeline;

/* Makes sure that the file can be written, and keeps spans from now on.  Nothing
 * without the option.  Returns TALLY_FILE or TALLY_MEMORY.  Collective. */
tally_status tally_timeline_open(tally_timeline **timeline, const job_outline *job);

/* The spans of all ranks to the file.  Nothing where it was not opened.  Returns
 * TALLY_FILE, TALLY_MEMORY or TALLY_NETWORK, or TALLY_BUSY if another run has taken over the
 * lock, which may be NULL.  Collective. */
tally_status tally_timeline_write(const tally_timeline *timeline, tally_lock *lock);

void tally_timeline_close(tally_timeline *t); /* local */

#endif

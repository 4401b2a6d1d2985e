/* reconcile.h — gives all disks of a job the newest state of the run that it resumes. */

#ifndef TALLY_RUN_RESUME_RECONCILE_H
#define TALLY_RUN_RESUME_RECONCILE_H

#include "tally/comm.h"

/* Whether the ranks of this process reconcile: --sync distributes the run of an ordinary job itself. */
bool reconcile_is_needed(void);

/* Call it before any rank reads the run.  resume: a run folder or one of its checkpoints.  out: the
 * output folder, or NULL.  If the disks of an ordinary job agree, as a shared one does, nothing is
 * locked or written.  Returns TALLY_FILE if they hold different runs, lack a part of the newest
 * checkpoint, or differ in a dry run.  Collective; after a failure that is not agreed, the caller ends
 * the job. */
tally_status reconcile_disks(tally_comm *c, const char *resume, const char *out,
                             bool is_dry);

#endif

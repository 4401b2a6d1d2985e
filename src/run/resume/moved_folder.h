/* moved_folder.h — the run folder of a run whose rank 0 is on another host than the job's.
 *
 * job: all ranks, with the run's rank 0 first, and with their numbers in the job (comm/job_ranks.h).  Both
 * functions are collective over it, and copy nothing on a shared disk. */

#ifndef TALLY_RUN_RESUME_MOVED_FOLDER_H
#define TALLY_RUN_RESUME_MOVED_FOLDER_H

#include "tally/run.h"

/* Before the run opens its folder: gives its rank 0 the records of a resumed run.  Returns TALLY_BUSY if
 * the folder of a new run holds another on some disk. */
tally_status moved_folder_open(tally_run *run, tally_comm *job);

/* After the run has ended with `status` on all ranks: closes its folder, and copies the newest checkpoint,
 * OUT/best and the records to the disk of the job's rank 0.  Returns that status. */
tally_status moved_folder_close(tally_run *run, tally_comm *job, tally_status status);

#endif

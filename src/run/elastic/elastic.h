/* elastic.h — a rank's part in a run under `tally launch --elastic`.
 *
 *     elastic_open    tally_run_open    elastic_begin    tally_run_train    elastic_end
 *
 * The disks have been reconciled before, as for any resume (run/resume/reconcile.h).
 * Without a supervisor, they do nothing.  All are collective but the last two. */

#ifndef TALLY_RUN_ELASTIC_ELASTIC_H
#define TALLY_RUN_ELASTIC_ELASTIC_H

#include "plan/request/settings.h"
#include "run/elastic/copies.h"
#include "run/elastic/supervision.h"
#include "run/training/hooks.h"
#include "run/training/pacing.h"

/* Starts as {0}. */
typedef struct elastic_run {
    supervision supervisor;
    disks disks;
    file_transfer replication;
    copies copies;
    step_hook hook;
    bool in_background;             /* training does not wait for copies */
    double link_seconds, copy_time; /* what a copy takes, and when the last one began */
    uint64_t last_step; /* of the last checkpoint, or the first of this launch */
    double first_time;
    pacing_history saves; /* with their copies */
    bool restarts;        /* the run has stopped because its hosts change */
    /* The final status of the training ranks is known, so an idle rank must not wait for it. */
    bool has_final_status;
} elastic_run;

/* Finds the job's disks, and sets run->resume if the output folder holds a run.  o: the options that
 * the run will have. */
tally_status elastic_open(elastic_run *e, tally_run *run, const tally_config *o,
                          tally_comm *c);

/* Then turns on --reproducible in a new run, unless `given` has that option, snapshots or real
 * ranks, and tells the supervisor what decides the bits on this host. */
tally_status elastic_choose_kernels(const elastic_run *e, tally_run *run,
                                    const settings *given);

tally_status elastic_begin(elastic_run *e, tally_run *run);

/* trained: the result of tally_run_train.  Returns it, or TALLY_STOPPED on all ranks if the
 * run has stopped. */
tally_status elastic_end(elastic_run *e, tally_run *run, tally_status trained);

/* In place of both, on a rank that the run has left idle (run/auto/hosts.h).  If only one disk has
 * ranks that train, an idle one keeps the second copy. */
tally_status elastic_stand_by(elastic_run *e, tally_run *run);

/* Tells the supervisor of a failure, which MPI_Abort might hide from it. */
void elastic_report(const tally_comm *c, tally_status status);

void elastic_close(elastic_run *e);

#endif

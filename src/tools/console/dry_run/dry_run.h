/* dry_run.h — `tally train --dry-run`. */

#ifndef TALLY_CLI_DRY_RUN_H
#define TALLY_CLI_DRY_RUN_H

#include "tally/run.h"

#include "plan/method/micro_batches.h"
#include "plan/request/settings.h"

/* Everything is borrowed. */
typedef struct cli_dry_job {
    const settings *given;             /* what the user said; resolved */
    const char *resume;                /* a run folder, or NULL */
    const resumed_batch *stored_batch; /* of that run */
    bool ranks_assumed;                /* they come from cli_dry_run_ranks */
    bool quiet;
} cli_dry_job;

/* For a job whose number of ranks is not given: if it cannot start on one rank, warns and
 * returns the fewest on which it can.  Otherwise, or if no number helps, returns 0. */
uint64_t cli_dry_run_ranks(const cli_dry_job *job);

/* Fails as the run would before its first step; otherwise prints its options.  Writes no
 * file.  Collective. */
tally_status cli_dry_run(const cli_dry_job *job, tally_comm *c);

#endif

/* moved_folder.c — the run folder of a run whose rank 0 is on another host than the job's.
 *
 * The run writes to the disk of its own rank 0, but its user looks on the first host.  An elastic job
 * makes the last copy itself, and --sync copies the folder in both directions. */

#include "run/resume/moved_folder.h"

#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "run/checkpoint/folder.h"
#include "run/data/files.h"
#include "run/elastic/supervision.h"
#include "run/internals.h"
#include "run/resume/distribution.h"
#include "run/resume/reconcile.h"
#include "run/setup/setup.h"
#include "train/common/observer.h"

#include <stdio.h>

/* The last copy must not replace another run. */
static tally_status check_unused(tally_comm *job, const char *path)
{
    tally_folder *folder = NULL;
    const tally_status status = tally_folder_inspect(&folder, job, path, false);

    tally_folder_close(folder);
    return status;
}

tally_status moved_folder_open(tally_run *run, tally_comm *job)
{
    const run_internals *in = run_internals_of(run);
    const resume_point *p = &in->resume;

    if (!run->resume && !run->options->out) return TALLY_OK;
    TALLY_TRY(tally_agree(
        job, job->rank == 0 ? run_files_record(in->files, &run->source) : TALLY_OK));
    if (!run->resume) return check_unused(job, run->options->out);
    if (job->ops->spend || in->is_dry || !reconcile_is_needed()) return TALLY_OK;
    return reconcile_disks(job, run->resume, p->command ? p->folder : NULL, false);
}

static tally_status copy_to_first_host(tally_comm *job, const char *path)
{
    tally_folder *folder = NULL;
    file_transfer transfer = {0};
    chosen_checkpoint chosen;
    disks d = {0};

    TALLY_TRY(tally_folder_take(&folder, job, path));
    tally_status status = disks_open(&d, folder);

    if (!status && d.keepers && d.of_first_host)
        status = distribute_newest(&d, UINT64_MAX, DISTRIBUTE_WHOLE_FOLDER, &transfer,
                                   &chosen);
    /* After a failure of this rank alone, the others are still copying. */
    if (!status || tally_error_agreed()) {
        status = tally_agree(job, status);
        transfer_close(&transfer);
        disks_close(&d);
    }
    tally_folder_close(folder);
    return status;
}

/* *is_copied <- whether the first host has got the folder, or the run has none. */
static tally_status try_copy(tally_comm *job, char path[TALLY_PATH_MOST],
                             bool *is_copied)
{
    TALLY_TRY(comm_broadcast(job, 0, path, TALLY_PATH_MOST));
    const tally_status status = *path ? copy_to_first_host(job, path) : TALLY_OK;

    *is_copied = !status;
    return tally_error_agreed() ? TALLY_OK : status;
}

tally_status moved_folder_close(tally_run *run, tally_comm *job, tally_status status)
{
    char path[TALLY_PATH_MOST] = "";
    bool is_copied = false;
    tally_error error;

    if (job->ops->spend || run_internals_of(run)->is_dry || supervision_find().launch ||
        !reconcile_is_needed() || (status && status != TALLY_STOPPED))
        return status;
    tally_error_save(&error);
    if (run->folder) snprintf(path, sizeof path, "%s", tally_folder_path(run->folder));
    run_close_records(run);
    if (!job->ragged) TALLY_TRY(try_copy(job, path, &is_copied));
    if (job->rank == 0 && *path && !is_copied)
        run_warn(run, "%s is on the disk of rank %d, and was not copied: %s", path,
                 tally_job_rank(job, 0),
                 job->ragged ? "a rank was lost" : tally_error_sentence());
    tally_error_restore(&error);
    return status;
}

/* records.c — opens the folder of a run, and resumes from it. */

#include "data/shards.h"
#include "parallel/partition/shards.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/manifest.h"
#include "run/checkpoint/model_copy.h"
#include "run/checkpoint/policy.h"
#include "run/checkpoint/rollback.h"
#include "run/data/files.h"
#include "run/data/order.h"
#include "run/health/warnings.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "run/setup/reference.h"
#include "run/setup/setup.h"

#include <stdio.h>
#include <stdlib.h>

/* Collective over the ranks that hold weights. */
static tally_status open_folder(tally_run *run, const char *path)
{
    char metrics[4096];

    snprintf(metrics, sizeof metrics, "%s/metrics.jsonl", path);
    TALLY_TRY(tally_rollback_open_folder(run, path));
    tally_warn_no_file_locks(run, path);
    if (run->resume) TALLY_TRY(tally_policy_resume(run));
    TALLY_TRY(tally_rollback_restore(run));
    if (!run->resume || run->step < run->steps) TALLY_TRY(run_write_manifest(run));
    tally_status status = TALLY_OK;
    if (run->comm->rank == 0 && tally_sampler_is_partitioned(&run->sampler))
        status = tally_shards_write(run->sampler.shards, path);
    if (run->comm->rank == 0 && !status && (!run->resume || run->step < run->steps))
        status = tally_model_copy_write(&run->net, path);
    if (run->comm->rank == 0 && !status)
        status = tally_metrics_open(&run->metrics, metrics, run->step);
    return tally_agree(run->crew, status);
}

static tally_status open_records(tally_run *run)
{
    const char *path = run->resume ? run->resume : run->options->out;

    if (!path) return tally_rollback_restore(run);
    TALLY_TRY(
        run->crew == run->comm
            ? open_folder(run, path)
            : tally_agree(run->comm, run->crew ? open_folder(run, path) : TALLY_OK));
    return run_has_private_files(run)
               ? tally_agree(run->comm,
                             run_files_save_private(run_internals_of(run)->files, path))
               : TALLY_OK;
}

tally_status run_open_records(tally_run *run)
{
    return run_open_with_reference(run, open_records);
}

static tally_status inspect_folder(tally_run *run, const char *path)
{
    TALLY_TRY(tally_folder_inspect(&run->folder, run->crew, path, run->resume != NULL));
    return run->resume ? tally_policy_resume(run) : TALLY_OK;
}

tally_status run_check_records(tally_run *run)
{
    const char *path = run->resume ? run->resume : run->options->out;

    if (!path) return TALLY_OK;
    return tally_agree(run->comm, run->crew ? inspect_folder(run, path) : TALLY_OK);
}

void run_close_records(tally_run *run)
{
    if (run->learner) {
        checkpoint_copy_clear(&run_internals_of(run)->deferred_best);
        free(run_internals_of(run)->snapshot_description);
    }
    tally_metrics_close(run->metrics);
    tally_folder_close(run->folder);
}

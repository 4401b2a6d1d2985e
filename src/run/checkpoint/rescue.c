/* rescue.c — saves the last state of a run whose folder has disappeared.
 *
 * A folder that was moved, deleted or replaced is not written to again, because the
 * path may belong to another run.  The manifest, the metrics and one checkpoint go into
 * OUT.rescued (or OUT.rescued-2, ...), which can be resumed. */

#include "run/checkpoint/rescue.h"

#include "base/file.h"
#include "base/status.h"
#include "data/messages/advice.h"
#include "run/checkpoint/best.h"
#include "run/checkpoint/manifest.h"
#include "run/metrics/metrics.h"

#include <stdio.h>

enum { MAX_FOLDERS = 100 };

/* Uses the first name that is free on every rank's file system. */
static tally_status open_beside(tally_run *run, const char *lost)
{
    tally_folder *fresh = NULL;
    tally_status status = TALLY_BUSY;
    char path[TALLY_PATH_MOST], number[16] = "";

    for (int i = 2; status == TALLY_BUSY && i < MAX_FOLDERS; i++) {
        TALLY_TRY(tally_path(path, "%s.rescued%s", lost, number));
        status = tally_folder_open(&fresh, run->crew, path, false);
        snprintf(number, sizeof number, "-%d", i);
    }
    TALLY_TRY(status);
    tally_folder_close(run->folder);
    run->folder = fresh;
    return TALLY_OK;
}

static tally_status save_beside(tally_run *run, const tally_checkpoint *what)
{
    char lost[TALLY_PATH_MOST], path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(lost, "%s", tally_folder_path(run->folder)));
    TALLY_TRY(open_beside(run, lost));
    TALLY_TRY(run_write_manifest(run));
    tally_best_describe(run);
    TALLY_TRY(tally_folder_save(run->folder, what, 1));
    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", tally_folder_path(run->folder)));
    if (run->metrics && !tally_metrics_move(run->metrics, path))
        (void)tally_metrics_open_events(run->metrics, tally_folder_path(run->folder),
                                        run->step);
    return TALLY_OK; /* the state is saved, with or without the metrics */
}

tally_status tally_rescue(tally_run *run, const tally_checkpoint *what)
{
    tally_error before, lost;

    tally_error_save(&before);
    tally_status status = tally_folder_check(run->folder);
    tally_error_save(&lost);
    if (!status) {
        tally_error_restore(&before);
        return TALLY_OK;
    }
    if (!tally_error_agreed()) return status; /* a rank was lost */
    if (status == TALLY_BUSY) return status;  /* another run continues this one */
    const bool is_own = tally_error_is_own();

    if (save_beside(run, what))
        status = TALLY_FAIL(
            FILE,
            "%.400s; the state of step %llu could not be saved in a new folder: "
            "%.400s",
            lost.sentence, (unsigned long long)what->step, tally_error_sentence());
    else
        status = TALLY_FAIL(
            FILE,
            "%.400s; the state of step %llu is saved: continue with --resume "
            "%s",
            lost.sentence, (unsigned long long)what->step,
            TALLY_QUOTED(tally_folder_path(run->folder)));
    tally_error_set_own(is_own);
    return tally_error_adopt(status, tally_error_sentence());
}

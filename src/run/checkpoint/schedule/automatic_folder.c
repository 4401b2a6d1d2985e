/* automatic_folder.c — the folder that a command without --output opens when it turns out to be long.
 *
 * Rank 0 chooses the name with mkdir, so no existing folder is used, and jobs that start in the same
 * second get different ones.  A name that another host cannot use is given up for the next place. */

#include "run/checkpoint/schedule/automatic_folder.h"

#include "base/system/directory.h"
#include "base/text.h"
#include "comm/comm.h"
#include "data/messages/advice.h"
#include "run/checkpoint/best.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/folder.h"
#include "run/checkpoint/policy.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "run/rows/sharded_table.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { WORKING_DIRECTORY, HOME_DIRECTORY, TEMPORARY_DIRECTORY, PLACES };

double automatic_folder_seconds(void)
{
    static const double long_seconds = 900;
    const char *text = getenv("TALLY_LONG_RUN_SECONDS");
    double seconds;

    return text && tally_text_real(text, &seconds) ? seconds : long_seconds;
}

static tally_status make_in(int place, const char *kind, char path[TALLY_PATH_MOST])
{
    const char *root = getenv(place == HOME_DIRECTORY ? "HOME" : "TMPDIR");
    const bool is_shared = place == TEMPORARY_DIRECTORY || !root || !*root;
    const time_t now = time(NULL);
    char date[32], number[16] = "";

    if (!root || !*root) root = "/tmp";
    if (place == WORKING_DIRECTORY) root = "";
    strftime(date, sizeof date, "%Y%m%d-%H%M%S", localtime_r(&now, &(struct tm){0}));
    for (int i = 2;; i++) {
        TALLY_TRY(tally_path(path, "%s%stally-%s-%s%s", root, *root ? "/" : "", kind,
                             date, number));
        if (mkdir(path, *root && is_shared ? S_IRWXU : ACCESSPERMS) == 0)
            return TALLY_OK;
        if (errno != EEXIST)
            return TALLY_FAIL(FILE, "cannot make the directory %s: %s", path,
                              strerror(errno));
        snprintf(number, sizeof number, "-%d", i);
    }
}

tally_status automatic_folder_make(const char *kind, char path[TALLY_PATH_MOST])
{
    tally_status status = TALLY_FILE;

    for (int place = 0; status && place < PLACES; place++)
        status = make_in(place, kind, path);
    return status;
}

static tally_status open_in(tally_run *run, int place)
{
    tally_comm *c = run->crew;
    char path[TALLY_PATH_MOST] = "";

    TALLY_TRY(tally_agree(c, c->rank == 0 ? make_in(place, "run", path) : TALLY_OK));
    TALLY_TRY(comm_broadcast(c, 0, path, sizeof path));
    const tally_status status = tally_folder_open(&run->folder, c, path, false);

    if (!status) return tally_agree(c, tally_settings_record(run->config, "out", path));
    if (c->rank == 0) tally_directory_remove(path);
    return status;
}

/* Makes what was saved for OUT/best a partial checkpoint again, which the folder does not keep. */
static tally_status withdraw(const tally_folder *f, uint64_t step)
{
    char path[TALLY_PATH_MOST], partial[TALLY_PATH_MOST];

    if (!tally_folder_is_keeper(f)) return TALLY_OK;
    TALLY_TRY(tally_checkpoint_path(path, f->path, step, ""));
    TALLY_TRY(tally_checkpoint_path(partial, f->path, step, ".partial"));
    TALLY_TRY(tally_rename(path, partial));
    tally_folder_remove_partial(f);
    return TALLY_OK;
}

/* Early stopping may end with a model from before the folder.  Only its weights are left, so it goes to
 * OUT/best, and is no checkpoint to resume. */
static tally_status save_chosen(tally_run *run)
{
    const chosen_model *chosen = &run_internals_of(run)->chosen;
    tally_part parts[TALLY_POLICY_PARTS];

    if (!run->options->early_stop || !run->best_step || run_has_sharded_table(run))
        return TALLY_OK;
    tally_checkpoint what = tally_policy_describe(run, parts);

    what.step = run->best_step;
    what.w = chosen->state->at[0];
    what.buffers = chosen->buffers;
    what.part_count = 0;
    tally_best_describe(run);
    TALLY_TRY(tally_folder_save(run->folder, &what, 1));
    run->folder->best = (tally_validated){run->best_step, run->best_loss};
    run->folder->pinned[TALLY_PINNED_BEST] = run->best_step;
    TALLY_TRY(tally_best_publish(run));
    return tally_agree(run->crew, withdraw(run->folder, run->best_step));
}

tally_status automatic_folder_open(tally_run *run)
{
    tally_status status = open_in(run, WORKING_DIRECTORY);

    for (int place = HOME_DIRECTORY;
         status && tally_error_agreed() && !run->folder && place < PLACES; place++)
        status = open_in(run, place);
    if (!status) status = run_begin_records(run);
    if (!status) status = save_chosen(run);
    if (status) {
        tally_metrics_close(run->metrics);
        tally_folder_close(run->folder);
        run->metrics = NULL;
        run->folder = NULL;
        return status;
    }
    tally_error_clear();
    /* --quiet must not hide it. */
    if (run->comm->rank == 0)
        fprintf(stderr, "%sthere is no --output, so this run is saved in %s\n",
                isatty(STDERR_FILENO) ? "\r\033[K" : "",
                TALLY_QUOTED(tally_folder_path(run->folder)));
    return TALLY_OK;
}

/* best.c — keeps the checkpoint with the lowest validation loss; early stopping.
 *
 *     OUT/best              hard links to that checkpoint's files, so it needs no
 *                           space until the checkpoint is deleted from checkpoints/
 *     OUT/best/score.json   {"step": 1234, "validate_loss": 0.25}, and after an early stop
 *                           its step as "stopped"
 *
 * The new folder is built beside the old one and renamed over it.  A kill in between
 * leaves one of them, or only the regular checkpoints. */

#include "run/checkpoint/best.h"

#include "tally/collective.h"

#include "base/allocation.h"
#include "base/text.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/rewind/location.h"
#include "run/checkpoint/rewind/rewind.h"
#include "run/internals.h"
#include "run/plan/request.h"
#include "train/observer.h"

#include <errno.h>
#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

typedef struct record {
    double loss;
    uint64_t step;    /* 0: there is none */
    uint64_t stopped; /* the step at which the run has stopped early, or 0 */
} record;

/* ---- the copy ---- */

static tally_status write_score(const char *folder, record best)
{
    char path[TALLY_PATH_MOST], text[160], stopped[48] = "";

    if (best.stopped)
        snprintf(stopped, sizeof stopped, ", \"stopped\": %llu",
                 (unsigned long long)best.stopped);
    int n =
        snprintf(text, sizeof text, "{\"step\": %llu, \"validate_loss\": %.17g%s}\n",
                 (unsigned long long)best.step, best.loss, stopped);

    TALLY_TRY(tally_path(path, "%s/score.json", folder));
    return tally_file_replace(path, text, (size_t)n);
}

static tally_status replace_best(const char *out, record best)
{
    char from[TALLY_PATH_MOST], staged[TALLY_PATH_MOST], old[TALLY_PATH_MOST],
        to[TALLY_PATH_MOST];

    if (location_has_foreign_best(out)) return TALLY_OK;
    TALLY_TRY(tally_checkpoint_path(from, out, best.step, ""));
    TALLY_TRY(tally_path(to, "%s/best", out));
    TALLY_TRY(tally_path(staged, "%s/best.partial", out));
    TALLY_TRY(tally_path(old, "%s/best.old.partial", out));
    tally_directory_remove(old);
    TALLY_TRY(rewind_link_files(from, staged));
    TALLY_TRY(write_score(staged, best));
    bool had_old = rename(to, old) == 0;
    if (!had_old && errno != ENOENT)
        return TALLY_FAIL(FILE, "cannot rename %s to %s: %s", to, old, strerror(errno));
    if (rename(staged, to) != 0) {
        const int why = errno;

        if (had_old) rename(old, to);
        return TALLY_FAIL(FILE, "cannot rename %s to %s: %s", staged, to,
                          strerror(why));
    }
    tally_directory_remove(old);
    return TALLY_OK;
}

/* If the folder was replaced, the next save reports it. */
static bool writes_best(const tally_run *run)
{
    return tally_folder_is_keeper(run->folder) &&
           tally_folder_check_lock(run->folder) == TALLY_OK;
}

static tally_status publish_best(const tally_run *run)
{
    const record best = {run->best_loss, run->best_step};

    return tally_agree(
        run->crew, writes_best(run) ? replace_best(tally_folder_path(run->folder), best)
                                    : TALLY_OK);
}

tally_status tally_best_flush(tally_run *run)
{
    checkpoint_copy *copy = &run_internals_of(run)->deferred_best;

    if (!copy->what.step) return TALLY_OK;
    const tally_status status =
        tally_folder_save(run->folder, &copy->what, run->options->keep);

    checkpoint_copy_clear(copy);
    return status ? status : publish_best(run);
}

/* ---- comparing losses ---- */

bool tally_best_improves(const tally_run *run)
{
    const double loss = run->result.validate_loss;

    return isfinite(loss) && (run->best_step == 0 || loss < run->best_loss);
}

static bool is_out_of_patience(const tally_run *run)
{
    const uint64_t patience = run->options->early_stop * run->steps_per_epoch;

    return patience && run->step < run->steps && run->step - run->best_step >= patience;
}

/* A checkpoint precedes the validation of its step, so it cannot tell that the run ends there. */
static tally_status record_stop(tally_run *run)
{
    const record best = {run->best_loss, run->best_step, run->step};
    char folder[TALLY_PATH_MOST];

    if (!run->folder) return TALLY_OK;
    TALLY_TRY(tally_best_flush(run));
    TALLY_TRY(tally_path(folder, "%s/best", tally_folder_path(run->folder)));
    const bool writes = writes_best(run) && location_is_checkpoint(folder);

    return tally_agree(run->crew, writes ? write_score(folder, best) : TALLY_OK);
}

/* A copy of this step's checkpoint is kept until the next save if it is the best. */
static void settle_candidate(tally_run *run)
{
    run_internals *in = run_internals_of(run);

    if (in->candidate_best.what.step == run->step && tally_best_improves(run)) {
        checkpoint_copy_clear(&in->deferred_best);
        in->deferred_best = in->candidate_best;
        in->candidate_best = (checkpoint_copy){0};
    }
    checkpoint_copy_clear(&in->candidate_best);
}

tally_status tally_best_update(tally_run *run, bool saved)
{
    settle_candidate(run);
    if (tally_best_improves(run)) {
        run->best_loss = run->result.validate_loss;
        run->best_step = run->step;
        return saved && run->folder ? publish_best(run) : TALLY_OK;
    }
    if (!is_out_of_patience(run)) return TALLY_OK;
    run->steps = run->step;
    run_say(run,
            "stopped early: the validation loss has not improved for %llu epoch%s; "
            "the best is %.4g, at step %llu%s",
            (unsigned long long)run->options->early_stop,
            tally_text_plural(run->options->early_stop), run->best_loss,
            (unsigned long long)run->best_step,
            run->folder ? "; that checkpoint is in best/" : "");
    return record_stop(run);
}

static record read_score(const char *out)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    size_t n;

    if (tally_path(path, "%s/best/score.json", out) || !tally_file_exists(path) ||
        tally_file_read(path, 4096, &text, &n))
        return (record){0};
    json_auto_t *json = json_loadb(text, n, 0, NULL);

    return (record){json_number_value(json_object_get(json, "validate_loss")),
                    (uint64_t)json_integer_value(json_object_get(json, "step")),
                    (uint64_t)json_integer_value(json_object_get(json, "stopped"))};
}

tally_status tally_best_resume(tally_run *run)
{
    record best = {0};

    if (run->crew->rank == 0) best = read_score(tally_folder_path(run->folder));
    TALLY_TRY(tally_broadcast(run->crew, 0, &best, sizeof best));
    if (best.step > run->step) return TALLY_OK; /* from a discarded later step */
    run->best_loss = best.loss;
    run->best_step = best.step;
    if (best.stopped != run->step || !is_out_of_patience(run) ||
        request_overrides(run, "epochs") || request_overrides(run, "steps"))
        return TALLY_OK;
    run->steps = run->step;
    run_say(run,
            "the run has stopped early at this step; to train on, raise --early-stop");
    return TALLY_OK;
}

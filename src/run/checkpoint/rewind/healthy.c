/* healthy.c — keeps the last checkpoint before the loss collapsed, and says how to go back to it.
 *
 * Only the step after a checkpoint measures the loss of its weights.  Until a later step has a
 * normal loss, the previous healthy checkpoint is therefore not pruned.  A checkpoint's description
 * holds the statistics of the loss as "health", and the steps to keep for good as "kept_steps". */

#include "run/checkpoint/rewind/healthy.h"

#include "base/declaration.h"
#include "base/mirror.h"
#include "base/strbuf.h"
#include "comm/comm.h"
#include "comm/transport/mpi/launcher.h"
#include "data/json.h"
#include "data/messages/advice.h"
#include "parallel/plugin/plugins.h"
#include "plan/request/settings.h"
#include "plan/resume/changes.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/retention/retention.h"
#include "run/checkpoint/rewind/rewind.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"
#include "train/common/observer.h"
#include "train/trainer.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct stored_health {
    loss_mean initial, recent;
    double best_window, lowest; /* INFINITY: not known */
    uint64_t healthy_step, advised_step;
    bool is_degraded;
} stored_health;

static run_outcome *outcome_of(const tally_run *run)
{
    return &run_internals_of(run)->outcome;
}

static uint64_t *healthy_step_of(const tally_run *run)
{
    return &run->folder->pinned[TALLY_PINNED_HEALTHY];
}

/* ---- in the description ---- */

static tally_status note_loss(void *context, uint64_t step, tally_reading line)
{
    double *last = context;

    (void)step;
    if (!*line.name) *last = isfinite(line.value) ? line.value : (double)INFINITY;
    return TALLY_OK;
}

/* Another loss has another scale. */
static tally_status read_health(const tally_folder *f, settings *s, stored_health *h)
{
    char path[TALLY_PATH_MOST];
    const json_t *json = json_object_get(f->loaded, "health");
    double reached = (double)INFINITY;
    bool exists;

    /* If the checkpoint has no statistics, the last logged loss stands in. */
    if (f->loaded_step && !json)
        TALLY_TRY(tally_metrics_visit_run(f->path, "train/loss", note_loss, &reached));
    *h = (stored_health){
        {tally_json_number_at(json, "initial_sum", 0),
         tally_json_number_at(json, "initial_count", 0)},
        {tally_json_number_at(json, "recent_sum",  0),
         tally_json_number_at(json, "recent_count",  0)},
        tally_json_number_at(json, "best_window", reached),
        tally_json_number_at(json, "lowest", reached),
        (uint64_t)json_integer_value(json_object_get(json, "healthy_step")),
        (uint64_t)json_integer_value(json_object_get(json, "advised_step"))
    };
    if (changes_has(s, f->loaded, "loss") || changes_has(s, f->loaded, "penalty") ||
        changes_has(s, f->loaded, "class_weights") || changes_has(s, f->loaded, "task"))
        *h = (stored_health){
            .best_window = HUGE_VAL, HUGE_VAL, h->healthy_step, h->advised_step};
    /* The previous one is pruned when this one has proved healthy. */
    TALLY_TRY(tally_checkpoint_path(path, f->path, h->healthy_step, ""));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (h->healthy_step && !exists) h->healthy_step = f->loaded_step;
    return TALLY_OK;
}

tally_status healthy_begin(tally_run *run)
{
    run_outcome *o = outcome_of(run);
    stored_health h = {0};

    if (!run->folder || run->step == 0) return TALLY_OK;
    TALLY_TRY(tally_agree(run->crew, run->crew->rank
                                         ? TALLY_OK
                                         : read_health(run->folder, run->config, &h)));
    TALLY_TRY(comm_broadcast(run->crew, 0, &h, sizeof h));
    o->initial = h.initial;
    o->recent = h.recent;
    o->best_window = h.best_window;
    o->lowest = h.lowest;
    o->advised_step = h.advised_step;
    o->unjudged_step = run->folder->loaded_step;
    *healthy_step_of(run) = h.healthy_step;
    /* With local steps the next loss is that of a whole round, which may already collapse. */
    if (!h.healthy_step && !run_outcome_is_degraded(o, run, NULL))
        *healthy_step_of(run) = run->folder->loaded_step;
    return TALLY_OK;
}

static void add_step(json_t *steps, uint64_t step)
{
    if (step) json_array_append_new(steps, json_integer((json_int_t)step));
}

/* Every disk must write the same manifest, so the numbers are those of one rank. */
tally_status healthy_describe(tally_run *run)
{
    run_outcome *o = outcome_of(run);
    tally_folder *f = run->folder;
    stored_health h = {o->initial,
                       o->recent,
                       o->best_window,
                       o->lowest,
                       *healthy_step_of(run),
                       o->advised_step,
                       run_outcome_is_degraded(o, run, NULL)};

    TALLY_TRY(comm_broadcast(run->crew, 0, &h, sizeof h));
    json_t *kept = json_array();

    add_step(kept, rewind_step(f->rewind));
    add_step(kept, h.advised_step);
    if (h.is_degraded) add_step(kept, h.healthy_step);
    json_object_set_new(f->description, TALLY_KEPT_STEPS_KEY, kept);
    json_object_set_new(
        f->description, "health",
        json_pack("{s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:I, s:I}", "initial_sum",
                  json_real(h.initial.sum), "initial_count", json_real(h.initial.count),
                  "recent_sum", json_real(h.recent.sum), "recent_count",
                  json_real(h.recent.count), "best_window", json_real(h.best_window),
                  "lowest", json_real(h.lowest), "healthy_step",
                  (json_int_t)h.healthy_step, "advised_step",
                  (json_int_t)h.advised_step));
    return TALLY_OK;
}

/* ---- the command that goes back ---- */

/* With the same learning rate, the run would collapse at the same step again.  A method without one
 * ends at the checkpoint. */
static void add_options(tally_strbuf *command, const tally_run *run,
                        const json_t *stored)
{
    const tally_config *o = run->options;
    const double rate = strtod(tally_description_option(stored, "rate"), NULL);
    char text[64];

    if (!tally_trainer_has(run->trainer, TALLY_STEPS_BY_RULE) &&
        tally_provides(&run->trainer->about, NULL, "full_batch")) {
        snprintf(text, sizeof text, " --steps %" PRIu64, *healthy_step_of(run));
        tally_strbuf_add_text(command, text);
        return;
    }
    if (o->steps != tally_description_count(stored, "steps") ||
        o->epochs != tally_description_count(stored, "epochs")) {
        snprintf(text, sizeof text, " --%s %" PRIu64, o->steps ? "steps" : "epochs",
                 o->steps ? o->steps : o->epochs);
        tally_strbuf_add_text(command, text);
    }
    snprintf(text, sizeof text, " --lr %.3g",
             rate > 0 ? fmin(rate, o->rate / 10) : o->rate / 10);
    tally_strbuf_add_text(command, text);
}

static void advise(tally_run *run)
{
    const uint64_t step = *healthy_step_of(run);
    const tally_comm *c = run->comm;
    char path[TALLY_PATH_MOST], launch[48] = "";
    json_auto_t *stored = NULL;
    TALLY_SCOPED_STRBUF command = {0};
    const plugin_file *plugin;

    outcome_of(run)->has_advised = true;
    outcome_of(run)->advised_step = step;
    if (c->rank != 0 || run->objective || !step || run_is_attacked(run) ||
        tally_checkpoint_path(path, run->folder->path, step, "") ||
        tally_description_find(&stored, path) || !stored)
        return;
    if (c->size > 1 && c->nodes == 1 && !run->options->ranks &&
        tally_launcher_present(getenv))
        snprintf(launch, sizeof launch, "launch -n %d ", c->size);
    tally_advice_add_word(&command, tally_mirror_original(path));
    add_options(&command, run, stored);
    for (size_t i = 0; (plugin = plugins_at(i)); i++) {
        tally_strbuf_add_text(&command, " --plugin ");
        tally_advice_add_word(&command, tally_mirror_original(plugin->path));
    }
    if (!command.failed)
        run_warn(run,
                 "the last checkpoint before the loss rose is that of step %" PRIu64
                 ", and it is kept; to go back to it%s: tally %strain --resume %s",
                 step, c->nodes > 1 ? ", start on the same hosts" : "", launch,
                 (const char *)command.at);
}

/* ---- judging ---- */

/* A resumed run prunes nothing before its first save. */
static void confirm(tally_run *run)
{
    run_outcome *o = outcome_of(run);

    *healthy_step_of(run) = o->unjudged_step;
    if (run->folder->saved == o->unjudged_step)
        tally_folder_prune(run->folder, run->options->keep);
    o->unjudged_step = 0;
}

void healthy_step(tally_run *run, const tally_score *score)
{
    const run_outcome *o = outcome_of(run);

    if (!run->folder) return;
    if (o->has_collapsed && !o->has_advised) advise(run);
    if (o->unjudged_step && score->count && !run_outcome_is_degraded(o, run, score))
        confirm(run);
}

void healthy_end(tally_run *run, tally_status status)
{
    const run_outcome *o = outcome_of(run);

    if (!run->folder || (status && status != TALLY_STOPPED && status != TALLY_DIVERGED))
        return;
    /* A run whose weights never changed has that status too, after its last checkpoint. */
    const bool has_diverged =
        status == TALLY_DIVERGED &&
        (run->folder->saved < run->steps || o->has_bad_loss[TALLY_TEST] ||
         o->has_bad_loss[TALLY_VALIDATE]);

    if (has_diverged || run_outcome_ends_collapsed(o, run)) {
        if (!o->has_advised || o->advised_step != *healthy_step_of(run)) advise(run);
    } else if (o->unjudged_step)
        confirm(run);
}

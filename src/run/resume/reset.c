/* reset.c — loads a checkpoint without the state that changed options have outdated.
 *
 * The options are compared with those in the checkpoint: the folder's manifest has the new ones
 * before any checkpoint does. */

#include "run/resume/reset.h"

#include "base/text.h"
#include "data/holdout.h"
#include "data/json.h"
#include "model/model.h"
#include "optim/optimizer/rule.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/setup/stages.h"
#include "train/common/batch.h"
#include "train/common/learner/shared_weights.h"
#include "train/common/observer.h"
#include "train/other/local/mix.h"
#include "train/trainer.h"

#include <stdlib.h>
#include <string.h>

/* If arrays do not fit, the parts with altered options are reset too, and the optimizer last. */
enum { ONLY_OUTDATED, ALTERED_TOO, OPTIMIZER_TOO };

static bool resets(const state_reset *r, const char *part)
{
    const option_changes *c = &r->changes;
    const bool is_optimizer = strcmp(part, "rule") == 0,
               may_differ = tally_config_field_is_of(part, c->altered) ||
                            (c->method.text[0] &&
                             tally_config_field_is_of(part, "rule trainer exchange"));

    if (tally_config_field_is_of(part, c->reset)) return true;
    /* If a trainer's variables do not fit another problem, that is refused. */
    if (c->problem.text[0] && strcmp(part, "trainer") == 0) return false;
    return may_differ && r->attempt >= (is_optimizer ? OPTIMIZER_TOO : ALTERED_TOO);
}

/* A count and a fraction hold out different samples, even if as many. */
static bool changes_holdout(const tally_run *run, const char *stored)
{
    double before, after;

    return run->f->source && *stored && !tally_holdout_parse(stored, &before) &&
           !tally_holdout_parse(run->options->holdout, &after) &&
           (before < after || before > after);
}

/* The oldest checkpoints have no description of their own. */
static tally_status compare(void *context, const tally_manifest *m)
{
    state_reset *r = context;
    const uint64_t data = r->what->data_hash;
    const bool has_other_data = data && m->data_hash && data != m->data_hash;
    json_auto_t *description = json_incref(m->run);

    if (!description) TALLY_TRY(tally_description_find(&description, r->run->resume));
    r->changes = changes_find(r->run->config, description, has_other_data);
    for (size_t i = 0; i < r->what->part_count; i++)
        r->parts[i].is_reset = resets(r, r->parts[i].name);
    const char *holdout = tally_description_option(description, "validate");
    const bool has_other_split = changes_holdout(r->run, holdout);

    if (has_other_split)
        changes_add(&r->changes.problem, "validate", NULL, holdout,
                    r->run->options->holdout);
    if ((has_other_data || has_other_split) && r->changes.problem.text[0])
        return changes_refuse(&r->changes.problem, r->run->resume, description);
    return TALLY_OK;
}

tally_status reset_load(state_reset *r, uint64_t *skipped, char *why, size_t most)
{
    tally_folder *f = r->run->folder;

    r->what->compare = compare;
    r->what->context = r;
    for (;; r->attempt++) {
        const tally_status status = tally_folder_load(f, r->what, skipped, why, most);

        if (status != TALLY_MISMATCH || !tally_error_agreed() || !f->loaded ||
            !(r->changes.altered[0] || r->changes.method.text[0]))
            return status;
        if (r->attempt < OPTIMIZER_TOO) continue;
        if (!r->changes.problem.text[0]) return status;
        return tally_agree(
            f->comm, changes_refuse(&r->changes.problem, r->run->resume, f->loaded));
    }
}

static bool changes_length(const tally_run *run, const json_t *description)
{
    const char *model = tally_description_option(description, "model");
    size_t before, after;

    if (!tally_model_length(model, &before) &&
        !tally_model_length(run->options->model, &after))
        return before != after;
    tally_error_clear();
    return false;
}

static void report(const state_reset *r, const json_t *description)
{
    static const char *const names[][2] = {
        {"rule",      "optimizer"      },
        {"exchange",  "exchange"       },
        {"aggregate", "aggregation"    },
        {"trainer",   "trainer"        },
        {"mix",       "local steps"    },
        {"outer",     "outer optimizer"},
        {"estimator", "estimator"      },
        {"probe",     "probes"         }
    };
    const option_changes *c = &r->changes;
    char list[CHANGES_TEXT_MAX] = "";
    size_t used = 0;

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (resets(r, names[i][0]))
            tally_text_append(list, sizeof list, &used, "%s%s", used ? ", " : "",
                              names[i][1]);
    if (c->problem.text[0])
        run_alarm(
            r->run,
            "this resume changes %s, for which the weights were not trained%s%s",
            c->problem.text,
            changes_length(r->run, description) ? ", and the samples keep their length"
                                                : "",
            tally_trainer_has(r->run->trainer, TALLY_STEPS_BY_RULE) && resets(r, "rule")
                ? "; the optimizer's state starts anew"
                : "");
    if (c->method.text[0] || r->attempt > ONLY_OUTDATED)
        run_say(r->run,
                "this resume changes %s%s%s: the weights and the step continue%s%s",
                c->method.text[0] ? c->method.text : "the options of its method",
                c->rate.text[0] ? ", " : "", c->rate.text,
                used ? ", with new state for: " : ", and so does all state", list);
    else if (c->rate.text[0])
        run_say(r->run, "this resume changes %s", c->rate.text);
}

static tally_status start_optimizer(tally_run *run)
{
    if (!run->rule.ops || !run->rule.ops->start ||
        shared_weights_is_reader(run->learner))
        return TALLY_OK;
    if (!run->learner->zero) return tally_rule_start(&run->rule, run->w);
    return TALLY_FAIL(
        MISMATCH, "optimizer %s cannot start in a resume with --zero; add --zero=false",
        run->rule.ops->about.name);
}

tally_status reset_complete(state_reset *r)
{
    tally_run *run = r->run;
    const json_t *description = run->folder->loaded;
    const bool has_new_optimizer = resets(r, "rule");
    uint64_t *start = &run->learner->optimizer_start;

    *start = has_new_optimizer ? run->step
                               : (uint64_t)json_integer_value(
                                     json_object_get(description, OPTIMIZER_START_KEY));
    report(r, description);
    if (trainer_batch_grows(&run->growth) && run->trainer_state.count &&
        (has_new_optimizer || resets(r, "trainer")))
        *(double *)run->trainer_state.at[0] =
            (double)(run->step - *start); /* the updates */
    if (tally_config_field_is_of("trainer", r->changes.reset))
        r->what->recovered.report[0] = '\0'; /* its ranks may have had other roles */
    if (has_new_optimizer) TALLY_TRY(tally_agree(run->crew, start_optimizer(run)));
    return resets(r, "mix") ? tally_mix_restart(&run->mix) : TALLY_OK;
}

tally_status reset_preview(tally_run *run)
{
    json_auto_t *description = NULL;

    if (run->comm->rank != 0) return TALLY_OK;
    TALLY_TRY(tally_description_find(&description, run->resume));
    const state_reset r = {run,
                           .changes = changes_find(run->config, description, false)};
    const uint64_t layout =
        strtoull(tally_json_text_at(description, "layout"), NULL, 16);

    if (r.changes.problem.text[0] && !changes_has(run->config, description, "freeze") &&
        layout != tally_layout_hash(run_model_layout(run)))
        return changes_refuse(&r.changes.problem, run->resume, description);
    report(&r, description);
    return TALLY_OK;
}

/* job.c — the facts that the rules of the recipe read, and how they set a value. */

#include "run/plan/job.h"

#include "base/option.h"
#include "base/text.h"
#include "data/holdout.h"
#include "model/net.h"
#include "run/config/micro_batches.h"
#include "run/internals.h"
#include "run/plan/recipe.h"

#include <assert.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- facts ---- */

recipe_kind recipe_kind_of(const settings *s)
{
    const tally_selection *chosen = &s->selection;

    if (tally_selection_has(chosen, "pretrained_classifier"))
        return tally_selection_has(chosen, "model.backbone") &&
                       !tally_selection_has(chosen, "augment")
                   ? RECIPE_HEAD
                   : RECIPE_CLASSIFIER;
    if (tally_selection_has(chosen, "pretrained")) return RECIPE_LANGUAGE_MODEL;
    if (s->recipe.is_table || tally_selection_option(chosen, "rule")->is_fallback)
        return RECIPE_TABLE;
    return tally_selection_option(chosen, "schedule")->is_fallback &&
                   tally_selection_option(chosen, "model")->implied_by
               ? RECIPE_IMAGE_FOLDER
               : RECIPE_GENERAL;
}

recipe_job recipe_job_of(tally_run *run)
{
    const settings *s = run->config;
    const tally_choice *model = tally_selection_option(&s->selection, "model");
    const char *batch = tally_implied_default(model->member, "batch").at;

    return (recipe_job){
        .run = run,
        .selection = &s->selection,
        .notes = &run_internals_of(run)->recipe,
        .mode = s->recipe,
        .kind = recipe_kind_of(s),
        .rows = (double)run->source.train_count,
        .features = (double)run->source.features,
        .workers = run->workers,
        .default_batch =
            strtod(batch ? batch : tally_settings_option("batch")->initial, NULL)};
}

double recipe_global_batch(const recipe_job *j)
{
    const tally_config *o = j->run->options;

    return o->accumulate ? (double)(o->batch * o->accumulate) * j->workers : j->rows;
}

double recipe_steps(const recipe_job *j)
{
    const tally_config *o = j->run->options;
    const tally_source *source = &j->run->source;
    double size = 0;

    if (o->steps) return (double)o->steps;
    (void)tally_holdout_parse(o->holdout, &size); /* checked when it was set */
    if (isnan(size)) size = tally_holdout_default(source);
    const double rows =
        j->rows - (double)tally_holdout_count(size, source->train_count);

    return (double)o->epochs * ceil(fmax(rows, 1) / recipe_global_batch(j));
}

recipe_model recipe_model_of(const recipe_job *j)
{
    tally_layout weights = {0}, buffers = {0};
    tally_net net = {.layout = &weights, .kept = &buffers};
    recipe_model model = {.fan_in = 1, .width = 1};
    double sum = 0, count = 0;

    if (tally_net_build(&net, j->run->options->model, &j->run->source))
        tally_error_clear();
    for (size_t i = 0; i < weights.count; i++) {
        const tally_tensor *t = &weights.tensors[i];

        if (t->kind != TALLY_WEIGHT || t->span.count == 0) continue;
        model.width = (double)t->span.count / (double)t->shape[0];
        sum += model.width * (double)t->span.count;
        count += (double)t->span.count;
        model.fan_in = sum / count;
    }
    model.weights = (double)weights.length;
    model.is_transformer = net.decoder != NULL;
    tally_net_close(&net);
    tally_layout_close(&weights);
    tally_layout_close(&buffers);
    return model;
}

/* ---- values ---- */

typedef struct target {
    const tally_choice *choice;
    const tally_option
        *option; /* the choice's or a key; NULL: its member has no such key */
    bool is_key;
} target;

static target find_target(const recipe_job *j, const char *name)
{
    const char *dot = strchr(name, '.');
    char option[TALLY_FLAG_MOST];

    snprintf(option, sizeof option, "%.*s", (int)strcspn(name, "."), name);
    const tally_choice *c = tally_selection_option(j->selection, option);

    return (target){c, dot ? tally_options_find(c->member, dot + 1) : c->option,
                    dot != NULL};
}

bool recipe_is_open(const recipe_job *j, const char *name)
{
    const settings *s = j->run->config;
    const target t = find_target(j, name);

    if (!t.option || tally_settings_winner(s, t.choice->option->name)) return false;
    for (size_t i = 0; t.is_key && i < s->count; i++) {
        const char *key = tally_setting_key(&s->at[i], t.choice->option->name);

        if (key && tally_options_find(t.choice->member, key) == t.option) return false;
    }
    return true;
}

double recipe_get(const recipe_job *j, const char *name)
{
    const target t = find_target(j, name);
    const void *values = t.is_key ? t.choice->keys : (const void *)j->run->options;
    char text[TALLY_OPTION_TEXT_MOST];

    if (!t.option || tally_option_print(t.option, values, text, sizeof text)) return 0;
    return strtod(text, NULL);
}

static recipe_note *find_note(recipe_notes *notes, const char *option)
{
    for (size_t i = 0; i < notes->count; i++)
        if (strcmp(notes->at[i].option, option) == 0) return &notes->at[i];
    return NULL;
}

const char *recipe_reason(const tally_run *run, const char *option)
{
    const recipe_note *note = run_internals_of(run)
                                  ? find_note(&run_internals_of(run)->recipe, option)
                                  : NULL;

    return note ? note->reason : NULL;
}

static void add_reason(recipe_notes *notes, const char *option, const char *reason)
{
    recipe_note *note = find_note(notes, option);

    if (!note) {
        assert(notes->count < RECIPE_OPTIONS_MAX);
        note = &notes->at[notes->count++];
        note->option = option;
    }
    size_t used = strlen(note->reason);

    tally_text_append(note->reason, sizeof note->reason, &used, "%s%s",
                      used ? "; " : "", reason);
}

static tally_status record(tally_run *run, target t, const char *value)
{
    const tally_choice *c = t.choice;
    char spec[TALLY_SPEC_MOST];

    if (!t.is_key) return tally_config_record(run, c->option->name, value);
    TALLY_TRY(tally_options_set("recipe", c->member, c->keys, t.option->name, value));
    TALLY_TRY(tally_spec_print(c->member, c->keys, spec, sizeof spec));
    return tally_config_record(run, c->option->name, spec);
}

void recipe_choose(recipe_job *j, const char *name, const char *value,
                   const char *reason)
{
    const target t = find_target(j, name);

    if (j->status || !recipe_is_open(j, name)) return;
    j->status = record(j->run, t, value);
    add_reason(j->notes, t.choice->option->name, reason);
}

void recipe_set(recipe_job *j, const char *name, double value, const char *reason, ...)
{
    const target t = find_target(j, name);
    char number[RECIPE_REASON_MAX], text[RECIPE_REASON_MAX];
    va_list arguments;

    if (j->status || !recipe_is_open(j, name)) return;
    snprintf(number, sizeof number, t.option->kind == TALLY_COUNT ? "%.0f" : "%.2g",
             value);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    recipe_choose(j, name, number, text);
    if (strcmp(name, "batch") == 0 && recipe_is_open(j, "accumulate")) {
        tally_config *resolved = ((settings *)j->run->config)->resolved;

        resolved->accumulate = 1;
        tally_micro_batches_divide(resolved); /* again, for a pipeline */
    }
}

/* table_defaults.c — the defaults that depend on the size of a table: n rows, d features.
 *
 *     global batch    32, doubled until an epoch has at most 1000 steps, up to 1024
 *     epochs          for 3000 steps, but 10 to 100; fewer if that exceeds 30 million samples
 *     learning rate   times 10 / sqrt(d) if d > 100, since Adam moves every input weight by it
 *     weight decay    400 sqrt(d) / n, at most 5
 *
 * The decay falls with n as the weight of a prior does.  It keeps the final weights from
 * overfitting a small, noisy table and vanishes for a large one.  It would cripple a model
 * with few weights, so only the default model gets it.  bench/studies/table-defaults
 * measures the result.  A run stores these values like any other option.
 *
 * A small set of images gets epochs for 100 steps with the default model, because the running
 * statistics of batch normalization keep 0.9^steps of their initial values.
 *
 * A published classifier gets a global batch of 32, and epochs for 200 steps, but 3 to 30.  Its
 * head alone, on cached features, gets the batch size and the epochs of a table. */

#include "run/config/table_defaults.h"

#include "base/option.h"
#include "run/config/micro_batches.h"
#include "run/config/precedence.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { LEAST_BATCH = 32, MOST_BATCH = 1024, LEAST_BATCH_PER_RANK = 8 };

enum { EPOCH_STEPS = 1000, STEPS = 3000, LEAST_EPOCHS = 10, MOST_EPOCHS = 100 };

enum { IMAGE_STEPS = 100, TUNING_STEPS = 150, MAX_TUNING_EPOCHS = 30 };

static const double most_samples = 3e7;

static tally_status set_count(tally_run *run, const char *name, double value)
{
    char text[32];

    if (tally_config_says(run, name)) return TALLY_OK;
    snprintf(text, sizeof text, "%.0f", value);
    return tally_config_record(run, name, text);
}

static tally_status set_batch(tally_run *run, double global)
{
    TALLY_TRY(set_count(run, "batch",
                        fmax(ceil(global / run->workers), LEAST_BATCH_PER_RANK)));
    if (!tally_config_says(run, "batch") && !tally_config_says(run, "accumulate")) {
        tally_config *resolved = ((settings *)run->config)->resolved;

        resolved->accumulate = 1;
        tally_micro_batches_divide(resolved); /* again, for a pipeline */
    }
    return TALLY_OK;
}

static tally_status set_budget(tally_run *run, double rows)
{
    const tally_config *o = run->options;
    double batch = LEAST_BATCH;

    while (batch < MOST_BATCH && rows > batch * EPOCH_STEPS)
        batch *= 2;
    TALLY_TRY(set_batch(run, batch));
    batch = o->accumulate ? (double)(o->batch * o->accumulate) * run->workers : rows;
    const double epochs = fmin(fmax(STEPS * batch / rows, LEAST_EPOCHS), MOST_EPOCHS);
    return o->steps ? TALLY_OK
                    : set_count(run, "epochs", fmin(epochs, ceil(most_samples / rows)));
}

/* By any of its names. */
static bool gives_decay(const settings *s, const tally_about *optimizer)
{
    const tally_option *decay = tally_options_find(optimizer, "decay");

    for (const setting *x = s->at; x < s->at + s->count; x++) {
        const char *key = tally_setting_key(x, "rule");

        if (key && tally_options_find(optimizer, key) == decay) return true;
    }
    return false;
}

static tally_status set_decay(tally_run *run, const tally_choice *optimizer,
                              double decay)
{
    char text[TALLY_OPTION_TEXT_MOST], spec[2 * TALLY_OPTION_TEXT_MOST];

    snprintf(text, sizeof text, "%.2g", decay);
    TALLY_TRY(
        tally_options_set("table", optimizer->member, optimizer->keys, "decay", text));
    TALLY_TRY(tally_spec_print(optimizer->member, optimizer->keys, spec, sizeof spec));
    return tally_config_record(run, "rule", spec);
}

static bool has_image_defaults(const tally_selection *s)
{
    return tally_selection_option(s, "schedule")->is_fallback &&
           tally_selection_option(s, "model")->implied_by;
}

static tally_status set_epochs(tally_run *run, double rows, double steps, double max)
{
    const tally_config *o = run->options;
    const double batch =
        o->accumulate ? (double)(o->batch * o->accumulate) * run->workers : rows;

    if (o->steps) return TALLY_OK;
    return set_count(
        run, "epochs",
        fmax((double)o->epochs, fmin(ceil(steps / ceil(rows / batch)), max)));
}

static const tally_choice *find_classifier(const tally_selection *s)
{
    const tally_choice *model = tally_selection_option(s, "model");

    return model->member &&
                   tally_provides(model->member, model->keys, "pretrained_classifier")
               ? model
               : NULL;
}

static tally_status set_classifier_budget(tally_run *run, const tally_choice *model,
                                          double rows)
{
    if (tally_choice_key_changed(model, "backbone") &&
        strcmp(run->options->augment, "none") == 0)
        return set_budget(run, rows);
    TALLY_TRY(set_batch(run, LEAST_BATCH));
    return set_epochs(run, rows, TUNING_STEPS, MAX_TUNING_EPOCHS);
}

tally_status tally_table_defaults_apply(tally_run *run)
{
    const tally_selection *s = &((const settings *)run->config)->selection;
    const tally_choice *optimizer = tally_selection_option(s, "rule");
    const double rows = (double)run->source.train_count;
    const double root_d = sqrt((double)run->source.features);
    char rate[32];

    if (run->source.train_count == 0) return TALLY_OK;
    if (find_classifier(s)) return set_classifier_budget(run, find_classifier(s), rows);
    if (has_image_defaults(s)) return set_epochs(run, rows, IMAGE_STEPS, IMAGE_STEPS);
    if (!optimizer->is_fallback) return TALLY_OK;
    TALLY_TRY(set_budget(run, rows));
    snprintf(rate, sizeof rate, "%.2g", run->options->rate * fmin(1, 10 / root_d));
    if (!tally_config_says(run, "rate"))
        TALLY_TRY(tally_config_record(run, "rate", rate));
    if (gives_decay(run->config, optimizer->member) ||
        !tally_selection_option(s, "model")->implied_by)
        return TALLY_OK;
    return set_decay(run, optimizer, fmin(400 * root_d / rows, 5));
}

static bool copy_keys(const settings *s, const char *name, json_t *options)
{
    for (const setting *x = s->at; x < s->at + s->count; x++)
        if (tally_setting_key(x, name) && x == tally_settings_winner(s, x->name) &&
            json_object_set_new(options, x->name, json_string(x->value)) != 0)
            return false;
    return true;
}

tally_status tally_table_defaults_leave_open(const tally_run *run, json_t *options)
{
    static const char *const of_tables[] = {"model", "rule",   "rate",
                                            "batch", "epochs", NULL};
    static const char *const of_images[] = {"model", "rule", "schedule", "epochs",
                                            NULL};
    const settings *s = run->config;

    static const char *const of_classifiers[] = {"batch", "epochs", NULL};
    const bool classifies = find_classifier(&s->selection) != NULL;
    const bool is_table = tally_selection_option(&s->selection, "rule")->is_fallback;

    if (!is_table && !classifies && !has_image_defaults(&s->selection)) return TALLY_OK;
    for (const char *const *name = classifies ? of_classifiers
                                   : is_table ? of_tables
                                              : of_images;
         *name; name++) {
        if (tally_settings_winner(s, *name) || tally_settings_strategy(s, *name))
            continue;
        if (json_object_set_new(options, *name, json_null()) != 0 ||
            !copy_keys(s, *name, options))
            return TALLY_FAIL(MEMORY, "no memory for option %s", *name);
    }
    /* A pipeline divides the batch once its size is known. */
    if ((is_table || classifies) && !tally_settings_winner(s, "batch") &&
        !tally_settings_winner(s, "accumulate"))
        json_object_del(options, "accumulate");
    return TALLY_OK;
}

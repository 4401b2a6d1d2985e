/* inheritance.c — the options that a new run inherits from the run of --init-from.
 *
 *     the option is not given           the stored member, with its keys
 *     the stored member is named again  its stored keys, under those that are given
 *     another member is named           nothing
 *
 * Columns, classes, scaling and the tokenizer come with the schema: checkpoint/saved_schema.c. */

#include "base/declaration.h"
#include "base/file.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "model/model.h"
#include "model/pretrained/pretrained.h"
#include "plan/plan.h"
#include "plan/request/names.h"
#include "plan/request/stored_source.h"
#include "plan/resume/resume.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* An inherited setting has a lower precedence than the run file and the command line. */
static tally_status set_inherited(settings *s, const char *option, const char *value)
{
    if (!*value) return TALLY_OK;
    json_auto_t *description = json_pack("{s:{s:s}}", "options", option, value);

    if (!description) return TALLY_FAIL(MEMORY, "no memory for option %s", option);
    return tally_settings_read(s, tally_settings_winner(s, "start")->value, description,
                               NULL);
}

static tally_status inherit(settings *s, const json_t *stored, const char *option,
                            const char *except)
{
    if (!tally_settings_winner(s, option))
        return set_inherited(s, option, tally_json_text_at(stored, option));
    return tally_settings_add_keys(
        s, tally_settings_winner(s, option), tally_json_text_at(stored, option),
        (key_filter){.except = except, .omits_defaults = true});
}

/* ---- the model ---- */

static bool has_players(const settings *s)
{
    const char *trainer = tally_settings_value(s, tally_settings_option("trainer"));

    return trainer ? tally_spec_provides(&tally_trainer_family, trainer, "players")
                   : tally_settings_given(s, "game") != NULL;
}

/* Whether a run's checkpoints leave frozen tensors to its base model. */
static bool needs_base_model(const json_t *stored)
{
    const char *adapter = tally_json_text_at(stored, "adapter");

    return json_object_get(stored, "base_hash") &&
           (json_object_get(stored, "freeze") ||
            (*adapter && strcmp(adapter, "none") != 0));
}

/* A model that is named again brings its own layers and initial weights, and is trained whole. */
static tally_status inherit_model(settings *s, const json_t *stored)
{
    TALLY_TRY(inherit(s, stored, "model", "path lines init head backbone"));
    if (!needs_base_model(stored)) return TALLY_OK;
    TALLY_TRY(inherit(s, stored, "adapter", NULL));
    return set_inherited(s, "freeze", tally_json_text_at(stored, "freeze"));
}

/* The base model must be the same, in any quantization. */
static tally_status inherit_base_hash(settings *s, const json_t *stored)
{
    char before[TALLY_PATH_MOST], now[TALLY_PATH_MOST], text[2 * sizeof(uint64_t) + 1];
    const uint64_t hash = strtoull(tally_json_text_at(stored, "base_hash"), NULL, 16);

    stored_spec_value(tally_json_text_at(stored, "model"), "quantize", before);
    stored_spec_value(s->resolved->model, "quantize", now);
    snprintf(text, sizeof text, "%016" PRIx64,
             tally_pretrained_hash_requantized(hash, before, now));
    return set_inherited(s, "base_hash", text);
}

/* ---- the loss and the data ---- */

static bool is_pair_loss(const char *loss)
{
    return tally_spec_provides(&tally_loss_family, loss, "pair_loss");
}

/* Whether the last setting of the loss is a key that this one has. */
static bool sets_key_of(const settings *s, const char *loss)
{
    const setting *given = tally_settings_given(s, "loss");
    const char *key = given ? tally_setting_key(given, "loss") : NULL;
    const tally_about *about = tally_spec_member(&tally_loss_family, loss);

    return key && about && tally_options_find(about, key);
}

/* A loss that nobody names is inherited unless it is tied to the earlier data, as those of pairs
 * and of a regression are, or the new run may need another one. */
static tally_status inherit_unnamed_loss(settings *s, const json_t *stored)
{
    const char *loss = tally_json_text_at(stored, "loss");
    const tally_config *o = s->resolved;
    const tally_substring target =
        tally_spec_value(NULL, tally_json_text_at(stored, "data"), "target");

    if (tally_settings_given(s, "loss") || target.length || is_pair_loss(loss) ||
        tally_config_is_default("loss", loss) ||
        !tally_config_is_default("loss", o->loss) ||
        !tally_config_is_default("task", o->task))
        return TALLY_OK;
    const tally_trainer_ops *trainer =
        (const void *)tally_spec_member(&tally_trainer_family, o->trainer);

    return trainer->objective ? TALLY_OK : set_inherited(s, "loss", loss);
}

/* Many data sets have a train.jsonl, so one that is gone is also known by its recorded size. */
static bool has_same_file(const char *data, const json_t *description,
                          tally_status *status)
{
    const char *earlier =
        tally_json_text_at(json_object_get(description, "options"), "data");
    const json_t *set = json_array_get(
        json_object_get(json_object_get(description, "files"), "sets"), 0);
    const json_t *bytes = json_object_get(json_object_get(set, "training"), "bytes");
    char path[TALLY_PATH_MOST], before[TALLY_PATH_MOST];
    struct stat info;

    stored_spec_value(data, "train", path);
    stored_spec_value(earlier, "train", before);
    if (!stored_source_has_moved(earlier, path, status)) return false;
    return tally_file_exists(before) || stat(path, &info) != 0 ||
           !S_ISREG(info.st_mode) || !bytes ||
           json_integer_value(bytes) == info.st_size;
}

/* The sequence length follows a changed context length of the model. */
static tally_status inherit_data(settings *s, const json_t *description)
{
    const json_t *stored = json_object_get(description, "options");
    tally_status looked = TALLY_OK;
    const bool reads_alike = has_same_file(s->resolved->data, description, &looked) &&
                             is_pair_loss(s->resolved->loss) ==
                                 is_pair_loss(tally_json_text_at(stored, "loss"));
    const bool splits_alike = stored_source_has_same_training(
        tally_json_text_at(stored, "data"), s->resolved->data, &looked);
    const bool is_graph =
        tally_spec_provides(&tally_source_family, s->resolved->data, "graph_nodes");
    size_t before = 0, now = 0;
    char keys[192];

    TALLY_TRY(looked);
    if (tally_model_length(tally_json_text_at(stored, "model"), &before))
        tally_error_clear();
    TALLY_TRY(tally_model_length(s->resolved->model, &now));
    snprintf(keys, sizeof keys, "hops features missing default_missing%s%s%s%s",
             !splits_alike ? ""
             : is_graph    ? " validate test seed per_class"
                           : " validate",
             reads_alike ? " header separator quotes point columns ignore" : "",
             !before || before == now ? " length" : "",
             is_pair_loss(s->resolved->loss) ? "" : " mask");
    return tally_settings_add_keys(s, tally_settings_winner(s, "data"),
                                   tally_json_text_at(stored, "data"),
                                   (key_filter){.only = keys, .omits_defaults = true});
}

static bool gives_dropout(const settings *s, const char *option, const char *key)
{
    const setting *spec = tally_settings_winner(s, option);

    return tally_settings_winner(s, key) ||
           (spec && tally_spec_has_key(spec->value, "dropout"));
}

/* A pair loss compares the model with a reference that has no dropout. */
static tally_status omit_dropout(settings *s, const char *option, const char *key)
{
    const setting *spec = tally_settings_winner(s, option);
    const char *value = spec ? tally_spec_value(NULL, spec->value, "dropout").at : NULL;

    if (!is_pair_loss(s->resolved->loss) || !value || !(strtod(value, NULL) > 0))
        return TALLY_OK;

    return tally_settings_set_from(s, spec->origin, NULL, key, "0");
}

static tally_status inherit_supervised(settings *s, const json_t *description)
{
    const json_t *stored = json_object_get(description, "options");
    const bool has_model_dropout = gives_dropout(s, "model", "model.dropout");
    const bool has_adapter_dropout = gives_dropout(s, "adapter", "adapter.dropout");
    const char *data = tally_json_text_at(stored, "data");

    /* It only decides the source of a given path. */
    if (tally_settings_winner(s, "data") &&
        tally_spec_member(&tally_source_family, data))
        TALLY_TRY(set_inherited(s, "data", data));
    TALLY_TRY(inherit_model(s, stored));
    if (tally_settings_winner(s, "loss") ||
        sets_key_of(s, tally_json_text_at(stored, "loss")))
        TALLY_TRY(inherit(s, stored, "loss", NULL));
    TALLY_TRY(plan_resolve(s));
    if (needs_base_model(stored)) TALLY_TRY(inherit_base_hash(s, stored));
    if (!has_model_dropout) TALLY_TRY(omit_dropout(s, "model", "model.dropout"));
    if (!has_adapter_dropout) TALLY_TRY(omit_dropout(s, "adapter", "adapter.dropout"));
    TALLY_TRY(inherit_unnamed_loss(s, stored));
    return inherit_data(s, description);
}

tally_status plan_prepare(settings *s, const json_t *start)
{
    const json_t *stored = json_object_get(start, "options");

    TALLY_TRY(request_keep_flags(s));
    if (stored)
        TALLY_TRY(has_players(s) ? inherit(s, stored, "game", NULL)
                                 : inherit_supervised(s, start));
    return plan_resolve(s);
}

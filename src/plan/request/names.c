/* names.c — from what a user types to the names that settings are stored under. */

#include "plan/request/names.h"

#include "base/declaration.h"
#include "base/file.h"
#include "base/option.h"
#include "base/system/directory.h"
#include "base/text.h"
#include "data/augment/augment.h"
#include "data/detect.h"
#include "data/io/file_name.h"
#include "model/pretrained/classifier/classifier.h"
#include "model/pretrained/hub/adapter_folder.h"
#include "model/pretrained/hub/hub.h"
#include "model/pretrained/pretrained.h"
#include "model/tuning/adapter.h"
#include "plan/request/stored_source.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const char *tally_config_field(const char *typed, char field[TALLY_LABEL_MOST])
{
    char head[TALLY_LABEL_MOST];
    size_t length = strcspn(typed, ".");

    snprintf(head, sizeof head, "%.*s", (int)length, typed);
    snprintf(field, TALLY_LABEL_MOST, "%s%s",
             tally_alias_resolve(TALLY_ALIAS_FLAG, NULL, head), typed + length);
    for (char *p = field; *p; p++)
        if (*p == '-') *p = '_';
    return field;
}

const char *tally_config_canonical(char field[TALLY_LABEL_MOST], const char *value,
                                   char buffer[TALLY_SPEC_MOST])
{
    const tally_family *family = tally_settings_family(field);
    const tally_about *member = family ? tally_spec_member(family, value) : NULL;
    double norm;

    if (family == &tally_codec_family && !member &&
        tally_spec_member(&tally_exchange_family, value))
        snprintf(field, TALLY_LABEL_MOST, "exchange");
    if (strcmp(field, "freeze") == 0 && strcmp(value, "backbone") == 0) {
        snprintf(field, TALLY_LABEL_MOST, "model.backbone");
        return "frozen";
    }
    if (strcmp(field, "recipe") == 0 && strcmp(value, "fixed") == 0) return "manual";
    if (family == &tally_clip_family && tally_text_real(value, &norm)) {
        snprintf(buffer, TALLY_SPEC_MOST, "norm:max=%s", value);
        return norm < 0 || norm > 0 ? buffer : "none";
    }
    if (!member) return value;
    int length = snprintf(buffer, TALLY_SPEC_MOST, "%s%s", member->name,
                          value + strcspn(value, ":"));
    return length < TALLY_SPEC_MOST ? buffer : value;
}

static tally_status check_model_name(const char *name)
{
    const tally_about *about;

    if (tally_family_find(&tally_model_family, name, &about) == TALLY_OK)
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION, "%s (a pretrained model of the Hugging Face Hub is named OWNER/NAME)",
        tally_error_sentence());
}

tally_status tally_config_detect_model(const char **model, char spec[TALLY_SPEC_MOST])
{
    const char *dir = *model;
    char found[TALLY_PATH_MOST];

    if (tally_spec_member(&tally_model_family, dir)) return TALLY_OK;
    TALLY_TRY(tally_hub_find(dir, found));
    if (access(found, F_OK) != 0) {
        if (strchr(dir, ':') || tally_players_model(dir) != dir) return TALLY_OK;
        if (!strpbrk(dir, "./")) return check_model_name(dir);
    }
    *model = spec;
    return tally_pretrained_spec(found, spec, TALLY_SPEC_MOST);
}

tally_status tally_config_detect_adapter(const char **adapter,
                                         char spec[TALLY_SPEC_MOST])
{
    char found[TALLY_PATH_MOST];

    if (tally_spec_member(&tally_adapter_family, *adapter) ||
        strcmp(*adapter, "none") == 0)
        return TALLY_OK;
    TALLY_TRY(tally_hub_find(*adapter, found));
    if (access(found, F_OK) != 0) return TALLY_OK;
    const bool quoted = strchr(found, ',') != NULL;

    if (tally_text_append(spec, TALLY_SPEC_MOST, &(size_t){0}, "lora:init=%s%s%s",
                          quoted ? "(" : "", found, quoted ? ")" : ""))
        *adapter = spec;
    return TALLY_OK;
}

bool tally_config_is_path(const char *data)
{
    if (tally_spec_member(&tally_source_family, data)) return false;
    return access(data, F_OK) == 0 || (strpbrk(data, "./") && !strchr(data, ':'));
}

/* keys: separated by spaces. */
static bool gives_data_key(const settings *s, const char *keys)
{
    for (const setting *x = s->at; x < s->at + s->count; x++) {
        const char *key = tally_setting_key(x, "data");

        if (key && tally_config_field_is_of(key, keys)) return true;
    }
    return false;
}

/* Whether the model or an option of the data says so. */
static bool wants_examples(const settings *s)
{
    const setting *model = tally_settings_winner(s, "model");
    const tally_model_ops *ops =
        model ? (const void *)tally_spec_member(&tally_model_family, model->value)
              : NULL;

    return gives_data_key(s, "columns template mask") || (ops && ops->length);
}

static bool is_convolutional(const settings *s)
{
    const setting *model = tally_settings_winner(s, "model"),
                  *channels = tally_settings_winner(s, "model.channels");
    const tally_about *about;
    void *keys;

    if (!model ||
        !tally_spec_provides(&tally_model_family, model->value, "convolutions"))
        return false;
    if (channels) return strcmp(channels->value, "none") != 0;
    if (tally_family_open(&tally_model_family, model->value, &about, &keys))
        return true;
    const bool provides = tally_provides(about, keys, "convolutions");

    tally_options_close(about, keys);
    return provides;
}

static bool augments_images(const settings *s)
{
    const setting *augment = tally_settings_winner(s, "augment");
    char name[TALLY_SPEC_MOST];

    for (const char *left = augment ? augment->value : NULL; left;) {
        tally_spec_take_member(&tally_augment_family, &left, name);
        const tally_augment_ops *ops =
            (const void *)tally_spec_member(&tally_augment_family, name);

        if (ops && ops->needs_images) return true;
    }
    return false;
}

/* Arrays are a table, unless a table would be refused or the stored run read images. */
static bool wants_image_arrays(const settings *s)
{
    const char *stored = tally_settings_stored(s, "data");

    return (stored &&
            tally_spec_provides(&tally_source_family, stored, "shaped_arrays")) ||
           is_convolutional(s) || augments_images(s) ||
           gives_data_key(s, "labels channels");
}

/* Arrays with edges are a graph, unless a graph would be refused. */
static bool wants_table_arrays(const settings *s)
{
    const setting *test = tally_settings_winner(s, "data.test");

    return gives_data_key(s, "validation ignore words numbers missing fill") ||
           (test && access(test->value, F_OK) == 0);
}

static tally_data_hint find_hint(const settings *s, const char *path)
{
    const setting *tokens = tally_settings_winner(s, "data.tokens"),
                  *model = tally_settings_winner(s, "model");

    if (tally_settings_winner(s, "data.edges")) return TALLY_HINT_NODES;
    if (model && tally_spec_provides(&tally_model_family, model->value, "text_encoder"))
        return TALLY_HINT_LABELED_TEXTS;
    if (tally_name_is_of(path, ".npy .npz") && wants_image_arrays(s))
        return TALLY_HINT_IMAGE_ARRAYS;
    if (gives_data_key(s, "label target") ||
        (tally_name_is_of(path, ".npz") && wants_table_arrays(s)))
        return TALLY_HINT_TABLE;
    if (!tokens) tokens = tally_settings_winner(s, "data.tokenizer");
    if (tokens && strcmp(tokens->value, "bytes") == 0) return TALLY_HINT_BYTES;
    return wants_examples(s) ? TALLY_HINT_EXAMPLES : TALLY_HINT_NONE;
}

/* An adapter's folder names its base model, which serves if nothing else names one. */
static tally_status detect_base_model(settings *s)
{
    const setting *adapter = tally_settings_winner(s, "adapter");
    char folder[TALLY_PATH_MOST], base[TALLY_PATH_MOST], spec[2 * TALLY_PATH_MOST];

    if (!adapter || tally_settings_given(s, "model") ||
        tally_settings_given(s, "start"))
        return TALLY_OK;
    TALLY_TRY(tally_adapter_folder(adapter->value, folder));
    if (!tally_is_adapter_folder(folder)) return TALLY_OK;
    TALLY_TRY(tally_adapter_find_base(folder, base));
    TALLY_TRY(tally_pretrained_spec(base, spec, sizeof spec));
    const setting model = {adapter->origin, adapter->where, "model",
                           tally_settings_keep(s, spec)};

    return tally_settings_add(s, model);
}

/* What the name of a source stands for if a file or folder has that name too. */
typedef enum name_meaning { MEANS_SOURCE, MEANS_PATH, MEANS_EITHER } name_meaning;

/* A source such as "images" needs a path, so it is meant exactly if another option gives one. */
static name_meaning find_meaning(const settings *s, const char *word)
{
    static const char *const keys[] = {"data.dir", "data.train", "data.file", NULL};
    const tally_about *source = tally_spec_member(&tally_source_family, word);
    bool needs_path = false, has_default = false;

    if (!source || strchr(word, ':') || access(word, F_OK) != 0) return MEANS_SOURCE;
    for (const char *const *key = keys; *key; key++) {
        const tally_option *o = tally_options_find(source, strchr(*key, '.') + 1);

        if (!o || o->kind != TALLY_TEXT) continue;
        if (s && tally_settings_winner(s, *key)) return MEANS_SOURCE;
        has_default |= o->initial && *o->initial;
        needs_path = true;
    }
    return needs_path && !has_default ? MEANS_PATH : MEANS_EITHER;
}

/* A run folder is no data, and is often named after its data. */
tally_status tally_config_check_data_name(const settings *s, const char *word)
{
    if (!word || find_meaning(s, word) != MEANS_EITHER ||
        tally_exists_in(word, "checkpoints"))
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "--data %s is ambiguous: write ./%s for the %s of that name, or %s: (with the colon) for the built-in source",
        word, word, tally_is_directory(word) ? "folder" : "file", word);
}

/* A resumed run has its data already. */
tally_status tally_config_check_data(const settings *s)
{
    const setting *data = tally_settings_winner(s, "data");
    const char *out = s->resolved->out;

    if (s->resume.is_resumed || !data || !data->typed ||
        data->origin == TALLY_FROM_MANIFEST || (out && strcmp(out, data->typed) == 0))
        return TALLY_OK;
    return tally_config_check_data_name(s, data->typed);
}

/* A graph draws its own validation set, unless a split is named. */
static tally_status move_validate_to_data(settings *s)
{
    const setting *size = tally_settings_winner(s, "validate");
    char *unit = NULL, fraction[32];
    const double number = size ? strtod(size->value, &unit) : 0;

    if (!size || !(number > 0) || gives_data_key(s, "validate split")) return TALLY_OK;
    snprintf(fraction, sizeof fraction, "%g", number / 100);
    return tally_settings_replace(s, size, "data.validate",
                                  strcmp(unit, "%") == 0 && number < 100 ? fraction
                                                                         : size->value);
}

static tally_status find_source(const settings *s, const char *path,
                                char spec[TALLY_SPEC_MOST])
{
    const tally_data_hint hint = find_hint(s, path);
    const setting *encoding = tally_settings_winner(s, "data.encoding");
    const char *stored = tally_settings_stored(s, "data");
    tally_status status = TALLY_OK;

    if (stored_source_reads(s, path, hint != TALLY_HINT_NONE, &status) || status)
        return status ? status : stored_source_move(s, path, spec);
    TALLY_TRY(tally_source_detect(path, hint, encoding ? encoding->value : NULL, spec,
                                  TALLY_SPEC_MOST));
    if (!stored || !stored_source_has_moved(stored, path, &status) || status ||
        tally_spec_member(&tally_source_family, stored) !=
            tally_spec_member(&tally_source_family, spec))
        return status;
    return stored_source_move(s, path, spec);
}

static tally_status detect_source(settings *s)
{
    const setting *data = tally_settings_winner(s, "data");
    char spec[TALLY_SPEC_MOST];

    if (!data) return TALLY_OK;
    const bool is_word = data->typed && !strchr(data->value, ':') &&
                         find_meaning(s, data->typed) == MEANS_PATH;
    const char *path = is_word ? data->typed : data->value;

    if (!is_word && !tally_config_is_path(path)) return TALLY_OK;
    if (access(path, F_OK) != 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    TALLY_TRY(find_source(s, path, spec));
    TALLY_TRY(tally_settings_replace(s, data, "data", spec));
    return tally_spec_provides(&tally_source_family, spec, "graph_nodes")
               ? move_validate_to_data(s)
               : TALLY_OK;
}

/* What a published image model prescribes becomes the defaults of the data's options. */
static tally_status add_preprocessing(settings *s)
{
    const setting *data = tally_settings_winner(s, "data"),
                  *model = tally_settings_winner(s, "model");
    const tally_about *source =
        data ? tally_spec_member(&tally_source_family, data->value) : NULL;
    char pairs[256], spec[TALLY_SPEC_MOST];
    tally_pretrained_config c;

    if (!source || !model ||
        !tally_classifier_of(model->value, &c, &(tally_classifier){0}) ||
        c.architecture->task != TALLY_CLASSIFIES_IMAGES)
        return TALLY_OK;
    tally_classifier_image_options(&c.backbone, pairs, sizeof pairs);
    snprintf(spec, sizeof spec, "%s:%s", source->name, pairs);
    return tally_settings_add_keys(s, data, spec, (key_filter){0});
}

tally_status tally_config_detect_data(settings *s)
{
    TALLY_TRY(detect_base_model(s));
    TALLY_TRY(detect_source(s));
    return add_preprocessing(s);
}

/* classifier.c — the config and the preprocessing of a trained classifier, for transformers or timm. */

#include "base/file.h"
#include "data/image/image_schema.h"
#include "data/text/tokenizer/files.h"
#include "run/evaluation.h"
#include "tools/export/language/language_model.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static void set_labels(json_t *config, const json_t *names)
{
    json_t *by_index = json_object(), *by_name = json_object();
    char index[24];

    for (size_t i = 0; i < json_array_size(names); i++) {
        snprintf(index, sizeof index, "%zu", i);
        json_object_set(by_index, index, json_array_get(names, i));
        json_object_set_new(by_name, json_string_value(json_array_get(names, i)),
                            json_integer((json_int_t)i));
    }
    json_object_set_new(config, "id2label", by_index);
    json_object_set_new(config, "label2id", by_name);
    json_object_del(config, "num_labels");
    json_object_set_new(config, "problem_type",
                        json_string(json_array_size(names) > 1
                                        ? "single_label_classification"
                                        : "regression"));
}

static json_t *list_colors(const double *values, size_t channels)
{
    json_t *list = json_array();

    for (size_t i = 0; i < channels; i++)
        json_array_append_new(list, json_real(values[i]));
    return list;
}

static void set_timm_config(json_t *config, json_t *names, const tally_backbone *b,
                            const tally_image_schema *s)
{
    const json_int_t classes = (json_int_t)json_array_size(names);

    if (!json_is_object(json_object_get(config, "pretrained_cfg")))
        json_object_set_new(config, "pretrained_cfg", json_object());
    json_t *inner = json_object_get(config, "pretrained_cfg");

    json_object_update_new(
        config, json_pack("{s:I, s:O}", "num_classes", classes, "label_names", names));
    json_object_del(config, "label_descriptions");
    json_object_del(inner, "test_input_size");
    json_object_del(inner, "test_crop_pct");
    json_object_update_new(
        inner,
        json_pack("{s:I, s:[i, I, I], s:s, s:f, s:s, s:o, s:o}", "num_classes", classes,
                  "input_size", 3, (json_int_t)s->shape[1], (json_int_t)s->shape[2],
                  "interpolation",
                  s->resizing.interpolation == TALLY_BICUBIC ? "bicubic" : "bilinear",
                  "crop_pct", s->resizing.interpolation ? s->resizing.crop : 1,
                  "crop_mode", s->fit == TALLY_FIT_CROP ? "center" : "squash", "mean",
                  list_colors(b->preprocessing.mean, 3), "std",
                  list_colors(b->preprocessing.deviation, 3)));
}

static bool is_as_published(const tally_preprocessing *p, const tally_image_schema *s)
{
    return !p->is_assumed && p->size[0] == s->shape[1] && p->size[1] == s->shape[2] &&
           p->stretches == (s->fit == TALLY_FIT_STRETCH) &&
           s->resizing.interpolation ==
               (p->is_bicubic ? TALLY_BICUBIC : TALLY_BILINEAR) &&
           fabs(p->crop - s->resizing.crop) < 1e-12;
}

/* BiT's processor can express any of the run's settings. */
static tally_status write_processor(const language_model *lm,
                                    const tally_image_schema *s, const char *folder)
{
    static const char name[] = "preprocessor_config.json";
    const tally_backbone *b = &lm->hf->config.backbone;
    const double crop = s->resizing.interpolation ? s->resizing.crop : 1;
    const json_int_t size[] = {(json_int_t)s->shape[1], (json_int_t)s->shape[2]};
    const json_int_t resized[] = {(json_int_t)((double)size[0] / crop + 1e-9),
                                  (json_int_t)((double)size[1] / crop + 1e-9)};
    json_t *json;

    if (is_as_published(&b->preprocessing, s)) {
        TALLY_TRY(export_read_json(lm->hf->dir, name, &json));
        return export_json(folder, name, json);
    }
    json = s->fit == TALLY_FIT_CROP
               ? json_pack("{s:I}", "shortest_edge", resized[resized[1] > resized[0]])
               : json_pack("{s:I, s:I}", "height", resized[0], "width", resized[1]);
    return export_json(folder, name,
                       json_pack("{s:s, s:o, s:b, s:{s:I, s:I}, s:i, s:b, s:o, s:o}",
                                 "image_processor_type", "BitImageProcessor", "size",
                                 json, "do_center_crop", true, "crop_size", "height",
                                 size[0], "width", size[1], "resample",
                                 s->resizing.interpolation == TALLY_BICUBIC ? 3 : 2,
                                 "do_convert_rgb", b->channels == 3, "image_mean",
                                 list_colors(b->preprocessing.mean, b->channels),
                                 "image_std",
                                 list_colors(b->preprocessing.deviation, b->channels)));
}

/* So that truncation=True cuts texts where the run did. */
static tally_status write_tokenizer(const language_model *lm, const char *folder)
{
    static const char name[] = "tokenizer_config.json";
    char path[TALLY_PATH_MOST];
    json_t *json;

    TALLY_TRY(tally_tokenizer_files_copy(lm->hf->dir, folder));
    TALLY_TRY(tally_path(path, "%s/%s", folder, name));
    remove(path);
    TALLY_TRY(export_read_json(lm->hf->dir, name, &json));
    json_object_set_new(json, "model_max_length",
                        json_integer((json_int_t)lm->m->source.features));
    return export_json(folder, name, json);
}

tally_status export_classifier_files(const language_model *lm, json_t *config,
                                     const char *folder)
{
    const tally_architecture *a = lm->hf->config.architecture;
    const tally_inference *m = lm->m;
    const char *target = m->table.target.name;
    json_auto_t *names = m->source.classes > 1
                             ? tally_class_names(m->schema, m->source.classes)
                             : json_pack("[s]", target && *target ? target : "LABEL_0");
    __attribute__((cleanup(tally_image_schema_close))) tally_image_schema images = {0};

    if (a->class_name) {
        json_object_set_new(config, "architectures", json_pack("[s]", a->class_name));
        set_labels(config, names);
    }
    if (a->task == TALLY_CLASSIFIES_TEXTS) return write_tokenizer(lm, folder);
    TALLY_SCOPED char *text = json_dumps(m->schema, JSON_COMPACT);

    TALLY_TRY(tally_image_schema_parse(&images, text));
    if (a->class_name) return write_processor(lm, &images, folder);
    set_timm_config(config, names, &lm->hf->config.backbone, &images);
    return TALLY_OK;
}

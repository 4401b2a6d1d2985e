/* schema.c — the data of a published classifier, in the terms of the data sources.
 *
 * The schemas are those of data/image/image_schema.c and data/labeled/text_schema.c.  With
 * "aliases", a class also answers to its index and to each part of "tench, Tinca tinca". */

#include "base/file.h"
#include "data/json.h"
#include "data/messages/advice.h"
#include "data/text/tokenizer/settings.h"
#include "model/pretrained/classifier/classifier.h"
#include "model/pretrained/pretrained.h"

#include <stdio.h>

void tally_classifier_image_options(const tally_backbone *b, char *text,
                                    size_t capacity)
{
    const tally_preprocessing *p = &b->preprocessing;

    snprintf(
        text, capacity,
        "size=%zux%zu,fit=%s,colour=%s,scale=unit,interpolation=%s,crop=%.17g,crop_offset=%s",
        p->size[0], p->size[1], p->stretches ? "stretch" : "crop",
        b->channels == 1 ? "grey" : "rgb", p->is_bicubic ? "bicubic" : "bilinear",
        p->crop, p->rounds_offset ? "even" : "down");
}

/* Their indices unless the config names all. */
static json_t *name_classes(const json_t *config, size_t classes)
{
    json_t *names = json_array();
    char index[24];

    for (size_t i = 0; i < classes; i++) {
        snprintf(index, sizeof index, "%zu", i);
        json_t *name = json_object_get(json_object_get(config, "id2label"), index);

        if (!name) name = json_array_get(json_object_get(config, "label_names"), i);
        json_array_append_new(names, json_string_length(name) ? json_incref(name)
                                                              : json_string(index));
    }
    return names;
}

static json_t *describe_images(const tally_backbone *b, json_t *names, json_t *target)
{
    const tally_preprocessing *p = &b->preprocessing;

    return json_pack(
        "{s:[I, I, I], s:O, s:O*, s:i, s:i, s:i, s:s, s:i, s:s, s:f, s:s, s:b}",
        "picture", (json_int_t)b->channels, (json_int_t)p->size[0],
        (json_int_t)p->size[1], "classes", names, "label", target, "from", 0, "by", 255,
        "white", 255, "fit", p->stretches ? "stretch" : "crop", "bits", 8,
        "interpolation", p->is_bicubic ? "bicubic" : "bilinear", "crop", p->crop,
        "crop_offset", p->rounds_offset ? "even" : "down", "aliases", true);
}

tally_status tally_classifier_schema(json_t **schema, const char *dir)
{
    char path[TALLY_PATH_MOST];
    tally_pretrained_config c;

    TALLY_TRY(tally_pretrained_read_config(&c, dir));
    TALLY_TRY(tally_path(path, "%s/config.json", dir));
    const tally_backbone *b = &c.backbone;

    if (b->classes == 0)
        return TALLY_FAIL(
            OPTION,
            "%s has no head that gives one class or number; train one with tally train --model %s --data DATA",
            dir, TALLY_QUOTED(dir));
    json_auto_t *config = NULL;

    TALLY_TRY(tally_json_read(path, JSON_DECODE_INT_AS_REAL, &config));
    json_auto_t *names = name_classes(config, b->classes);
    json_auto_t *label = b->classes == 1
                             ? json_pack("{s:s, s:i, s:i, s:i}", "name", "", "from", 0,
                                         "by", 1, "empty", 0)
                             : json_pack("{s:s, s:O}", "name", "", "words", names);

    *schema =
        c.architecture->task == TALLY_CLASSIFIES_IMAGES
            ? describe_images(b, names, b->classes == 1 ? label : NULL)
            : json_pack("{s:[], s:O, s:I, s:b}", "texts", "label", label, "length",
                        (json_int_t)tally_tokenizer_max_length(dir, b->context),
                        "aliases", true);
    return *schema ? TALLY_OK
                   : TALLY_FAIL(MEMORY, "no memory for the classes of %s", dir);
}

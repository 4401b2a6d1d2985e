/* input.c — the rows that are to be answered: samples for the model, and cells that are
 * written beside the answers.
 *
 *     trained on a table with columns    table.c: some rows at a time
 *     on files with a picture each       pictures.c: such files, by their names
 *     on all else                        samples.c: rows of a source, by their number */

#include "tools/predict/input.h"

#include "data/image/decode/decode.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const predict_kind *choose_kind(const predict_asked *a)
{
    json_t *json = a->schema ? json_loads(a->schema, 0, NULL) : NULL;
    bool columns = json_object_get(json, "columns") != NULL,
         pictures = json_object_get(json, "picture") != NULL,
         files = json_object_get(json, "fit") != NULL;

    json_decref(json);
    if (columns) return &predict_table;
    return pictures && a->count && (files || tally_image_is_file(a->file))
               ? &predict_pictures
               : &predict_samples;
}

tally_status predict_rows_open(predict_rows *r, const predict_asked *a)
{
    r->kind = choose_kind(a);
    if (a->count > 1 && r->kind != &predict_pictures)
        return TALLY_FAIL(
            OPTION,
            "tally predict takes several files of pictures alone, and %s was "
            "trained on none; %s is more than one",
            a->run, a->files[1]);
    r->inner = calloc(1, r->kind->size);
    if (!r->inner) return TALLY_FAIL(MEMORY, "no memory to predict");
    return r->kind->open(r, a);
}

void predict_rows_turn(predict_rows *r)
{
    r->kind->turn(r);
}

tally_status predict_rows_next(predict_rows *r, bool *found)
{
    TALLY_TRY(r->kind->next(r, found));
    r->count += *found;
    return TALLY_OK;
}

void predict_rows_close(predict_rows *r)
{
    if (r->inner) r->kind->close(r);
    free(r->inner);
    tally_schema_close(&r->schema);
}

tally_status predict_read_options(const predict_asked *a, const tally_about *about,
                                  void *options)
{
    char pairs[1024], *rest = pairs;

    snprintf(pairs, sizeof pairs, "%s", a->read ? a->read : "");
    while (rest && *rest) {
        char *pair = rest, *value = strchr(pair, '=');

        rest = strchr(pair, ',');
        if (rest) *rest++ = '\0';
        if (!value) return TALLY_FAIL(OPTION, "--read: \"%s\" is not key=value", pair);
        *value = '\0';
        TALLY_TRY(tally_options_set("--read", about, options, pair, value + 1));
    }
    return TALLY_OK;
}

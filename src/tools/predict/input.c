/* input.c — chooses the reader of `tally predict` by what the model was trained on.
 *
 *     a table         table.c: rows of a CSV file
 *     image files     images.c: files and folders of them
 *     labeled texts   texts.c: rows of a table or of JSON Lines
 *     anything else   source.c: the samples of a data source */

#include "tools/predict/input.h"

#include "data/image/decode/decode.h"

#include <stdlib.h>

static const predict_reader *choose_reader(const predict_request *a)
{
    if (json_object_get(a->schema, "columns")) return &predict_table;
    if (json_object_get(a->schema, "texts")) return &predict_texts;
    if (!json_object_get(a->schema, "picture") || !a->count) return &predict_source;
    return json_object_get(a->schema, "fit") || tally_image_is_file(a->files[0])
               ? &predict_images
               : &predict_source;
}

tally_status predict_input_open(predict_input *r, const predict_request *a)
{
    r->reader = choose_reader(a);
    if (a->count > 1 && r->reader != &predict_images)
        return TALLY_FAIL(OPTION,
                          "tally predict takes several files only for a model of "
                          "images, which %s is not; unexpected file %s",
                          a->run, a->files[1]);
    r->inner = calloc(1, r->reader->size);
    if (!r->inner) return TALLY_FAIL(MEMORY, "no memory for the input");
    return r->reader->open(r, a);
}

void predict_input_close(predict_input *r)
{
    if (r->inner) r->reader->close(r);
    free(r->inner);
    tally_schema_close(&r->schema);
}

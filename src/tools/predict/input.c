/* input.c — chooses the reader of `tally predict` by what the model was trained on.
 *
 *     a table         table.c: rows or arrays
 *     image files     images.c: files and folders of them
 *     labeled texts   texts.c: rows of a table or of JSON Lines
 *     a graph         nodes.c: its nodes
 *     anything else   source.c: the samples of a data source */

#include "tools/predict/input.h"

#include "base/declaration.h"
#include "data/files/record.h"
#include "data/image/decode/decode.h"
#include "data/image/shards/probe.h"
#include "data/io/file_name.h"

#include <stdlib.h>

static const predict_reader *choose_reader(const predict_request *a)
{
    if (json_object_get(a->schema, "columns")) return &predict_table;
    if (json_object_get(a->schema, "texts")) return &predict_texts;
    if (tally_spec_provides(&tally_source_family, a->data ? a->data : a->training_data,
                            "graph_nodes"))
        return &predict_nodes;
    if (!json_object_get(a->schema, "picture") || !a->count) return &predict_source;
    if (tally_name_is_of(a->files[0], ".npy .npz")) return &predict_source;
    return json_object_get(a->schema, "fit") || tally_image_is_file(a->files[0]) ||
                   tally_image_shards_probe(a->files[0], false)
               ? &predict_images
               : &predict_source;
}

tally_status predict_input_open(predict_input *r, const predict_request *a)
{
    r->reader = choose_reader(a);
    if (a->count > 1 && r->reader == &predict_source)
        return TALLY_FAIL(
            OPTION,
            "tally predict takes several files only for a model of "
            "images, tables or texts, which %s is not; unexpected file %s",
            a->run, a->files[1]);
    r->parts = 1;
    r->inner = calloc(1, r->reader->size);
    if (!r->inner) return TALLY_FAIL(MEMORY, "no memory for the input");
    tally_file_record record = {.is_kept = true};
    tally_file_record *previous = tally_file_record_set(&record);
    const tally_status status = r->reader->open(r, a);

    tally_file_record_set(previous);
    r->warnings = record.warnings;
    record.warnings = (tally_strbuf){0};
    tally_file_record_clear(&record);
    return status;
}

void predict_input_close(predict_input *r)
{
    if (r->inner) r->reader->close(r);
    free(r->inner);
    tally_strbuf_close(&r->warnings);
    tally_schema_close(&r->schema);
    tally_file_list_close(&r->files);
}

tally_status predict_input_check_empty(const predict_input *r)
{
    char text[1024];

    if (r->counts.samples) return TALLY_OK;
    if (r->reader == &predict_texts)
        return TALLY_FAIL(FORMAT, "%s holds no rows",
                          r->is_stdin ? r->form->file : *r->files.path);
    if (r->reader != &predict_images) return TALLY_OK;
    predict_counts_describe(&r->counts, 0, text, sizeof text);
    return TALLY_FAIL(FORMAT, "the input has no readable image%s%s%s",
                      r->counts.archives ? "; unpack archives first" : "", text,
                      r->omissions);
}

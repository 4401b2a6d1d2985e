/* inference.c — a model that was trained, open without its data.
 *
 *     description -> options: the model      schema -> how many features and classes
 *
 * Data without a schema, such as a graph, is opened to learn its sizes. */

#include "tools/inference/inference.h"

#include "data/text/text.h"
#include "data/text/tokens.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/predictions.h"
#include "run/weights/import.h"

#include <stdlib.h>

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    (void)s, (void)split, (void)rows, (void)n, (void)x, (void)label;
    return TALLY_FAIL(UNSUPPORTED, "an exported model has no samples");
}

static const tally_source_ops sizes = {
    .about = {.name = "sizes", .brief = "of samples, without any", .paper = ""},
    .fetch = fetch,
};

/* ---- what the data was ---- */

static tally_status read_table(export_saved *s)
{
    char *text = json_dumps(s->schema, JSON_COMPACT);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for a schema");
    tally_status status = tally_schema_parse(&s->table, text);
    free(text);
    TALLY_TRY(status);
    s->samples = EXPORT_TABLE;
    s->source.features = tally_schema_features(&s->table);
    s->source.classes = tally_schema_classes(&s->table);
    s->classes =
        json_incref(json_object_get(json_object_get(s->schema, "label"), "words"));
    return TALLY_OK;
}

static tally_status read_text(export_saved *s)
{
    char *text = json_dumps(s->schema, JSON_COMPACT);
    tally_tokens tokens = {0};

    if (!text) return TALLY_FAIL(MEMORY, "no memory for a vocabulary");
    tally_status status = tally_tokens_parse(&tokens, text);
    s->samples = EXPORT_TEXT;
    s->source.classes = tokens.count;
    tally_tokens_close(&tokens);
    free(text);
    TALLY_TRY(status);
    TALLY_TRY(tally_text_length(s->run.options->data, &s->source.features));
    s->source.labels = s->source.features;
    return TALLY_OK;
}

static void read_pictures(export_saved *s)
{
    const json_t *shape = json_object_get(s->schema, "picture");

    s->samples = EXPORT_PICTURES;
    s->source.features = 1;
    for (size_t i = 0; i < 3; i++) {
        s->source.shape[i] = (size_t)json_integer_value(json_array_get(shape, i));
        s->source.features *= s->source.shape[i];
    }
}

/* Runs of the first release have no schema; their data, read as it was then, may have one. */
static tally_status open_data(export_saved *s)
{
    TALLY_TRY(tally_source_open_as(&s->source, s->run.options->data, ""));
    if (!s->source.schema || !*s->source.schema) return TALLY_OK;
    s->schema = json_loads(s->source.schema, 0, NULL);
    if (!s->schema) return TALLY_FAIL(MEMORY, "no memory for a schema");
    tally_source_close(&s->source);
    s->source = (tally_source){.ops = &sizes};
    return TALLY_OK;
}

static tally_status read_sizes(export_saved *s)
{
    if (!s->schema) TALLY_TRY(open_data(s));
    if (!s->schema) return TALLY_OK;
    if (json_object_get(s->schema, "columns")) return read_table(s);
    if (json_object_get(s->schema, "tokens")) return read_text(s);
    if (json_object_get(s->schema, "picture")) {
        read_pictures(s);
    } else {
        s->samples = EXPORT_SPARSE;
        s->source.features =
            (size_t)json_integer_value(json_object_get(s->schema, "features"));
    }
    s->classes = json_incref(json_object_get(s->schema, "classes"));
    s->source.classes = json_array_size(s->classes);
    return TALLY_OK;
}

/* ---- all of it ---- */

static tally_status read_description(export_saved *s, const char *path)
{
    TALLY_TRY(tally_description_read(&s->description, path));
    s->schema = json_incref(json_object_get(s->description, "schema"));
    json_object_del(s->description, "schema");
    TALLY_TRY(tally_config_read(&s->run, path, s->description, NULL));
    TALLY_TRY(tally_config_resolve(&s->run));
    return tally_output_heads_check(s->run.options->trainer);
}

tally_status export_saved_open(export_saved *s, const char *path, char *why,
                               size_t most)
{
    TALLY_TRY(read_description(s, path));
    s->source.ops = &sizes;
    TALLY_TRY(read_sizes(s));
    const tally_config *o = s->run.options;
    tally_objective *f = &s->model;

    TALLY_TRY(tally_output_heads_find(&s->heads, o->trainer, &s->source));
    TALLY_TRY(tally_answers_open(f, o->compute, o->model, &s->heads.source, 1));
    tally_real *w = tally_allocate(f->layout.length, sizeof *w);
    if (!w) return TALLY_FAIL(MEMORY, "no memory for the model");
    s->what = (tally_checkpoint){
        .layout = &f->layout, .w = w, .kept = &f->kept, .buffers = f->buffers};
    return tally_weights_read(path, f, &s->what, why, most);
}

void export_saved_close(export_saved *s)
{
    free(s->what.w);
    tally_objective_close(&s->model);
    if (s->source.ops != &sizes) tally_source_close(&s->source);
    tally_schema_close(&s->table);
    tally_config_close(&s->run);
    json_decref(s->classes);
    json_decref(s->schema);
    json_decref(s->description);
    *s = (export_saved){0};
}

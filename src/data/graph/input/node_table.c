/* node_table.c — the nodes of a graph from a table.
 *
 * For a new run the source csv infers the columns, without scaling them.  Then all rows are read with that
 * schema, those without a label too.  The object "graph" of the run's schema gets these keys:
 *
 *     "table"              the table's schema, whose label is the "label" beside "graph"
 *     "id", "id_at"        the name and the position of the column of IDs, if there is one
 *     "split", "split_at"  the same of the column that names a node's split
 *     "train_mask", ...    the same of each mask of a split
 *     "minus_one"          the label -1 means none */

#include "base/text.h"
#include "data/blocks/group.h"
#include "data/files/record.h"
#include "data/graph/input/split_columns.h"
#include "data/graph/node_ids.h"
#include "data/messages/advice.h"
#include "data/note.h"
#include "data/rows/files.h"
#include "data/source.h"
#include "data/tabular/csv/csv_parse.h"

#include <stdlib.h>

static const char *const masks[TALLY_GRAPH_SPLITS] = {"train_mask", "val_mask",
                                                      "test_mask"};

/* ---- the columns of a new run ---- */

/* The ID, and a column of words and masks each by their usual names and by the option. */
enum { RESERVED_MAX = 1 + 2 * (1 + TALLY_GRAPH_SPLITS) };

typedef struct reservations {
    json_t *graph; /* that object of the schema */
    const tally_dialect *dialect;
    tally_reserved_column column[RESERVED_MAX];
    size_t count;
} reservations;

static void reserve_column(reservations *r, const char *role, size_t k)
{
    char key[32];

    if (k == GRAPH_NO_COLUMN) return;
    json_object_set_new(r->graph, role,
                        json_string(r->dialect->name ? r->dialect->name[k] : ""));
    snprintf(key, sizeof key, "%s_at", role);
    json_object_set_new(r->graph, key, json_integer((json_int_t)k));
    tally_reserved_column *c = &r->column[r->count++];

    c->at = k;
    snprintf(c->why, sizeof c->why, "node %s", role);
}

static void reserve_split(reservations *r, graph_split_columns c)
{
    reserve_column(r, "split", c.words);
    for (int split = 0; split < TALLY_GRAPH_SPLITS; split++)
        reserve_column(r, masks[split], c.mask[split]);
}

static tally_status reserve_columns(const graph_options *o, tally_row_reader *file,
                                    bool is_whole, reservations *r)
{
    graph_split_columns named = graph_no_split_columns;
    size_t id = GRAPH_NO_COLUMN, label;

    if (file->stream.binary)
        return o->id && strcmp(o->id, "none") != 0
                   ? TALLY_FAIL(
                         OPTION,
                         "data graph: the rows of the array %s are numbered from 0, and have no column id",
                         file->dialect.file)
                   : TALLY_OK;
    if (!o->table.label)
        return TALLY_FAIL(
            OPTION,
            "data graph: name the column of %s with the classes, as in --label topic",
            file->dialect.file);
    TALLY_TRY(tally_csv_find_column(&file->dialect, o->table.label, &label));
    graph_split_columns usual = graph_find_usual_split(&file->dialect, label);

    graph_find_named_split(o->split, &file->dialect, &named);
    if (o->split && !graph_has_masks(&named)) usual.words = GRAPH_NO_COLUMN;
    reserve_split(r, usual);
    reserve_split(r, named);
    if (!o->id)
        TALLY_TRY(graph_find_id_column(o, file, is_whole, label, &id));
    else if (strcmp(o->id, "none") != 0)
        TALLY_TRY(tally_csv_find_column(&file->dialect, o->id, &id));
    reserve_column(r, "id", id);
    return TALLY_OK;
}

/* Beside classes that are numbered from 0, -1 is the usual mark of an unlabeled node. */
static void find_minus_one(const graph_input *in, json_t *label)
{
    json_t *words = json_object_get(label, "words");
    const char *name = in->options->table.label ? in->options->table.label : "y",
               *listed = in->options->table.words;

    if (json_array_size(words) < 3 ||
        islessgreater(json_number_value(json_array_get(words, 0)), -1) ||
        (listed &&
         tally_cell_is_one_of(&(tally_cell){name, (uint32_t)strlen(name)}, listed)))
        return;
    json_array_remove(words, 0);
    json_object_set_new(in->own, "minus_one", json_true());
    tally_note_warn(
        in->source,
        "nodes with the label -1 count as unlabeled; --data.words %s makes -1 a class",
        TALLY_QUOTED(name));
}

/* The cells of a profile last until the first row is read, so this opens the file again. */
static tally_status warn_of_unused_split(const graph_input *in, const char *path,
                                         const json_t *table)
{
    const graph_options *o = in->options;
    TALLY_SCOPED_ROW_READER file = {tally_csv_request(&o->table, &(tally_schema){0})};
    TALLY_SCOPED_STRBUF option = {0};

    if (o->split) return TALLY_OK;
    TALLY_TRY(tally_row_reader_open(&file, path));
    if (file.stream.binary) return TALLY_OK;
    graph_suggest_split(&file.dialect, json_object_get(table, "columns"), &option);
    if (option.n)
        tally_note_warn(
            in->source,
            "%.*s is read as a feature of the nodes; if it is their split, add --data.split %s",
            (int)option.n, (char *)option.at,
            TALLY_QUOTED(tally_strbuf_text(&option).at));
    return tally_strbuf_status(&option);
}

static tally_status infer_schema(graph_input *in, const tally_example_files *files)
{
    const char *path = *files->of[TALLY_TRAIN].path;
    tally_csv options = in->options->table;
    tally_source table = {&tally_source_csv, &options};
    TALLY_SCOPED_ROW_READER file = {tally_csv_request(&options, &(tally_schema){0})};
    reservations reserved = {in->own, &file.dialect};

    TALLY_TRY(tally_row_reader_open(&file, path));
    TALLY_TRY(reserve_columns(in->options, &file, !files->has_parts, &reserved));
    options.train = in->options->file;
    options.reserved = reserved.column;
    options.reserved_count = reserved.count;
    options.regression = TALLY_REGRESSION_FALSE;
    options.scale = TALLY_TABLE_NONE;
    options.has_nodes = true;
    tally_file_record *record = tally_file_record_set(NULL); /* it has these files */
    const tally_status status = table.ops->open(&table);
    json_auto_t *schema = status ? NULL : json_loads(table.schema, 0, NULL);

    table.ops->close(&table);
    free(table.schema);
    tally_file_record_set(record);
    TALLY_TRY(status);
    tally_string_cut(table.note, in->source->note, 2 * sizeof table.note / 3);
    TALLY_TRY(warn_of_unused_split(in, path, schema));
    find_minus_one(in, json_object_get(schema, "label"));
    json_object_set(in->schema, "label", json_object_get(schema, "label"));
    json_object_del(schema, "label");
    json_object_set(in->own, "table", schema);
    return TALLY_OK;
}

/* ---- the rows ---- */

typedef struct node_reader {
    graph_input *in;
    tally_schema schema;
    bool has_minus_one; /* as the first class of that schema */
    tally_sparse_batch features;
    size_t entries; /* the most that a row has */
    tally_strbuf labels, splits;
    size_t conflicts; /* nodes whose masks contradict the column split */
} node_reader;

static void close_reader(node_reader *r)
{
    tally_schema_close(&r->schema);
    tally_sparse_batch_close(&r->features);
    tally_strbuf_close(&r->labels);
    tally_strbuf_close(&r->splits);
}

static tally_status open_reader(node_reader *r)
{
    json_auto_t *table = json_copy(json_object_get(r->in->own, "table"));
    json_auto_t *label = json_deep_copy(json_object_get(r->in->schema, "label"));

    r->has_minus_one = json_object_get(r->in->own, "minus_one") != NULL;
    if (r->has_minus_one)
        json_array_insert_new(json_object_get(label, "words"), 0, json_real(-1));
    json_object_set(table, "label", label);
    TALLY_SCOPED char *text = json_dumps(table, JSON_COMPACT);

    if (!text) return TALLY_FAIL(MEMORY, "no memory for a schema");
    TALLY_TRY(tally_schema_parse_columns(&r->schema, text));
    if (r->schema.target.kind != TALLY_CATEGORY)
        return TALLY_FAIL(FORMAT, "schema: the graph has no classes");
    r->entries = tally_schema_entries(&r->schema);
    return tally_sparse_batch_begin(&r->features, 1);
}

/* *k <- the column of this file that reserve_column has recorded. */
static tally_status match_column(const node_reader *r, const tally_dialect *d,
                                 const char *role, size_t *k)
{
    const char *name = json_string_value(json_object_get(r->in->own, role));
    char text[32];

    if (!name) return TALLY_OK;
    snprintf(text, sizeof text, "%s_at", role);
    size_t at = (size_t)json_integer_value(json_object_get(r->in->own, text));

    at -= d->columns < r->schema.count && at > r->schema.label;
    if (d->name && *name) return tally_csv_find_column(d, name, k);
    if (at >= d->columns)
        return TALLY_FAIL(FORMAT, "%s has no column %zu, which held the %s in training",
                          d->file, at + 1, role);
    *k = at;
    return TALLY_OK;
}

static tally_status match_split(const node_reader *r, const tally_dialect *d,
                                graph_split_columns *c)
{
    r->in->has_split_column = graph_find_named_split(r->in->options->split, d, c);
    if (r->in->has_split_column) return TALLY_OK;
    TALLY_TRY(match_column(r, d, "split", &c->words));
    for (int i = 0; i < TALLY_GRAPH_SPLITS; i++)
        TALLY_TRY(match_column(r, d, masks[i], &c->mask[i]));
    if (r->in->needs_whole_split && c->mask[TALLY_TRAIN] == GRAPH_NO_COLUMN)
        c->mask[TALLY_VALIDATE] = c->mask[TALLY_TEST] = GRAPH_NO_COLUMN;
    return TALLY_OK;
}

static tally_status add_id(tally_edges *g, const tally_row_reader *file, size_t k)
{
    const tally_place place = graph_place_of(file, k);
    const size_t count = g->ids.hashes.count;
    char id[TALLY_NODE_ID_MAX];

    tally_node_id_read(&file->record.cell[k], id);
    if (!*id)
        return tally_refuse(
            place,
            "the node has no ID of 1 to %d bytes; --data.id names the column of IDs",
            TALLY_NODE_ID_MAX - 1);
    TALLY_TRY(tally_lexicon_set(&g->ids, tally_passage_of(id), (uint32_t)count));
    if (g->ids.hashes.count > count) return TALLY_OK;
    return tally_refuse(
        place,
        "duplicate node \"%.80s\"; give each node one row, or name the column of IDs with --data.id",
        id);
}

/* Moves the one row of the frame to the features, without its zeros. */
static tally_status add_row(node_reader *r, tally_frame *frame, int32_t *label)
{
    tally_sparse_batch *x = &r->features;
    const size_t first = x->entries;

    TALLY_TRY(tally_array_reserve(&x->start, &x->start_capacity, x->count + 2,
                                  sizeof *x->start));
    TALLY_TRY(tally_frame_append(frame, &r->schema, frame->cell, r->entries, x, label));
    x->entries = first;
    for (size_t k = first; k < x->start[x->count]; k++)
        if (islessgreater(x->value[k], (tally_real)0))
            tally_sparse_batch_add(x, x->index[k], x->value[k]);
    x->start[x->count] = x->entries;
    *label = isnan(frame->cell[frame->width - 1]) ? TALLY_NO_LABEL
                                                  : *label - r->has_minus_one;
    frame->count = 0;
    tally_strbuf_add(&r->labels, label, sizeof *label);
    return tally_strbuf_status(&r->labels);
}

static tally_status read_file(node_reader *r, const char *path, bool has_parts)
{
    tally_edges *g = r->in->graph;
    const graph_options *o = r->in->options;
    __attribute__((cleanup(tally_frame_close))) tally_frame frame = {0};
    __attribute__((cleanup(tally_csv_reader_close))) tally_csv_reader csv = {
        &o->table, path, !g->skips_labels, TALLY_PART_TRAIN, .has_parts = has_parts};
    const tally_row_reader *file = &csv.values.file;
    graph_split_columns columns = graph_no_split_columns;
    size_t id = GRAPH_NO_COLUMN;

    TALLY_TRY(tally_csv_reader_open(&csv, &r->schema, &frame));
    /* Without offsets, a prediction gets the same values as training. */
    memset(frame.base, 0, frame.width * sizeof *frame.base);
    if (!o->id)
        TALLY_TRY(match_column(r, &file->dialect, "id", &id));
    else if (strcmp(o->id, "none") != 0)
        TALLY_TRY(tally_csv_find_column(&file->dialect, o->id, &id));
    if (file->stream.binary && id != GRAPH_NO_COLUMN)
        return TALLY_FAIL(
            FORMAT, "%s is an array, expected a table with the IDs of the nodes", path);
    if (csv.labelled && !file->stream.binary)
        TALLY_TRY(match_split(r, &file->dialect, &columns));
    else
        r->in->has_split_column =
            graph_find_named_split(o->split, &file->dialect, &(graph_split_columns){0});
    for (bool found;;) {
        int32_t label = TALLY_NO_LABEL;
        int8_t split;

        TALLY_TRY(tally_csv_reader_next(&csv, &found));
        if (!found) return tally_strbuf_status(&r->splits);
        TALLY_TRY(add_row(r, &frame, &label));
        if (id != GRAPH_NO_COLUMN) TALLY_TRY(add_id(g, file, id));
        if (columns.words == GRAPH_NO_COLUMN && !graph_has_masks(&columns)) continue;
        TALLY_TRY(graph_read_split(&columns, file, label != TALLY_NO_LABEL, &split,
                                   &r->conflicts));
        tally_strbuf_add(&r->splits, &split, sizeof split);
    }
}

static tally_status finish(node_reader *r)
{
    tally_edges *g = r->in->graph;
    json_t *classes = json_object_get(json_object_get(r->in->schema, "label"), "words");

    TALLY_TRY(tally_graph_open_nodes(g, r->in->options->file, r->features.count));
    memcpy(g->label, tally_strbuf_text(&r->labels).at, r->labels.n);
    tally_csr_adopt(&g->features, &r->features, tally_schema_features(&r->schema));
    g->classes = json_array_size(classes);
    json_object_set(r->in->schema, "classes", classes);
    if (!g->ids.hashes.count)
        graph_remark(r->in, "no column of IDs: the nodes are numbered from 0");
    if (r->conflicts)
        tally_note_warn(
            r->in->source,
            "the column split is used, but the masks put %zu node%s elsewhere; --data.split names that column or the masks, as in train_mask+test_mask",
            r->conflicts, tally_text_plural(r->conflicts));
    if (!r->splits.n) return TALLY_OK;
    if (r->splits.n != g->nodes)
        return TALLY_FAIL(FORMAT, "%s: some files lack the column of the split",
                          r->in->options->file);
    g->split = r->splits.at;
    r->splits = (tally_strbuf){0};
    return TALLY_OK;
}

tally_status graph_read_nodes(graph_input *in)
{
    const graph_options *o = in->options;
    __attribute__((cleanup(tally_example_files_close))) tally_example_files files = {0};
    __attribute__((cleanup(close_reader))) node_reader r = {in};

    if (o->table.fill == TALLY_FILL_FALSE)
        return TALLY_FAIL(
            OPTION,
            "data graph: fill=false would drop nodes that edges refer to; use auto or true");
    if (tally_group_get()->local || strcmp(o->file, "-") == 0 ||
        strcmp(o->edges, "-") == 0)
        return TALLY_FAIL(
            OPTION,
            "data graph: every rank reads the whole graph from files, so standard input and --shards local are not supported");
    TALLY_TRY(tally_example_files_find(&files, (const char *[3]){o->file}));
    if (!json_object_get(in->own, "table")) {
        if (in->source->unlabelled && json_object_get(in->schema, "features"))
            return TALLY_FAIL(
                OPTION,
                "the model was trained on arrays, not on tables of nodes and edges");
        TALLY_TRY(infer_schema(in, &files));
    }
    TALLY_TRY(open_reader(&r));
    for (const tally_file_list *l = files.of; l < files.of + 3; l++)
        for (size_t i = 0; i < l->count; i++)
            TALLY_TRY(read_file(&r, l->path[i], files.has_parts));
    return finish(&r);
}

/* nodes.c — the nodes of a graph, each identified by its ID.
 *
 *     no file, or FILE    every node, read with the options of training
 *     --data SPEC         the test nodes, numbered as the samples of any source; the ID comes last */

#include "base/option.h"
#include "base/spec/pairs.h"
#include "data/files/record.h"
#include "data/graph/graph.h"
#include "data/json.h"
#include "data/messages/advice.h"
#include "data/note.h"
#include "data/source.h"
#include "tools/predict/input.h"

#include <stdio.h>
#include <string.h>

typedef struct node_reader {
    size_t next, count;
    predict_id_column first; /* the ID, or the number in the split */
    char id[TALLY_NODE_ID_MAX + TALLY_STREAM_ZEROS];
    tally_cell cells[2];
    size_t text_columns[2];
} node_reader;

static void begin_batch(predict_input *r)
{
    const node_reader *p = r->inner;

    r->first = p->next;
}

static tally_status next(predict_input *r, bool *found)
{
    node_reader *p = r->inner;
    char number[32];

    *found = p->next < p->count;
    if (!*found) return TALLY_OK;
    tally_graph_node_id(&r->source, r->split, p->next++, p->id);
    snprintf(number, sizeof number, "%zu", p->next);
    predict_id_column_set(&p->first, r->last_column ? number : p->id);
    p->cells[0] = p->first.cell;
    p->cells[1] = (tally_cell){p->id, (uint32_t)strlen(p->id)};
    return TALLY_OK;
}

static void close(predict_input *r)
{
    tally_source_close(&r->source);
}

static tally_status open_source(tally_source *s, const predict_request *a)
{
    const tally_about *about;
    void *options;

    if (a->count > 1)
        return TALLY_FAIL(
            OPTION,
            "tally predict takes one file of nodes; name the edges as in --edges %s",
            TALLY_QUOTED(a->files[1]));
    TALLY_TRY(tally_family_open(
        &tally_source_family, a->data ? a->data : a->training_data, &about, &options));
    tally_status status =
        a->count ? tally_options_set("data graph", about, options, "file", *a->files)
                 : TALLY_OK;

    if (!a->data) tally_graph_select_all_nodes(options);
    if (!status && !a->data && a->count &&
        tally_spec_has_key(a->training_data, "encoding"))
        status = tally_options_set("data graph", about, options, "encoding", "UTF-8");
    for (size_t i = 0; !status && !a->data && i < a->option_count; i++)
        if (strcmp(a->options[i].key, "edges") == 0)
            status = tally_options_set("data graph", about, options, "edges_encoding",
                                       "UTF-8");
    if (!status) status = predict_read_options(a, about, options);
    if (!status)
        return tally_source_answer(s, about, options, a->schema ? a->schema_text : "");
    tally_options_close(about, options);
    return status;
}

static tally_status open(predict_input *r, const predict_request *a)
{
    node_reader *p = r->inner;
    const tally_source *s = &r->source;
    const char *column = tally_json_text_at(json_object_get(a->schema, "graph"), "id");
    const bool is_named = *column != '\0';

    TALLY_TRY(open_source(&r->source, a));
    const char *note = s->note;

    for (char text[TALLY_NOTE_WARNING_MAX]; tally_note_take_warning(&note, text);)
        tally_warnings_add(&tally_file_record_get()->warnings, "%s", text);
    TALLY_TRY(predict_id_column_open(&p->first, r, a->schema,
                                     a->data    ? "row"
                                     : is_named ? column
                                                : "node"));
    r->last_column = a->data ? "node" : NULL;
    p->first.cells = (tally_records){.count = a->data ? 2 : 1, .cell = p->cells};
    /* In JSON, an ID such as 1.10 or 1e3 must stay as it is. */
    p->text_columns[0] = p->text_columns[1] = p->first.cells.count - 1;
    if (is_named) r->text_columns = p->text_columns;
    r->split = s->test_count ? TALLY_TEST : TALLY_TRAIN;
    p->count = s->test_count ? s->test_count : s->train_count;
    return TALLY_OK;
}

const predict_reader predict_nodes = {.size = sizeof(node_reader),
                                      .open = open,
                                      .begin_batch = begin_batch,
                                      .next = next,
                                      .close = close};

/* edge_table.c — the edges of a graph from a table.
 *
 *     endpoints    the columns with such names as source and target, or else the first two;
 *                  endpoints.c checks either
 *     weight       the column with such a name as weight, or the last of three without a header
 *
 * IDs may be words, so the types of the cells do not show a header.  Instead, a line before the first
 * edge is a header if it names no node. */

#include "base/scalar.h"
#include "base/text.h"
#include "data/graph/input/endpoints.h"
#include "data/graph/node_ids.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/note.h"
#include "data/rows/files.h"
#include "data/tabular/csv/csv_parse.h"
#include "data/tabular/csv/decimal_marks.h"

enum { SOURCE, TARGET, WEIGHT, ROLES };

static const char *const usual_names[ROLES] = {
    "source+src+from+source_id+src_id+from_id+source_node+from_node+head+:start_id",
    "target+dst+dest+destination+to+target_id+dst_id+to_id+target_node+to_node+tail+:end_id",
    "weight+weights+edge_weight+w"};

typedef struct edge_reader {
    graph_input *in;
    tally_row_reader *file;
    tally_edge_list *list;
    graph_endpoints *check; /* of all files */
    tally_dialect header;   /* only the names of delimited text, if it has some */
    size_t column[ROLES];
    size_t width;    /* the cells that an edge needs; 0 before the first edge */
    bool has_guess;  /* an endpoint was taken by its position */
    bool is_checked; /* by endpoints.c */
    bool is_shifted; /* the rows have an index that the header lacks */
} edge_reader;

static void close_reader(edge_reader *r)
{
    tally_dialect_close(&r->header);
}

static uint32_t node_in(const edge_reader *r, size_t k)
{
    char id[TALLY_NODE_ID_MAX];

    if (k >= r->file->record.count) return TALLY_ABSENT;
    tally_node_id_read(&r->file->record.cell[k], id);
    return tally_node_find(r->in->graph, id);
}

static tally_place place_of(const edge_reader *r, size_t k)
{
    return (tally_place){r->file->dialect.file, "field", r->file->record.line, k + 1};
}

/* ---- the header ---- */

static bool has_usual_name(const tally_records *record, int role)
{
    char name[TALLY_WORD_MOST];

    for (size_t k = 0; k < record->count; k++)
        if (tally_cell_text(&record->cell[k], name) &&
            graph_name_is_one_of(name, usual_names[role]))
            return true;
    return false;
}

/* An ID may start with # too. */
static bool is_comment(const edge_reader *r)
{
    const tally_records *c = &r->file->record;

    return !r->file->has_objects && c->cell->n &&
           (*c->cell->at == '#' || *c->cell->at == '%') &&
           node_in(r, 0) == TALLY_ABSENT &&
           (c->count != r->file->dialect.columns || c->cell->n == 1 ||
            node_in(r, 1) == TALLY_ABSENT);
}

static tally_status keep_header(edge_reader *r)
{
    const tally_records *c = &r->file->record;
    tally_preview line = {.count = 1,
                          .columns = c->count,
                          .first[1] = c->count,
                          .line[0] = c->line,
                          .cell = c->cell};

    tally_dialect_close(&r->header);
    r->header = (tally_dialect){.file = r->file->dialect.file, .first = 1};
    return tally_dialect_describe(&r->header, &line, true);
}

/* A line with gaps may hold the titles of groups of columns, above their names. */
static bool awaits_names(const edge_reader *r)
{
    for (size_t k = 1; r->header.name && k + 1 < r->header.columns; k++)
        if (!*r->header.name[k]) return true;
    return !r->header.name;
}

/* Classifies a line before the first edge as a title, a header or that edge.  pandas names columns 0, 1, ... */
static tally_status read_preamble(edge_reader *r, bool *is_edge)
{
    const tally_records *c = &r->file->record;
    const int asked = r->in->options->edge_header;
    const size_t columns = r->file->dialect.columns;
    size_t filled = 0, nodes = 0, numbers = 0;

    for (size_t k = 0; k < c->count; k++) {
        double x;

        filled += c->cell[k].n > 0;
        nodes += node_in(r, k) != TALLY_ABSENT;
        numbers +=
            tally_cell_number(&c->cell[k], '.', &x) && islessgreater(x, (double)k);
    }
    const bool is_title = node_in(r, 0) == TALLY_ABSENT &&
                          node_in(r, 1) == TALLY_ABSENT && columns > 1 &&
                          (filled < 2 || c->count != columns);
    const bool is_usual = has_usual_name(c, SOURCE) && has_usual_name(c, TARGET) &&
                          (!r->header.name || !nodes);
    const bool has_index = c->count > 2 && !c->cell->n && !r->header.name &&
                           tally_cell_is_one_of(c->cell + 1, "0") &&
                           tally_cell_is_one_of(c->cell + 2, "1");
    const bool is_header =
        asked == TALLY_HEADER_AUTO
            ? is_usual || has_index ||
                  (awaits_names(r) && !is_title && !nodes && !numbers)
            : asked == TALLY_HEADER_TRUE && !r->header.name && !is_title;

    *is_edge = !is_header && (!is_title || c->line > TALLY_PREVIEW_TOP);
    return is_header ? keep_header(r) : TALLY_OK;
}

static bool repeats_header(const edge_reader *r)
{
    const tally_records *c = &r->file->record;
    char name[TALLY_WORD_MOST];

    if (!r->header.name || c->count != r->header.columns) return false;
    for (size_t k = 0; k < c->count; k++)
        if (!tally_cell_text(&c->cell[k], name) ||
            strcmp(name + (strncmp(name, "\xef\xbb\xbf", 3) == 0 ? 3 : 0),
                   r->header.name[k]) != 0)
            return false;
    return true;
}

/* ---- the columns ---- */

static bool has_role(const edge_reader *r, size_t k)
{
    return k == r->column[SOURCE] || k == r->column[TARGET] || k == r->column[WEIGHT];
}

static tally_status apply_options(edge_reader *r, const tally_dialect *d)
{
    const graph_options *o = r->in->options;
    char source[TALLY_WORD_MOST];

    if (o->weight && strcmp(o->weight, "none") != 0)
        TALLY_TRY(tally_csv_find_column(d, o->weight, &r->column[WEIGHT]));
    if (!o->endpoints) return TALLY_OK;
    const char *plus = o->endpoints + tally_column_names_first(&d->index, o->endpoints);

    if (!*plus)
        return TALLY_FAIL(
            OPTION, "data graph: endpoints=%s is not two columns, such as from+to",
            o->endpoints);
    snprintf(source, sizeof source, "%.*s", (int)(plus - o->endpoints), o->endpoints);
    TALLY_TRY(tally_csv_find_column(d, source, &r->column[SOURCE]));
    return tally_csv_find_column(d, plus + 1, &r->column[TARGET]);
}

/* Neo4j writes :START_ID, with a name before it or an ID space after it. */
static bool names_role(const edge_reader *r, const char *name, int role)
{
    return graph_name_is_one_of(name, usual_names[role]) ||
           (role != WEIGHT && !graph_schema_says(r->in, "endpoints", "whole_names") &&
            strstr(name, role == SOURCE ? ":START_ID" : ":END_ID"));
}

static bool has_row_index(const tally_dialect *d)
{
    return d->name && d->columns > 2 &&
           graph_name_is_one_of(**d->name ? *d->name : "index",
                                "index+unnamed: 0+edge+edge_id");
}

/* In a,b,from,to the last two are a period if the first edge of the table has its nodes only in the others. */
static bool has_period(const edge_reader *r, const tally_dialect *d)
{
    const size_t from = r->column[SOURCE], to = r->column[TARGET],
                 first = has_row_index(d);

    if (r->has_guess || r->in->options->endpoints || tally_min(from, to) < first + 2 ||
        !graph_name_is_one_of(d->name[from], "from") ||
        !graph_name_is_one_of(d->name[to], "to"))
        return false;
    if (!r->list->skipped.usable && !r->list->skipped.places.count)
        r->check->has_period =
            node_in(r, from) == TALLY_ABSENT && node_in(r, to) == TALLY_ABSENT &&
            node_in(r, first) != TALLY_ABSENT && node_in(r, first + 1) != TALLY_ABSENT;
    return r->check->has_period;
}

static void guess_columns(edge_reader *r, const tally_dialect *d)
{
    size_t *column = r->column;

    for (int role = SOURCE; d->name && role < ROLES; role++)
        for (size_t k = 0; k < d->columns && column[role] == GRAPH_NO_COLUMN; k++)
            if (!has_role(r, k) && names_role(r, d->name[k], role) &&
                (role != WEIGHT || d->columns > 2))
                column[role] = k;
    r->has_guess =
        column[SOURCE] == GRAPH_NO_COLUMN || column[TARGET] == GRAPH_NO_COLUMN;
    if (has_period(r, d)) {
        column[SOURCE] = column[TARGET] = GRAPH_NO_COLUMN;
        r->has_guess = true;
    }
    /* In id,a,b the first column numbers the edges, but in id,friend,weight it does not. */
    const bool has_id =
        d->name && d->columns > (column[WEIGHT] == GRAPH_NO_COLUMN ? 2U : 3U) &&
        graph_name_is_one_of(*d->name, "id") && node_in(r, 2) != TALLY_ABSENT;

    for (int role = SOURCE; role <= TARGET; role++)
        for (size_t k = has_row_index(d) || has_id;
             k < d->columns && column[role] == GRAPH_NO_COLUMN; k++)
            if (!has_role(r, k)) column[role] = k;
    if (!d->name && d->columns == 3 && column[WEIGHT] == GRAPH_NO_COLUMN &&
        !has_role(r, 2) && tally_profile_is_numeric(&d->profile[2]))
        column[WEIGHT] = 2;
}

static void describe_columns(const edge_reader *r, const tally_dialect *d)
{
    static const char *const before[ROLES] = {"edges from ", " to ", ", weighted by "};
    char text[200] = "";
    size_t used = 0;

    for (int role = SOURCE; role < ROLES && r->column[role] != GRAPH_NO_COLUMN; role++)
        if (d->name)
            tally_text_append(text, sizeof text, &used, "%s%s", before[role],
                              d->name[r->column[role]]);
        else
            tally_text_append(text, sizeof text, &used, "%scolumn %zu", before[role],
                              r->column[role] + 1);
    graph_remark(r->in, "%s%s", text,
                 r->column[WEIGHT] == GRAPH_NO_COLUMN && d->columns > 2
                     ? ", unweighted (--data.weight names a column)"
                     : "");
}

/* The first two columns of an adjacency matrix, or of PyG's two rows, would pass for edges. */
static bool is_matrix(const edge_reader *r, const tally_dialect *d)
{
    enum { MIN_NODES = 5, MAX_COLUMNS = 32 };

    return (d->columns > MAX_COLUMNS ||
            (d->columns >= MIN_NODES && d->columns >= r->in->graph->nodes)) &&
           !(d->name &&
             graph_name_is_one_of(d->name[r->column[SOURCE]], usual_names[SOURCE]));
}

/* The parts of a table are checked together, so one with other columns is left out. */
static tally_status begin_check(edge_reader *r, const tally_dialect *d)
{
    const size_t *column = r->column;
    const size_t chosen[] = {tally_min(column[SOURCE], column[TARGET]),
                             tally_max(column[SOURCE], column[TARGET])};
    graph_endpoints *e = r->check;
    const bool has_only_weight =
        column[WEIGHT] != GRAPH_NO_COLUMN && d->name && d->columns == 3;

    r->is_checked = !r->in->options->endpoints && d->columns > 2 && !has_only_weight &&
                    chosen[1] < GRAPH_EDGE_COLUMNS_MAX &&
                    (!e->count || memcmp(chosen, e->chosen, sizeof chosen) == 0);
    if (!r->is_checked || e->count) return TALLY_OK;
    TALLY_TRY(graph_endpoints_open(e, r->in->graph, d->columns));
    memcpy(e->chosen, chosen, sizeof chosen);
    e->has_usual_names = !r->has_guess;
    for (size_t k = has_row_index(d); k < e->count; k++) {
        graph_edge_column *c = &e->column[k];

        if (k == column[WEIGHT] && (d->name || r->in->options->weight)) continue;
        if (d->name && *d->name[k] && strlen(d->name[k]) < sizeof c->name)
            snprintf(c->name, sizeof c->name, "%s", d->name[k]);
        else
            snprintf(c->name, sizeof c->name, "%zu", k + 1);
    }
    return TALLY_OK;
}

static tally_status choose_columns(edge_reader *r)
{
    const tally_dialect *d = r->header.name ? &r->header : &r->file->dialect;
    const char *weight = r->in->options->weight;

    r->column[SOURCE] = r->column[TARGET] = r->column[WEIGHT] = GRAPH_NO_COLUMN;
    TALLY_TRY(apply_options(r, d));
    guess_columns(r, d);
    if (weight && strcmp(weight, "none") == 0) r->column[WEIGHT] = GRAPH_NO_COLUMN;
    if (r->column[SOURCE] == GRAPH_NO_COLUMN || r->column[TARGET] == GRAPH_NO_COLUMN)
        return TALLY_FAIL(
            FORMAT,
            "%s has too few columns, expected the source and the target of each edge",
            d->file);
    if (!r->in->options->endpoints && is_matrix(r, d))
        return TALLY_FAIL(
            FORMAT,
            "%s has %zu columns, expected a row for each edge rather than a matrix; if it has such rows, use --data.endpoints 1+2",
            d->file, d->columns);
    describe_columns(r, d);
    TALLY_TRY(begin_check(r, d));
    r->list->is_weighted |= r->column[WEIGHT] != GRAPH_NO_COLUMN;
    /* R's write.table has no name for its first column, the row index. */
    r->is_shifted = d->columns + 1 == r->file->record.count && r->header.name &&
                    r->file->record.cell[d->columns].n;

    for (int role = SOURCE; role < ROLES && r->column[role] != GRAPH_NO_COLUMN;
         role++) {
        r->column[role] += r->is_shifted;
        if (r->column[role] >= r->width) r->width = r->column[role] + 1;
    }
    return TALLY_OK;
}

/* ---- the edges ---- */

static tally_status refuse_node(const edge_reader *r, size_t k)
{
    const json_t *graph = json_object_get(r->in->schema, "graph");
    const char *name = r->in->options->id ? r->in->options->id
                                          : tally_json_text_at(graph, "id"),
               *nodes = r->in->options->file;
    char id[TALLY_NODE_ID_MAX], number[24];

    tally_node_id_read(&r->file->record.cell[k], id);
    if (!r->in->graph->ids.hashes.count)
        return tally_refuse(
            place_of(r, k),
            "unknown node \"%.80s\": the %zu nodes of %s are numbered from 0%s", id,
            r->in->graph->nodes, nodes,
            r->in->options->edges
                ? "; --data.id names a column of IDs, and --data.endpoints those of the edges"
                : "");
    snprintf(number, sizeof number, "%zu",
             (size_t)json_integer_value(json_object_get(graph, "id_at")) + 1);
    return tally_refuse(
        place_of(r, k),
        "unknown node \"%.80s\": it is not in column %s of %s; add a row for it, or name other columns with --data.id or --data.endpoints",
        id, *name ? name : number, nodes);
}

/* The decimal mark is that of the option, or of the first rows, or the one that goes with the separator. */
static tally_status read_weight(const edge_reader *r, size_t k, double *weight)
{
    const tally_dialect *d = &r->file->dialect;
    const tally_cell *cell = &r->file->record.cell[k];
    const int point =
        r->file->has_objects ? TALLY_DECIMAL_POINT : r->in->options->table.point;
    const tally_profile *p = &d->profile[k < d->columns ? k : 0];
    const bool has_comma =
        point ? point != TALLY_DECIMAL_POINT
              : p->commas > p->points ||
                    (!p->points && p->ambiguous == ',' && d->separator != ',');

    if ((tally_cell_number(cell, has_comma ? ',' : '.', weight) ||
         (!point && tally_cell_number(cell, has_comma ? '.' : ',', weight))) &&
        *weight >= 0)
        return TALLY_OK;
    return tally_refuse(
        place_of(r, k),
        "the weight \"%.*s\" is not a number of at least 0; --data.weight none ignores weights",
        cell->n < 40 ? (int)cell->n : 40, cell->at);
}

static tally_status read_record(edge_reader *r)
{
    const tally_records *c = &r->file->record;
    bool is_edge = true;
    double weight = 1;

    if (is_comment(r)) return TALLY_OK;
    if (!r->width && !r->file->has_objects) TALLY_TRY(read_preamble(r, &is_edge));
    if (!is_edge) return TALLY_OK;
    if (!r->width) TALLY_TRY(choose_columns(r));
    const uint32_t source = node_in(r, r->column[SOURCE]),
                   target = node_in(r, r->column[TARGET]);
    const size_t columns = r->header.columns > r->file->dialect.columns
                               ? r->header.columns
                               : r->file->dialect.columns;

    if (source == TALLY_ABSENT &&
        (repeats_header(r) ||
         (target == TALLY_ABSENT && tally_cell_is_one_of(c->cell, TALLY_TOTAL_WORDS))))
        return TALLY_OK;
    if (c->count < r->width || (c->count > columns && c->cell[columns].n))
        return TALLY_FAIL(FORMAT, "%s: line %zu has %zu field%s, expected %zu",
                          r->file->dialect.file, c->line, c->count,
                          tally_text_plural(c->count), columns);
    if (source == TALLY_ABSENT || target == TALLY_ABSENT) {
        refuse_node(r, r->column[source == TALLY_ABSENT ? SOURCE : TARGET]);
        return tally_edge_list_skip(r->list, r->file->dialect.file, c->line);
    }
    if (r->column[WEIGHT] != GRAPH_NO_COLUMN)
        TALLY_TRY(read_weight(r, r->column[WEIGHT], &weight));
    if (r->is_checked)
        graph_endpoints_add(r->check, r->in->graph, c->cell + r->is_shifted,
                            c->count - r->is_shifted);
    return tally_edge_list_add(r->list, source, target, weight);
}

static tally_status read_file(graph_input *in, tally_row_reader *file, const char *path,
                              tally_edge_list *list, graph_endpoints *check)
{
    __attribute__((cleanup(close_reader))) edge_reader r = {in, file, list, check};

    file->request = (tally_row_request){.content = TALLY_ROWS_LIST,
                                        .encoding = in->options->table.encoding};
    TALLY_TRY(tally_row_reader_open(file, path));
    for (bool found;;) {
        TALLY_TRY(tally_row_reader_next(file, &found));
        if (!found) return TALLY_OK;
        TALLY_TRY(read_record(&r));
    }
}

static tally_status read_array(const graph_input *in, const char *path,
                               tally_edge_list *list)
{
    TALLY_SCOPED_STREAM stream = {0};
    tally_npy index;

    if (in->options->endpoints ||
        (in->options->weight && strcmp(in->options->weight, "none") != 0))
        return TALLY_FAIL(
            OPTION, "data graph: the array %s has no columns for endpoints or weight",
            path);
    TALLY_TRY(tally_stream_open(&stream, path, NULL));
    TALLY_TRY(tally_stream_whole(&stream));
    TALLY_TRY(tally_npy_parse(&index, path, (const uint8_t *)stream.at, stream.used));
    return tally_edge_list_add_array(list, in->graph, &index, NULL);
}

static tally_status report_skipped(const graph_input *in, const tally_unusable_rows *u)
{
    char places[TALLY_NAME_LIST_TEXT_MAX];

    TALLY_TRY(tally_unusable_check(u));
    if (u->places.count)
        tally_note_warn(in->source, "skipped %zu of %zu edges for an unknown node: %s",
                        u->places.count, u->places.count + u->usable,
                        tally_name_list_print(&u->places, 3, places));
    return TALLY_OK;
}

tally_status graph_read_edges(graph_input *in, const char *path)
{
    __attribute__((cleanup(tally_example_files_close))) tally_example_files files = {0};
    TALLY_SCOPED_EDGE_LIST list = {.file = path,
                                   .has_option = in->options->edges != NULL,
                                   .skips = in->options->unknown_nodes ==
                                            GRAPH_SKIP_UNKNOWN};
    TALLY_SCOPED_ROW_READER file = {0};
    __attribute__((cleanup(graph_endpoints_close))) graph_endpoints check = {0};

    TALLY_TRY(tally_example_files_find(&files, (const char *[3]){path}));
    for (const tally_file_list *l = files.of; l < files.of + 3; l++)
        for (size_t i = 0; i < l->count; i++)
            TALLY_TRY(tally_name_is_of(l->path[i], ".npy")
                          ? read_array(in, l->path[i], &list)
                          : read_file(in, &file, l->path[i], &list, &check));
    TALLY_TRY(report_skipped(in, &list.skipped));
    TALLY_TRY(graph_endpoints_check(&check, in, path));
    return tally_adjacency_build(in->graph, &list);
}

/* edge_table.c — the edges of a graph from a table.
 *
 *     endpoints    the columns with such names as source and target, or else the first two
 *     weight       the column with such a name as weight, or the last of three without a header
 *
 * Where IDs are integers, a day or a type passes for a node.  So endpoints that are taken by their position are
 * refused if another column names nodes too.
 *
 * IDs may be words, so the types of the cells do not show a header.  Instead, a line before the first
 * edge is a header if it names no node. */

#include "base/scalar.h"
#include "base/text.h"
#include "data/graph/input/input.h"
#include "data/graph/node_ids.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/messages/advice.h"
#include "data/note.h"
#include "data/rows/files.h"
#include "data/tabular/csv/csv_parse.h"
#include "data/tabular/csv/decimal_marks.h"

#include <stdlib.h>

enum { SOURCE, TARGET, WEIGHT, ROLES };

static const char *const usual_names[ROLES] = {
    "source+src+from+source_id+src_id+from_id+source_node+from_node+head+:start_id",
    "target+dst+dest+destination+to+target_id+dst_id+to_id+target_node+to_node+tail+:end_id",
    "weight+weights+edge_weight+w"};

/* Whether other columns than the endpoints name nodes, in all parts of a table. */
typedef struct endpoint_check {
    size_t edges, ambiguous;
    size_t distinct[ROLES]; /* nodes; WEIGHT stands for all other columns */
    uint8_t *roles_of;      /* for each node, a bit for each role that names it */
    bool has_period;        /* the columns from and to are attributes */
    char name[ROLES][64];   /* as --data.endpoints takes them */
} endpoint_check;

typedef struct edge_reader {
    graph_input *in;
    tally_row_reader *file;
    tally_edge_list *list;
    endpoint_check *check;
    tally_dialect header; /* only the names of delimited text, if it has some */
    size_t column[ROLES];
    size_t width; /* the cells that an edge needs; 0 before the first edge */
    size_t
        rivals; /* so many other columns of nodes make an edge ambiguous; 0: no check */
    bool has_guess;  /* an endpoint was taken by its position */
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
            strcmp(name + tally_mark_length(name, strlen(name)), r->header.name[k]) !=
                0)
            return false;
    return true;
}

/* ---- the columns ---- */

static const tally_dialect *dialect_of(const edge_reader *r)
{
    return r->header.name ? &r->header : &r->file->dialect;
}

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

/* In a,b,from,to the last two may be a period. */
static bool may_have_period(const edge_reader *r, const tally_dialect *d)
{
    const size_t from = r->column[SOURCE], to = r->column[TARGET];

    return !r->has_guess && !r->in->options->endpoints &&
           tally_min(from, to) >= has_row_index(d) + 2U &&
           graph_name_is_one_of(d->name[from], "from") &&
           graph_name_is_one_of(d->name[to], "to");
}

/* They are one if the first edge of the table has its nodes only in the others. */
static bool has_period(const edge_reader *r, const tally_dialect *d)
{
    const size_t from = r->column[SOURCE], to = r->column[TARGET],
                 first = has_row_index(d);

    if (!may_have_period(r, d)) return false;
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

static tally_status choose_columns(edge_reader *r)
{
    const tally_dialect *d = dialect_of(r);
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
    r->rivals = r->has_guess ? 1 : may_have_period(r, d) ? 2 : 0;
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

/* ---- ambiguous endpoints ---- */

static void count_node(const edge_reader *r, int role, size_t k, uint32_t node)
{
    const tally_dialect *d = dialect_of(r);
    endpoint_check *e = r->check;

    k -= r->is_shifted;
    if (!e->distinct[role] && d->name && *d->name[k] &&
        strlen(d->name[k]) < sizeof *e->name)
        snprintf(e->name[role], sizeof *e->name, "%.63s", d->name[k]);
    else if (!e->distinct[role])
        snprintf(e->name[role], sizeof *e->name, "%zu", k + 1);
    e->distinct[role] += !(e->roles_of[node] >> role & 1);
    e->roles_of[node] |= (uint8_t)(1 << role);
}

static void count_edge(const edge_reader *r, uint32_t source, uint32_t target)
{
    const tally_dialect *d = dialect_of(r);
    endpoint_check *e = r->check;
    /* The last of three columns without a header may be a weight, or the tail of a triple. */
    const bool has_weight = r->in->options->weight || d->name;
    size_t rivals = 0;

    count_node(r, SOURCE, r->column[SOURCE], source);
    count_node(r, TARGET, r->column[TARGET], target);
    for (size_t k = (size_t)r->is_shifted + has_row_index(d);
         k < d->columns + r->is_shifted; k++) {
        const bool is_other =
            !has_role(r, k) || (k == r->column[WEIGHT] && !has_weight);
        const uint32_t node = is_other ? node_in(r, k) : TALLY_ABSENT;

        if (node != TALLY_ABSENT) count_node(r, WEIGHT, k, node);
        rivals += node != TALLY_ABSENT;
    }
    e->edges++;
    e->ambiguous += rivals >= r->rivals;
}

/* A constant is no endpoint.  Nor are a few values, beside two columns that each name most of the nodes. */
static tally_status check_endpoints(const endpoint_check *e, const graph_input *in,
                                    const char *path)
{
    const size_t nodes = in->graph->nodes;
    const bool names_most =
        2 * tally_min(e->distinct[SOURCE], e->distinct[TARGET]) > nodes;

    if (2 * e->ambiguous <= e->edges || e->distinct[WEIGHT] <= 1 ||
        (names_most && 4 * e->distinct[WEIGHT] <= nodes))
        return TALLY_OK;
    const tally_status status = TALLY_FAIL(
        OPTION,
        "%s: the endpoints of the edges are ambiguous, since column %s has node IDs too; --data.endpoints %s+%s confirms these two columns, or names others",
        path, e->name[WEIGHT], TALLY_QUOTED(e->name[SOURCE]),
        TALLY_QUOTED(e->name[TARGET]));

    if (!graph_schema_says(in, "ambiguous_endpoints", "taken")) return status;
    tally_note_warn(in->source, "%s", tally_error_sentence());
    tally_error_clear();
    return TALLY_OK;
}

/* ---- the edges ---- */

static tally_status refuse_node(const edge_reader *r, size_t k)
{
    const char *name = r->in->options->id ? r->in->options->id
                                          : tally_json_text_at(r->in->own, "id"),
               *nodes = r->in->options->file;
    char id[TALLY_NODE_ID_MAX], number[24];

    tally_node_id_read(&r->file->record.cell[k], id);
    if (!r->in->graph->ids.hashes.count)
        return tally_refuse(
            graph_place_of(r->file, k),
            "unknown node \"%.80s\": the %zu nodes of %s are numbered from 0%s", id,
            r->in->graph->nodes, nodes,
            r->in->options->edges
                ? "; --data.id names a column of IDs, and --data.endpoints those of the edges"
                : "");
    snprintf(number, sizeof number, "%zu",
             (size_t)json_integer_value(json_object_get(r->in->own, "id_at")) + 1);
    return tally_refuse(
        graph_place_of(r->file, k),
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
        graph_place_of(r->file, k),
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
    const size_t columns = tally_max(r->header.columns, r->file->dialect.columns);

    if (source == TALLY_ABSENT &&
        (repeats_header(r) || (target == TALLY_ABSENT && tally_total_word(c->cell))))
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
    if (r->rivals) count_edge(r, source, target);
    return tally_edge_list_add(r->list, source, target, weight);
}

static tally_status read_file(graph_input *in, tally_row_reader *file, const char *path,
                              tally_edge_list *list, endpoint_check *check)
{
    __attribute__((cleanup(close_reader))) edge_reader r = {in, file, list, check};

    file->request = (tally_row_request){
        .content = TALLY_ROWS_LIST,
        .encoding = {in->options->edges_encoding, "edges_encoding"}
    };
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
    TALLY_TRY(tally_stream_open(&stream, path, (tally_encoding){0}));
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
    TALLY_SCOPED uint8_t *roles_of = tally_allocate(in->graph->nodes, 1);
    endpoint_check check = {.roles_of = roles_of};

    if (!check.roles_of)
        return TALLY_FAIL(MEMORY, "no memory for %zu nodes", in->graph->nodes);
    TALLY_TRY(tally_example_files_find(&files, (const char *[3]){path}));
    for (const tally_file_list *l = files.of; l < files.of + 3; l++)
        for (size_t i = 0; i < l->count; i++)
            TALLY_TRY(tally_name_is_of(l->path[i], ".npy")
                          ? read_array(in, l->path[i], &list)
                          : read_file(in, &file, l->path[i], &list, &check));
    TALLY_TRY(report_skipped(in, &list.skipped));
    TALLY_TRY(check_endpoints(&check, in, path));
    return tally_adjacency_build(in->graph, &list);
}

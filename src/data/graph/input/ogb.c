/* ogb.c — a node classification data set of the Open Graph Benchmark, as it is downloaded.
 *
 *     raw/edge.csv.gz               a source and a target in each line, numbered from 0
 *     raw/node-label.csv.gz         a line for each node: its class, or nan, -1 or nothing
 *     raw/node-feat.csv.gz          optional: a line of numbers for each node
 *     split/NAME/train.csv.gz       optional: a node in each line; likewise valid and test
 *
 * No file has a header, and each may be unpacked. */

#include "data/graph/graph.h"
#include "data/graph/input/input.h"
#include "data/messages/advice.h"

#include <dirent.h>
#include <math.h>
#include <string.h>

static bool find_file(const char *folder, const char *name, char path[TALLY_PATH_MOST])
{
    return (!tally_path(path, "%s/%s.csv.gz", folder, name) &&
            tally_file_exists(path)) ||
           (!tally_path(path, "%s/%s.csv", folder, name) && tally_file_exists(path));
}

static bool find_raw(const char *root, const char *name, char path[TALLY_PATH_MOST])
{
    char raw[TALLY_PATH_MOST];

    return find_file(root, name, path) ||
           (!tally_path(raw, "%s/raw", root) && find_file(raw, name, path));
}

bool tally_path_is_ogb(const char *path)
{
    char file[TALLY_PATH_MOST];

    return find_raw(path, "edge", file) &&
           (find_raw(path, "node-label", file) || find_raw(path, "node-feat", file));
}

bool tally_ogb_find_splits(const char *path, char folder[TALLY_PATH_MOST])
{
    const bool is_raw = find_file(path, "edge", folder);

    return !tally_path(folder, "%s/%ssplit", path, is_raw ? "../" : "") &&
           tally_file_exists(folder);
}

/* ---- lines ---- */

/* The row reader skips an empty line, which here is a node without a label. */
typedef struct line_reader {
    tally_stream stream;
    tally_records record;
    size_t at;
} line_reader;

static void close_lines(line_reader *r)
{
    tally_stream_close(&r->stream);
    tally_records_close(&r->record);
}

static tally_status for_each_line(const char *path,
                                  tally_status (*take)(void *, const tally_records *),
                                  void *context)
{
    __attribute__((cleanup(close_lines))) line_reader r = {
        .record.name = path, .record.separator = ',', .record.next_line = 1};

    TALLY_TRY(tally_stream_open(&r.stream, path, (tally_encoding){.key = ""}));
    r.at = r.stream.skip;
    for (bool found;;) {
        TALLY_TRY(tally_records_next(&r.record, &r.stream, &r.at, &found));
        if (!found) return TALLY_OK;
        TALLY_TRY(take(context, &r.record));
    }
}

static tally_place place_of(const tally_records *c, size_t k)
{
    return (tally_place){c->name, "field", c->line, k + 1};
}

/* ---- nodes ---- */

typedef struct node_lists {
    tally_strbuf labels; /* doubles */
    tally_sparse_batch features;
    size_t columns;
} node_lists;

static void close_lists(node_lists *l)
{
    tally_strbuf_close(&l->labels);
    tally_sparse_batch_close(&l->features);
}

static tally_status take_label(void *context, const tally_records *c)
{
    node_lists *l = context;
    double label = (double)NAN;

    if (c->count > 1)
        return tally_refuse(place_of(c, 1),
                            "the node has %zu labels, expected one class", c->count);
    if (!tally_cell_is_missing(c->cell, &(tally_notation){0}) &&
        !tally_cell_number(c->cell, '.', &label))
        return tally_refuse(place_of(c, 0), "expected the number of a class");
    tally_strbuf_add(&l->labels, &label, sizeof label);
    return tally_strbuf_status(&l->labels);
}

static tally_status take_features(void *context, const tally_records *c)
{
    node_lists *l = context;
    tally_sparse_batch *x = &l->features;

    if (!l->columns) l->columns = c->count;
    if (c->count != l->columns)
        return tally_refuse(place_of(c, 0), "expected %zu features, not %zu",
                            l->columns, c->count);
    TALLY_TRY(tally_array_reserve(&x->start, &x->start_capacity, x->count + 2,
                                  sizeof *x->start));
    TALLY_TRY(tally_sparse_batch_reserve(x, c->count));
    for (size_t k = 0; k < c->count; k++) {
        double value;

        if (!tally_cell_number(&c->cell[k], '.', &value))
            return tally_refuse(place_of(c, k), "expected a finite number");
        if (fabs(value) > 0) tally_sparse_batch_add(x, k, (tally_real)value);
    }
    tally_sparse_batch_end_sample(x);
    return TALLY_OK;
}

static tally_status read_nodes(tally_edges *g, const char *root)
{
    __attribute__((cleanup(close_lists))) node_lists l = {0};
    char path[TALLY_PATH_MOST];

    if (find_raw(root, "node-feat", path))
        TALLY_TRY(for_each_line(path, take_features, &l));
    tally_csr_adopt(&g->features, &l.features, l.columns);
    if (g->skips_labels && l.columns)
        return tally_graph_open_nodes(g, path, g->features.rows);
    if (!find_raw(root, "node-label", path))
        return TALLY_FAIL(
            FORMAT,
            "%s has no node-label.csv.gz; of OGB's tasks, only node classification is supported",
            root);
    TALLY_TRY(for_each_line(path, take_label, &l));
    const double *label = l.labels.at;
    const size_t nodes = l.labels.n / sizeof *label;

    TALLY_TRY(tally_graph_open_nodes(g, path, nodes));
    if (l.columns && g->features.rows != nodes)
        return TALLY_FAIL(FORMAT, "%s has %zu lines, but node-feat has %zu", path,
                          nodes, g->features.rows);
    for (size_t v = 0; v < nodes && !g->skips_labels; v++)
        TALLY_TRY(tally_graph_set_label(g, path, v, label[v]));
    return TALLY_OK;
}

/* ---- splits ---- */

typedef struct split_reader {
    tally_edges *graph;
    int split;
} split_reader;

static tally_status take_member(void *context, const tally_records *c)
{
    const split_reader *r = context;
    char id[TALLY_NODE_ID_MAX];

    if (tally_records_is_blank(c)) return TALLY_OK;
    tally_node_id_read(c->cell, id);
    const uint32_t node = tally_node_find(r->graph, id);

    if (node == TALLY_ABSENT)
        return tally_refuse(place_of(c, 0), "unknown node \"%.80s\"", id);
    if (r->graph->split[node] != TALLY_IN_NO_SPLIT)
        return tally_refuse(place_of(c, 0), "node %.80s is in a split already", id);
    r->graph->split[node] = (int8_t)r->split;
    return TALLY_OK;
}

tally_status graph_read_ogb_split(graph_input *in, const char *folder)
{
    static const char *const names[TALLY_GRAPH_SPLITS] = {"train", "valid", "test"};
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_graph_split_clear(in->graph));
    for (int split = 0; split < TALLY_GRAPH_SPLITS; split++)
        if (find_file(folder, names[split], path))
            TALLY_TRY(
                for_each_line(path, take_member, &(split_reader){in->graph, split}));
        else if (split == TALLY_TRAIN)
            return TALLY_FAIL(FILE, "%s has no train.csv.gz or train.csv", folder);
    return TALLY_OK;
}

static tally_status read_only_split(graph_input *in, const char *splits)
{
    char folder[TALLY_PATH_MOST], file[TALLY_PATH_MOST], chosen[TALLY_PATH_MOST];
    DIR *dir = opendir(splits);
    size_t count = 0;

    if (!dir) return TALLY_FAIL(FILE, "cannot list %s", splits);
    for (const struct dirent *e; (e = readdir(dir));)
        if (strcmp(e->d_name, "..") != 0 &&
            !tally_path(folder, "%s/%s", splits, e->d_name) &&
            find_file(folder, "train", file) && count++ == 0)
            memcpy(chosen, folder, sizeof chosen);
    closedir(dir);
    if (count > 1)
        return TALLY_FAIL(OPTION,
                          "%s has %zu splits; choose one, as in --data.split %s",
                          splits, count, TALLY_QUOTED(chosen));
    return count ? graph_read_ogb_split(in, chosen) : TALLY_OK;
}

tally_status graph_read_ogb(graph_input *in)
{
    const graph_options *o = in->options;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(read_nodes(in->graph, o->file));
    find_raw(o->file, "edge", path);
    TALLY_TRY(graph_read_edges(in, path));
    if (o->split || o->has_all_nodes || !tally_ogb_find_splits(o->file, path))
        return TALLY_OK;
    return read_only_split(in, path);
}

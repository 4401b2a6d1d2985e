/* input.c — chooses the reader of a graph's files, and the split of its nodes. */

#include "data/graph/input/input.h"

#include "base/scalar.h"
#include "base/system/directory.h"
#include "data/graph/graph.h"
#include "data/graph/input/split_columns.h"
#include "data/io/file_name.h"
#include "data/note.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

/* ---- the graph ---- */

static uint64_t hash_structure(const tally_csr *m, uint64_t seed)
{
    if (!m->columns) return seed;
    seed = XXH3_64bits_withSeed(m->first, m->rows * sizeof *m->first, seed);
    return XXH3_64bits_withSeed(m->column, m->first[m->rows] * sizeof *m->column, seed);
}

/* The source adds the values of the features, once they are scaled. */
static uint64_t hash_contents(const tally_edges *g)
{
    uint64_t hash = XXH3_64bits(g->label, g->nodes * sizeof *g->label);

    hash = XXH3_64bits_withSeed(g->s.value, g->s.first[g->nodes] * sizeof *g->s.value,
                                hash);
    return hash_structure(&g->features, hash_structure(&g->s, hash));
}

/* Such a key as idx_test or test_masks, for a set that the known keys do not give. */
static bool is_unused_split(const tally_edges *g, const char *key)
{
    static const char known[] =
        "train_mask+val_mask+valid_mask+test_mask+val_idx+valid_idx+test_idx";
    int8_t split = graph_split_in_name(key);

    if (graph_name_is_one_of(key, "split+splits")) split = TALLY_TEST;
    return split != TALLY_IN_NO_SPLIT && !tally_graph_split_count(g, split, false) &&
           !tally_cell_is_one_of(&(tally_cell){key, (uint32_t)strlen(key)}, known);
}

static void warn_of_unused_split(const graph_input *in, const tally_npz *z)
{
    size_t i = 0;

    while (i < z->count && !is_unused_split(in->graph, z->members[i].key))
        i++;
    if (i < z->count && in->is_new)
        tally_note_warn(
            in->source,
            "the array %.80s is ignored; a split has such keys as train_mask or test_idx, in the graph's file or in that of --data.split",
            z->members[i].key);
}

static tally_status read_archive(graph_input *in)
{
    const graph_options *o = in->options;
    __attribute__((cleanup(tally_npz_close))) tally_npz z = {0};
    tally_edges *g = in->graph;

    if (tally_name_is_of(o->file, ".csv .tsv .jsonl .json .parquet .arrow"))
        return TALLY_FAIL(
            OPTION, "data graph: the table %s needs its edges, as in --edges edges.csv",
            o->file);
    TALLY_TRY(tally_npz_read(&z, o->file));
    if (!o->directed && !o->weight) in->hash = z.hash; /* as stored runs have it */
    TALLY_TRY(tally_graph_parse(g, &z, !o->weight));
    if (g->skips_labels || o->split || (in->needs_whole_split && g->is_benchmark))
        return TALLY_OK;
    const tally_status status = tally_graph_split_parse(g, &z);

    if (!status) warn_of_unused_split(in, &z);
    if (!in->needs_whole_split || tally_graph_split_count(g, TALLY_TRAIN, false))
        return status;
    tally_error_clear();
    return tally_graph_split_clear(g);
}

/* The classes of arrays are numbers.  A prediction has those of its model. */
static void number_classes(graph_input *in)
{
    const size_t trained = json_array_size(json_object_get(in->schema, "classes"));

    if (trained && in->source->unlabelled && trained >= in->graph->classes) {
        in->graph->classes = trained;
        return;
    }
    json_t *classes = json_array();

    for (size_t c = 0; c < in->graph->classes; c++)
        json_array_append_new(classes, json_integer((json_int_t)c));
    json_object_set_new(in->schema, "classes", classes);
    json_object_del(in->schema, "label");
    json_object_del(in->own, "table");
}

tally_status graph_input_read(graph_input *in)
{
    const graph_options *o = in->options;
    const char *text = in->source->schema;
    json_auto_t *stored = text ? json_loads(text, 0, NULL) : NULL;
    const bool is_known = json_is_object(json_object_get(stored, "graph"));
    tally_edges *g = in->graph;

    in->is_new = !is_known && (!text || *text);
    in->schema = is_known ? json_incref(stored) : json_pack("{s:{}}", "graph");
    if (!in->schema) return TALLY_FAIL(MEMORY, "no memory for a schema");
    in->own = json_object_get(in->schema, "graph");
    in->needs_whole_split = graph_schema_says(in, "own_split", "whole");
    g->is_directed = o->directed;
    g->skips_labels = o->has_all_nodes && json_object_get(in->schema, "classes");
    if (o->edges) {
        TALLY_TRY(graph_read_nodes(in));
        TALLY_TRY(graph_read_edges(in, o->edges));
    } else {
        TALLY_TRY(tally_path_is_ogb(o->file) ? graph_read_ogb(in) : read_archive(in));
        number_classes(in);
    }
    if (g->classes < 2)
        return TALLY_FAIL(
            FORMAT,
            "%s: all nodes have the same label or none, expected two or more classes",
            o->file);
    if (!g->edges)
        tally_note_warn(in->source, "the graph has no edge between two nodes");
    if (!in->hash) in->hash = hash_contents(g);
    return TALLY_OK;
}

void graph_input_close(graph_input *in)
{
    json_decref(in->schema);
}

/* ---- the split ---- */

/* These are the sizes of the customary split of gnn-benchmark. */
enum { BENCHMARK_PER_CLASS = 20, BENCHMARK_HELD_OUT = 1000 };

static uint64_t size_of(double option, size_t labeled, uint64_t otherwise)
{
    if (isnan(option)) return otherwise;
    return (uint64_t)round(option < 1 ? option * (double)labeled : option);
}

static tally_status draw_split(const graph_input *in, size_t labeled,
                               tally_graph_split *p)
{
    const graph_options *o = in->options;
    const tally_edges *g = in->graph;
    const bool is_customary =
        g->is_benchmark && labeled == g->nodes &&
        labeled >= BENCHMARK_PER_CLASS * g->classes +
                       size_of(o->validate, labeled, BENCHMARK_HELD_OUT) +
                       size_of(o->test, labeled, BENCHMARK_HELD_OUT);

    if (floor(o->per_class) < o->per_class)
        return TALLY_FAIL(OPTION, "data graph: per_class=%g is not a whole number",
                          o->per_class);
    const uint64_t per_class =
        size_of(o->per_class, 0, is_customary ? BENCHMARK_PER_CLASS : 0);
    const uint64_t taken = tally_max(per_class, 1) * g->classes +
                           size_of(o->validate, labeled, 0) +
                           size_of(o->test, labeled, 0);
    const uint64_t left = (labeled - tally_min(taken, labeled)) /
                          (isnan(o->validate) && isnan(o->test) ? 2 : 1);
    const uint64_t held_out =
        tally_min(left, per_class ? BENCHMARK_HELD_OUT : labeled / 10);
    const uint64_t validate = size_of(o->validate, labeled, held_out),
                   test = size_of(o->test, labeled, held_out);

    return per_class ? tally_graph_split_random(
                           p, g, o->seed, per_class, validate, test,
                           graph_schema_says(in, "random_split", "one_pass"))
                     : tally_graph_split_stratified(p, g, o->seed, validate, test);
}

/* Draws the sets that the data's split lacks from its training nodes, or without those from the nodes
 * that it leaves out. */
static tally_status complete_split(const graph_input *in, size_t labeled)
{
    const tally_edges *g = in->graph;
    const bool has_training = tally_graph_split_count(g, TALLY_TRAIN, false);
    const double option[] = {
        [TALLY_VALIDATE] = in->options->validate, [TALLY_TEST] = in->options->test};
    TALLY_SCOPED int32_t *label = tally_allocate(g->nodes, sizeof *label);
    __attribute__((cleanup(tally_graph_split_close))) tally_graph_split drawn = {0};
    uint64_t size[TALLY_GRAPH_SPLITS] = {0}, pool = 0;

    if (!label) return TALLY_FAIL(MEMORY, "no memory for %zu labels", g->nodes);
    for (size_t v = 0; v < g->nodes; v++) {
        const bool is_free =
            g->split[v] == (has_training ? TALLY_TRAIN : TALLY_IN_NO_SPLIT);

        label[v] = is_free ? g->label[v] : TALLY_NO_LABEL;
        pool += label[v] != TALLY_NO_LABEL;
    }
    const uint64_t spare = pool - tally_min(pool, g->classes);

    for (int split = TALLY_VALIDATE; split <= TALLY_TEST; split++)
        if (!tally_graph_split_count(g, split, true))
            size[split] = size_of(option[split], labeled,
                                  has_training ? 0 : tally_min(pool / 10, spare / 2));
    TALLY_TRY(tally_graph_split_stratified(
        &drawn,
        &(tally_edges){.label = label, .nodes = g->nodes, .classes = g->classes},
        in->options->seed, size[TALLY_VALIDATE], size[TALLY_TEST]));
    const uint32_t *node = drawn.node;

    for (int split = 0; split < TALLY_GRAPH_SPLITS; split++)
        for (size_t i = 0; i < drawn.count[split]; i++)
            g->split[*node++] = (int8_t)split;
    return TALLY_OK;
}

/* A size for a set that the data has asks for a random split. */
static bool uses_own_split(const graph_input *in)
{
    const graph_options *o = in->options;
    const bool has_validation =
                   tally_graph_split_count(in->graph, TALLY_VALIDATE, true),
               has_test = tally_graph_split_count(in->graph, TALLY_TEST, true);

    if (!isnan(o->per_class) ||
        !(has_validation || has_test ||
          tally_graph_split_count(in->graph, TALLY_TRAIN, false)))
        return false;
    if (in->needs_whole_split) return isnan(o->validate) && isnan(o->test);
    if ((isnan(o->validate) || !has_validation) && (isnan(o->test) || !has_test))
        return true;
    if (in->is_new)
        tally_note_warn(
            in->source,
            "the data's own split is replaced by a random one, so its test nodes may be trained on; omit %s to keep it",
            !isnan(o->test) && has_test ? "--data.test"
                                        : "--validate or --data.validate");
    return false;
}

static tally_status read_split(graph_input *in, const char *path)
{
    __attribute__((cleanup(tally_npz_close))) tally_npz z = {0};

    if (tally_is_directory(path)) return graph_read_ogb_split(in, path);
    TALLY_TRY(tally_npz_read(&z, path));
    TALLY_TRY(tally_graph_split_parse(in->graph, &z));
    warn_of_unused_split(in, &z);
    return tally_graph_split_count(in->graph, TALLY_TRAIN, false)
               ? TALLY_OK
               : TALLY_FAIL(FORMAT, "%s holds no train_idx or train_mask with a node",
                            path);
}

static tally_status list_all_nodes(tally_graph_split *p, size_t nodes)
{
    *p = (tally_graph_split){.count[TALLY_TEST] = nodes,
                             .total = nodes,
                             .node = tally_allocate(nodes, sizeof *p->node)};
    if (!p->node) return TALLY_FAIL(MEMORY, "no memory for %zu nodes", nodes);
    for (uint32_t v = 0; v < nodes; v++)
        p->node[v] = v;
    return TALLY_OK;
}

tally_status graph_input_split(graph_input *in, tally_graph_split *p)
{
    const graph_options *o = in->options;
    const tally_edges *g = in->graph;
    size_t labeled = 0;

    if (o->has_all_nodes) return list_all_nodes(p, g->nodes);
    for (size_t v = 0; v < g->nodes; v++)
        labeled += g->label[v] != TALLY_NO_LABEL;
    if (o->split && !in->has_split_column) TALLY_TRY(read_split(in, o->split));
    const bool is_given = o->split || uses_own_split(in);
    const bool is_partial = is_given && g->split && !in->needs_whole_split &&
                            (!tally_graph_split_count(g, TALLY_TRAIN, false) ||
                             (!o->split && (o->validate > 0 || o->test > 0)));
    bool is_drawn[TALLY_GRAPH_SPLITS];

    for (int split = 0; split < TALLY_GRAPH_SPLITS; split++)
        is_drawn[split] =
            !is_given || (is_partial && !tally_graph_split_count(g, split, true));
    if (is_partial) TALLY_TRY(complete_split(in, labeled));
    TALLY_TRY(is_given ? tally_graph_split_list(p, g) : draw_split(in, labeled, p));
    TALLY_TRY(graph_keep_split(in, is_drawn, p));
    if (!p->count[TALLY_TRAIN])
        return TALLY_FAIL(FORMAT, "%s: the training split has no node with a label",
                          o->file);
    if (is_given && g->splits > 1)
        graph_remark(
            in,
            "the first of %zu splits in the masks (--data.split names a file with another)",
            g->splits);
    graph_remark(
        in,
        "%zu labeled nodes, split %s into %zu training, %zu validation and %zu test nodes",
        labeled,
        is_partial ? "partly as given"
        : is_given ? "as given"
                   : "at random",
        p->count[TALLY_TRAIN], p->count[TALLY_VALIDATE], p->count[TALLY_TEST]);
    return TALLY_OK;
}

/* graph.c — nodes of a graph as samples: their features after 0, 1, ..., K hops.
 *
 *     graph:file=cora.npz,split=cora_split.npz,hops=4
 *     graph:file=nodes.csv,edges=edges.csv,label=topic
 *
 *     sample v = [H; S H; ...; S^K H] at node v,   S = (D + I)^-1/2 (A + I) (D +
 * I)^-1/2
 *
 * The input of a graph-augmented MLP (arXiv:2105.09837): the whole graph propagates,
 * and then the labelled nodes are samples like any others.  It has validation rows of
 * its own.  propagate.c says what that costs; how much memory a graph takes is told
 * before training starts, and refused before anything is allocated when the machine has
 * less.
 */

#include "data/graph/graph.h"

#include "base/option.h"
#include "base/scalar.h"
#include "base/system/memory.h"
#include "base/text.h"
#include "data/graph/graph_cache.h"
#include "data/graph/input/input.h"
#include "data/graph/node_features.h"
#include "data/graph/propagate.h"
#include "data/source.h"
#include "data/tabular/csv/column_options.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, graph_options, file, NULL, NULL,
        "a table of nodes, an OGB folder, or an .npz of PyG or gnn-benchmark; required"),
    TALLY_OPTION(TEXT, graph_options, edges, NULL, NULL,
                 "the table of edges, for a table of nodes"),
    TALLY_OPTION(
        TEXT, graph_options, split, NULL, NULL,
        "a column of the nodes, an OGB split folder, or an .npz with indices or masks; default: the data's own, or a random split"),
    TALLY_OPTION(COUNT, graph_options, hops, "4", "[0, 64]",
                 "K: a sample is H, S H, ..., S^K H at its node"),
    TALLY_OPTION(CHOICE, graph_options, features, "raw", "raw|row",
                 "H as in the file, or with each row normalized to Euclidean norm 1"),
    TALLY_OPTION(COUNT, graph_options, memory, "512", "[0, 1e9]",
                 "MiB of precomputed samples, training set first; the rest is "
                 "computed on demand"),
    TALLY_OPTION(TEXT, graph_options, cache, NULL, NULL,
                 "folder that caches the propagated features; default: no cache"),
    TALLY_OPTION(
        REAL, graph_options, per_class, NULL, "[0, 1e9]",
        "without split: training nodes per class, or 0 for all; default: all, or 20 for gnn-benchmark"),
    TALLY_OPTION(
        REAL, graph_options, validate, NULL, "[0, 1e9]",
        "without split: validation nodes, or their fraction of the labels; default: 0.1, or with per_class up to 1000"),
    TALLY_OPTION(REAL, graph_options, test, NULL, "[0, 1e9]",
                 "without split: test nodes, as for validate"),
    TALLY_OPTION(COUNT, graph_options, seed, "1", NULL,
                 "without split: seed of the random split, independent of --seed"),
    TALLY_OPTION(
        CHOICE, graph_options, scale, "auto", TALLY_NODE_SCALES,
        "standard: standardize dense columns, and scale sparse ones to magnitude 1; auto: only if the columns are badly scaled"),
    TALLY_OPTION(FLAG, graph_options, directed, "false", NULL,
                 "propagate features only from source to target"),
    TALLY_OPTION(
        TEXT, graph_options, weight, NULL, NULL,
        "column of the edges with their weights, or none to ignore weights; default: detected"),
    /* The remaining options are for tables. */
    TALLY_OPTION(
        TEXT, graph_options, endpoints, NULL, NULL,
        "columns of the edges with source and target, such as from+to; default: detected"),
    TALLY_OPTION(CHOICE, graph_options, edge_header, "auto", TALLY_HEADERS,
                 "whether the edges have a header line"),
    TALLY_OPTION(
        TEXT, graph_options, id, NULL, NULL,
        "column of the nodes with their IDs, or none for row numbers from 0; default: detected"),
    TALLY_OPTION(TEXT, tally_csv, label, NULL, NULL,
                 "column of the nodes with their classes, which may be empty"),
    TALLY_CSV_COLUMN_OPTIONS("1024"),
    TALLY_END,
};

typedef struct samples {
    tally_edges graph;
    tally_graph_split split;
    tally_hops hops;
} samples;

/* ---- opening ---- */

static tally_status check_options(const graph_options *o)
{
    const tally_about *about = &tally_source_graph.about;
    char value[TALLY_OPTION_TEXT_MOST];

    if (!o->file || !*o->file)
        return TALLY_FAIL(OPTION, "data graph: file is required, such as "
                                  "graph:file=cora.npz,split=cora_split.npz");
    if (o->edges) return TALLY_OK;
    for (const tally_option *key = tally_options_find(about, "endpoints"); key->name;
         key++)
        if (strcmp(tally_options_get(about, o, key->name, value),
                   key->initial ? key->initial : "") != 0)
            return TALLY_FAIL(
                OPTION,
                "data graph: %s is for a table of nodes, which needs --edges FILE",
                key->name);
    if (o->weight && strcmp(o->weight, "none") != 0)
        return TALLY_FAIL(OPTION,
                          "data graph: without --edges, weight can only be none");
    return TALLY_OK;
}

static const uint64_t mebi = UINT64_C(1) << 20;

/* How many rows are kept ready, and whether all that fits into the machine. */
static tally_status plan_memory(tally_hops *h, uint64_t budget, uint64_t *bytes)
{
    uint64_t columns = h->graph->features.columns, values = columns * (h->hops + 1);

    if (values > INT32_MAX)
        return TALLY_FAIL(OPTION,
                          "data graph: %llu features at %zu hops make %llu values per "
                          "sample, expected at most %d",
                          (unsigned long long)columns, h->hops,
                          (unsigned long long)values, INT32_MAX);
    uint64_t room = budget / (values * sizeof(tally_real));
    h->kept = room < h->count ? (size_t)room : h->count;
    *bytes = tally_hops_bytes(h);
    if (*bytes > tally_memory_limit())
        return TALLY_FAIL(MEMORY,
                          "data graph: %zu nodes with %zu features take %llu MiB, and "
                          "this machine or its cgroup has %llu",
                          h->graph->nodes, h->graph->features.columns,
                          (unsigned long long)(*bytes / mebi),
                          (unsigned long long)(tally_memory_limit() / mebi));
    return TALLY_OK;
}

static uint64_t hash_of(const samples *g, uint64_t file)
{
    const uint64_t facts[] = {
        file,
        XXH3_64bits(g->split.node, g->split.total * sizeof *g->split.node),
        g->split.count[TALLY_TRAIN],
        g->split.count[TALLY_VALIDATE],
        g->hops.hops,
        XXH3_64bits(g->graph.features.value,
                    g->graph.features.first[g->graph.nodes] * sizeof(tally_real))};

    return XXH3_64bits(facts, sizeof facts);
}

/* Reads the cache when there is one to read. */
static tally_status open_hops(samples *g, const graph_options *o, uint64_t hash,
                              char *said, size_t most)
{
    const uint64_t facts[] = {hash, g->hops.kept, sizeof(tally_real)};

    if (!o->cache) {
        TALLY_TRY(tally_hops_allocate(&g->hops));
        TALLY_TRY(tally_hops_compute(&g->hops));
        return TALLY_OK;
    }
    TALLY_TRY(tally_graph_cache_open(&g->hops, o->cache,
                                     XXH3_64bits(facts, sizeof facts), said, most));
    return TALLY_OK;
}

static void describe(tally_source *s, const graph_input *in, uint64_t bytes,
                     const char *said)
{
    const samples *g = s->inner;
    size_t used = strlen(s->note);

    tally_text_append(s->note, sizeof s->note, &used,
                      "%s%zu nodes, %zu edges; %zu of %zu samples of %zu features "
                      "precomputed, at most %llu MiB per rank%s%s%s",
                      used && s->note[used - 1] != '\n' ? "; " : "", g->graph.nodes,
                      g->graph.edges, g->hops.kept, g->hops.count, s->features,
                      (unsigned long long)(bytes / mebi + 1), *said ? "; " : "", said,
                      in->remarks);
}

/* A stored run keeps its scaling, which is none if it has no schema. */
static tally_status scale_features(graph_input *in)
{
    const graph_options *o = in->options;
    tally_csr *features = &in->graph->features;
    json_t *own = json_object_get(in->schema, "graph");

    if (in->is_new && !json_object_get(own, "embedding"))
        TALLY_TRY(tally_node_scaling_fit(
            features, o->features && !o->scale ? TALLY_NODE_SCALE_NONE : o->scale,
            own));
    const json_t *scaling = json_object_get(own, "scaling");

    if (scaling) {
        TALLY_TRY(tally_node_scaling_apply(features, scaling));
        graph_remark(in, "the columns are rescaled");
    }
    if (o->features) tally_csr_scale_rows(features);
    return TALLY_OK;
}

static tally_status embed_if_featureless(graph_input *in)
{
    json_t *own = json_object_get(in->schema, "graph");
    const tally_csr *features = &in->graph->features;

    if (in->is_new && tally_node_features_are_absent(features) &&
        (!features->columns || in->options->scale != TALLY_NODE_SCALE_NONE))
        json_object_set_new(own, "embedding", json_true());
    if (!json_object_get(own, "embedding"))
        return features->columns
                   ? TALLY_OK
                   : TALLY_FAIL(
                         FORMAT,
                         "%s has no node features, but the model was trained with some",
                         in->options->file);
    graph_remark(in, "the nodes have no features, and get an embedding of the edges");
    return tally_node_features_embed(in->graph);
}

static tally_status write_schema(tally_source *s, const graph_input *in)
{
    const json_int_t trained =
        json_integer_value(json_object_get(in->schema, "features"));

    if (s->unlabelled && trained && (size_t)trained != s->features)
        return TALLY_FAIL(FORMAT,
                          "%s gives %zu propagated features, but the model has %lld",
                          in->options->file, s->features, (long long)trained);
    json_object_set_new(in->schema, "features", json_integer((json_int_t)s->features));
    free(s->schema);
    s->schema = json_dumps(in->schema, JSON_COMPACT);
    return s->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a schema");
}

static tally_status open(tally_source *s)
{
    const graph_options *o = s->options;
    samples *g = calloc(1, sizeof *g);
    uint64_t bytes = 0;
    char said[sizeof s->note / 2] = "";

    s->inner = g;
    if (!g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    __attribute__((cleanup(graph_input_close))) graph_input in = {o, s, &g->graph};
    /* A prediction needs each row, and computing rows on demand is slow next to hubs. */
    const uint64_t budget =
        tally_max(o->memory * mebi, o->has_all_nodes ? tally_memory_limit() / 8 : 0);

    TALLY_TRY(check_options(o));
    TALLY_TRY(graph_input_read(&in));
    TALLY_TRY(graph_input_split(&in, &g->split));
    TALLY_TRY(embed_if_featureless(&in));
    g->hops = (tally_hops){.graph = &g->graph,
                           .node = g->split.node,
                           .count = g->split.total,
                           .hops = (size_t)o->hops};
    TALLY_TRY(plan_memory(&g->hops, budget, &bytes));
    s->features = g->graph.features.columns * (g->hops.hops + 1);
    s->classes = g->graph.classes;
    s->train_count = g->split.count[TALLY_TRAIN];
    s->validate_count = g->split.count[TALLY_VALIDATE];
    s->test_count = g->split.count[TALLY_TEST];
    TALLY_TRY(scale_features(&in));
    TALLY_TRY(write_schema(s, &in));
    s->hash = hash_of(g, in.hash);
    TALLY_TRY(open_hops(g, o, s->hash, said, sizeof said));
    describe(s, &in, bytes, said);
    return TALLY_OK;
}

void tally_graph_select_all_nodes(void *chosen)
{
    ((graph_options *)chosen)->has_all_nodes = true;
}

/* ---- rows ---- */

/* Where the rows of a split start among all. */
static size_t first_row(const samples *g, tally_split split)
{
    size_t first = 0;

    for (int before = 0; before < (int)split; before++)
        first += g->split.count[before];
    return first;
}

void tally_graph_node_id(const tally_source *s, tally_split split, size_t row,
                         char id[TALLY_NODE_ID_MAX])
{
    const samples *g = s->inner;

    tally_node_id(&g->graph, g->split.node[first_row(g, split) + row], id);
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const samples *g = s->inner;
    size_t first = first_row(g, split);

    TALLY_TRY(tally_source_check_rows(s, rows, n, g->split.count[split]));
    for (size_t i = 0; i < n; i++) {
        size_t row = first + (size_t)rows[i];

        tally_hops_row(&g->hops, row, x + i * s->features);
        label[i] = g->graph.label[g->split.node[row]];
    }
    return TALLY_OK;
}

static void close(tally_source *s)
{
    samples *g = s->inner;

    if (!g) return;
    tally_hops_close(&g->hops);
    tally_graph_split_close(&g->split);
    tally_edges_close(&g->graph);
    free(g);
    s->inner = NULL;
}

/* With few labels, backpropagation does best with two layers.  Methods that divide the layers get the ten
 * of gamlp, but as an mlp, so that a key such as --model.hidden 64x64 applies as with other data. */
#define TEN_LAYERS "model=mlp:hidden=100x100x100x100x100x100x100x100x100"

static const char declaration[] = "provides graph_nodes unscaled_features\n"
                                  "if layer_stages implies " TEN_LAYERS "\n"
                                  "if pipeline implies " TEN_LAYERS ",init=he\n"
                                  "model=mlp:hidden=100,init=he";

const tally_source_ops tally_source_graph = {
    .about = {.name = "graph",
              .brief = "node classification on a graph, with propagated neighborhood "
                       "features", .paper = "arXiv:2105.09837",
              .options = options,
              .options_size = sizeof(graph_options),
              .brings = declaration},
    .open = open,
    .fetch = fetch,
    .close = close,
};

/* graph.c — nodes of a graph as samples: their features after 0, 1, ..., K hops.
 *
 *     graph:file=cora.npz,split=cora_split.npz,hops=4
 *     graph:file=nodes.csv,edges=edges.csv,label=topic
 *
 *     sample v = [H; S H; ...; S^K H; E] at node v,   S = (D + I)^-1/2 (A + I) (D + I)^-1/2
 *
 * The input of a graph-augmented MLP (arXiv:2105.09837): the whole graph propagates,
 * and then the labelled nodes are samples like any others.  E, an embedding of the edges,
 * is there if H is absent or feature_trial.c finds that it helps.  It has validation rows of
 * its own.  propagate.c says what that costs; how much memory a graph takes is told
 * before training starts, and refused before anything is allocated when the machine has
 * less.
 */

#include "data/graph/graph.h"

#include "base/option.h"
#include "base/status.h"
#include "base/system/memory.h"
#include "base/text.h"
#include "data/graph/feature_trial.h"
#include "data/graph/input/input.h"
#include "data/graph/node_features.h"
#include "data/graph/propagate.h"
#include "data/source.h"
#include "data/tabular/csv/column_options.h"

#include <math.h>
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
    TALLY_OPTION(
        COUNT, graph_options, memory, "512", "[0, 1e9]",
        "MiB of propagated features in memory; more are kept in the cache of blocks"),
    TALLY_OPTION(TEXT, graph_options, cache, NULL, NULL,
                 "folder that caches the propagated features, of any size"),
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
        "standard: standardize dense columns, and scale sparse ones to magnitude 1; auto: only if the columns are badly scaled, and scale down features that do not help"),
    TALLY_OPTION(
        CHOICE, graph_options, edge_embedding, "auto", "auto|true|false",
        "append an embedding of the edges to each sample; auto: if it helps on the training nodes"),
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
    TALLY_ENCODING_OPTION(graph_options, edges_encoding, "edges"),
    TALLY_OPTION(
        CHOICE, graph_options, unknown_nodes, "refuse", "refuse|skip",
        "what to do with edges whose source or target is no node; at most a tenth are skipped"),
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
    tally_real *embedding; /* owned: a row for each sample, or NULL */
    tally_real *factor;    /* owned: of each propagated feature, or NULL */
    size_t propagated;     /* features of a sample before the embedding */
} samples;

enum { EMBEDDING_AUTO, EMBEDDING_TRUE, EMBEDDING_FALSE };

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

static const double mebi = 1 << 20;

static double work_bytes(const samples *g)
{
    const tally_csr *s = &g->graph.s;

    return tally_hops_work_bytes(&g->hops) +
           (double)(s->first[s->rows] + s->rows) *
               (sizeof(tally_real) + sizeof(uint32_t));
}

/* Rows that are far larger than the memory would be read from the disk in every epoch. */
static tally_status check_size(const samples *g)
{
    const uint64_t columns = g->graph.features.columns,
                   values = columns * (g->hops.hops + 1);
    const double bytes = work_bytes(g) + fmin(tally_hops_row_bytes(&g->hops),
                                              (double)g->graph.nodes * (double)columns *
                                                  sizeof(tally_real));

    if (values > INT32_MAX - TALLY_EMBEDDING_WIDTH)
        return TALLY_FAIL(OPTION,
                          "data graph: %llu features at %zu hops make %llu values per "
                          "sample, expected at most %d",
                          (unsigned long long)columns, g->hops.hops,
                          (unsigned long long)values,
                          INT32_MAX - TALLY_EMBEDDING_WIDTH);
    if (bytes > (double)tally_memory_hard_limit())
        return TALLY_FAIL_BECAUSE(
            MEMORY, NAMED_LIMIT,
            "data graph: %zu nodes with %llu features take %.0f MiB, and "
            "this machine or its cgroup has %.0f",
            g->graph.nodes, (unsigned long long)columns, bytes / mebi,
            (double)tally_memory_hard_limit() / mebi);
    return TALLY_OK;
}

static uint64_t hash_of(const samples *g, uint64_t file)
{
    const tally_csr *h = &g->graph.features;
    const uint64_t facts[] = {
        file,
        XXH3_64bits(g->split.node, g->split.total * sizeof *g->split.node),
        g->split.count[TALLY_TRAIN],
        g->split.count[TALLY_VALIDATE],
        g->hops.hops,
        h->columns ? XXH3_64bits(h->value, h->first[h->rows] * sizeof *h->value) : 0};

    return XXH3_64bits(facts, sizeof facts);
}

/* Rows that the cache cannot take stay in memory, if they fit. */
static tally_status open_hops(samples *g, graph_input *in)
{
    const graph_options *o = in->options;
    const double bytes = tally_hops_row_bytes(&g->hops),
                 limit = (double)tally_memory_limit();

    if (!g->propagated ||
        (!o->cache &&
         bytes <= fmax((double)o->memory * mebi, o->has_all_nodes ? limit / 8 : 0)))
        return tally_hops_compute(&g->hops);
    const tally_status status = tally_hops_store(&g->hops, in->source->hash, o->cache);

    if (status != TALLY_FILE || work_bytes(g) + bytes > limit / 2) return status;
    graph_remark(in, "the features are not cached: %s", tally_error_sentence());
    tally_error_clear();
    return tally_hops_compute(&g->hops);
}

static void describe(tally_source *s, const graph_input *in)
{
    const samples *g = s->inner;
    const double bytes =
        work_bytes(g) + (g->hops.rows ? tally_hops_row_bytes(&g->hops) : 0) +
        (g->embedding
             ? (double)g->hops.count * TALLY_EMBEDDING_WIDTH * sizeof(tally_real)
             : 0);
    size_t used = strlen(s->note);

    tally_text_append(s->note, sizeof s->note, &used,
                      "%s%zu nodes, %zu edges; %zu samples of %zu features%s, "
                      "at most %.0f MiB per rank%s",
                      used && s->note[used - 1] != '\n' ? "; " : "", g->graph.nodes,
                      g->graph.edges, g->hops.count, s->features,
                      g->hops.store ? " in the cache" : "", ceil(bytes / mebi),
                      in->remarks);
}

/* A stored run keeps its scaling, which is none if it has no schema. */
static tally_status scale_features(graph_input *in)
{
    const graph_options *o = in->options;
    tally_csr *features = &in->graph->features;

    if (in->is_new && features->columns)
        TALLY_TRY(tally_node_scaling_fit(
            features, o->features && !o->scale ? TALLY_NODE_SCALE_NONE : o->scale,
            in->own));
    const json_t *scaling = json_object_get(in->own, "scaling");

    if (scaling) {
        TALLY_TRY(tally_node_scaling_apply(features, scaling));
        graph_remark(in, "the columns are rescaled");
    }
    if (o->features && features->columns) tally_csr_scale_rows(features);
    return TALLY_OK;
}

static tally_status replace_absent_features(graph_input *in)
{
    const graph_options *o = in->options;
    tally_csr *features = &in->graph->features;

    if (in->is_new && o->edge_embedding != EMBEDDING_FALSE &&
        tally_node_features_are_absent(features) &&
        (!features->columns || o->scale != TALLY_NODE_SCALE_NONE))
        json_object_set_new(in->own, "embedding", json_true());
    if (!json_object_get(in->own, "embedding") ||
        json_integer_value(json_object_get(in->own, "node_features"))) {
        if (features->columns) return TALLY_OK;
        return in->is_new
                   ? TALLY_FAIL(
                         OPTION,
                         "%s has no node features, so --data.edge_embedding cannot be false",
                         o->file)
                   : TALLY_FAIL(
                         FORMAT,
                         "%s has no node features, but the model was trained with some",
                         o->file);
    }
    graph_remark(in, "the nodes have no features, and get an embedding of the edges");
    if (graph_schema_says(in, "embedding", "propagated"))
        return tally_node_features_embed(in->graph);
    tally_csr_close(features);
    return TALLY_OK;
}

/* The key "by" has the meaning that it has for other data, so a loaded or exported model applies it. */
static tally_status choose_features(const samples *g, graph_input *in)
{
    const graph_options *o = in->options;
    const size_t columns = g->graph.features.columns;
    const tally_feature_trial trial = {
        &g->graph, &g->hops, g->split.count[TALLY_TRAIN],
        .may_divide = o->scale == TALLY_NODE_SCALE_AUTO,
        .may_embed = o->edge_embedding == EMBEDDING_AUTO && o->hops &&
                     o->scale != TALLY_NODE_SCALE_NONE};
    tally_feature_choice c = {1, 1, o->edge_embedding == EMBEDDING_TRUE};

    TALLY_TRY(tally_feature_trial_run(&trial, &c));
    json_object_set_new(in->own, "node_features", json_integer((json_int_t)columns));
    json_object_set_new(in->own, "propagated", json_integer((json_int_t)g->propagated));
    if (o->features) json_object_set_new(in->own, "unit_rows", json_true());
    if (c.has_embedding) json_object_set_new(in->own, "embedding", json_true());
    if (c.is_embedding_optional)
        json_object_set_new(in->own, "optional_embedding", json_true());
    if (c.neighbors_by > c.own_by)
        graph_remark(
            in,
            "the neighbors' features do not help, and are scaled down (--data.scale standard or none keeps them)");
    if (c.neighbors_by <= 1) return TALLY_OK;
    json_auto_t *by = json_array();

    for (size_t i = 0; i < g->propagated; i++)
        json_array_append_new(by, json_real(i < columns ? c.own_by : c.neighbors_by));
    return json_array_size(by) == g->propagated &&
                   !json_object_set(in->schema, "by", by)
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for a schema");
}

static tally_status read_divisors(samples *g, const json_t *by)
{
    if (!by) return TALLY_OK;
    g->factor = tally_allocate(g->propagated + 1, sizeof *g->factor);
    if (!g->factor)
        return TALLY_FAIL(MEMORY, "no memory for %zu features", g->propagated);
    for (size_t i = 0; i < g->propagated; i++) {
        const double divisor = json_number_value(json_array_get(by, i));

        if (!(divisor >= 1))
            return TALLY_FAIL(FORMAT, "schema: feature %zu has an invalid scaling",
                              i + 1);
        g->factor[i] = (tally_real)(1 / divisor);
    }
    return TALLY_OK;
}

/* The clients of a model cannot compute the embedding, so it must learn to do without. */
static void omit_half_of_embedding(samples *g)
{
    for (size_t i = 0; i < g->split.count[TALLY_TRAIN]; i++)
        if (XXH3_64bits(&g->split.node[i], sizeof *g->split.node) & 1)
            memset(g->embedding + i * TALLY_EMBEDDING_WIDTH, 0,
                   TALLY_EMBEDDING_WIDTH * sizeof *g->embedding);
}

static tally_status add_embedding(samples *g, graph_input *in)
{
    const bool is_used = json_object_get(in->own, "embedding");
    const size_t count = g->split.total;
    tally_source *s = in->source;

    if (in->options->edge_embedding == (is_used ? EMBEDDING_FALSE : EMBEDDING_TRUE))
        return TALLY_FAIL(
            OPTION,
            "data graph: edge_embedding cannot change, since the model was trained %s one",
            is_used ? "with" : "without");
    if (!is_used || graph_schema_says(in, "embedding", "propagated")) return TALLY_OK;
    if (g->propagated)
        graph_remark(
            in, "the nodes also get an embedding of the edges (--data.edge_embedding)");
    g->embedding = tally_allocate(count, TALLY_EMBEDDING_WIDTH * sizeof *g->embedding);
    if (!g->embedding) return TALLY_FAIL(MEMORY, "no memory to embed %zu nodes", count);
    TALLY_TRY(tally_embed_nodes(&g->graph, g->split.node, count, g->embedding));
    if (json_object_get(in->own, "optional_embedding")) omit_half_of_embedding(g);
    s->features += TALLY_EMBEDDING_WIDTH;
    s->hash = XXH3_64bits_withSeed(
        g->embedding, count * TALLY_EMBEDDING_WIDTH * sizeof *g->embedding, s->hash);
    return TALLY_OK;
}

static tally_status write_schema(tally_source *s, const graph_input *in)
{
    const json_int_t trained =
        json_integer_value(json_object_get(in->schema, "features"));

    if ((s->unlabelled || json_object_get(in->schema, "by")) && trained &&
        (size_t)trained != s->features)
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

    s->inner = g;
    if (!g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    __attribute__((cleanup(graph_input_close))) graph_input in = {o, s, &g->graph};

    TALLY_TRY(check_options(o));
    TALLY_TRY(graph_input_read(&in));
    TALLY_TRY(graph_input_split(&in, &g->split));
    TALLY_TRY(replace_absent_features(&in));
    g->hops = (tally_hops){&g->graph.s, &g->graph.features, g->split.node,
                           g->split.total, (size_t)o->hops};
    TALLY_TRY(check_size(g));
    s->features = g->propagated = g->graph.features.columns * (g->hops.hops + 1);
    s->classes = g->graph.classes;
    s->train_count = g->split.count[TALLY_TRAIN];
    s->validate_count = g->split.count[TALLY_VALIDATE];
    s->test_count = g->split.count[TALLY_TEST];
    TALLY_TRY(scale_features(&in));
    s->hash = hash_of(g, in.hash);
    TALLY_TRY(open_hops(g, &in));
    if (in.is_new) TALLY_TRY(choose_features(g, &in));
    TALLY_TRY(add_embedding(g, &in));
    TALLY_TRY(write_schema(s, &in));
    TALLY_TRY(read_divisors(g, json_object_get(in.schema, "by")));
    describe(s, &in);
    return TALLY_OK;
}

void tally_graph_select_all_nodes(void *chosen)
{
    ((graph_options *)chosen)->has_all_nodes = true;
}

double tally_graph_unused_share(const char *schema)
{
    json_auto_t *json = schema ? json_loads(schema, 0, NULL) : NULL;
    const json_t *by = json_object_get(json, "by");
    const double first = json_number_value(json_array_get(by, 0));
    double unused = 0;

    for (size_t i = 0; i < json_array_size(by); i++)
        unused += json_number_value(json_array_get(by, i)) > first;
    return unused / fmax(json_number_value(json_object_get(json, "features")), 1);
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
    for (size_t i = 0; i < n; i++, x += s->features) {
        size_t row = first + (size_t)rows[i];

        TALLY_TRY(tally_hops_row(&g->hops, row, x));
        for (size_t c = 0; g->factor && c < g->propagated; c++)
            x[c] *= g->factor[c];
        if (g->embedding)
            memcpy(x + g->propagated, g->embedding + row * TALLY_EMBEDDING_WIDTH,
                   TALLY_EMBEDDING_WIDTH * sizeof *x);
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
    free(g->embedding);
    free(g->factor);
    free(g);
}

/* With few labels, backpropagation does best with two layers.  Methods that divide the layers get the ten
 * of gamlp, but as an mlp, so that a key such as --model.hidden 64x64 applies as with other data. */
#define TEN_LAYERS "model=mlp:hidden=100x100x100x100x100x100x100x100x100"

static const char declaration[] =
    "provides graph_nodes unscaled_features\n"
    "defines start label ignore words numbers fill alike words_most embed min_frequency buckets dates scale features\n"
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

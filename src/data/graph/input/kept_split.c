/* kept_split.c — keeps the split of a graph's nodes when the graph changes.
 *
 *     "samples": {"by_features": ..., "by_id": ..., "labels": ..., "options": ..., "drawn": ...}
 *
 * A node is recognized by its features if no other node has them, and otherwise by its ID or its number.  The IDs
 * count only if a sample of them still has the same labels: the nodes may have been numbered anew, or this may be
 * another graph.  New nodes are never held out. */

#include "base/allocation.h"
#include "data/compare.h"
#include "data/graph/input/input.h"
#include "data/graph/node_ids.h"
#include "data/split/fingerprints.h"

#include <math.h>
#include <stdlib.h>
#include <xxhash.h>

enum { LABEL_SAMPLES = 512 };

/* Of the IDs that must have kept their labels, and of the nodes that must have kept their features. */
static const double min_same_labels = 0.9, min_same_features = 0.1;

typedef struct node_keys {
    uint64_t features, id;
    int8_t earlier; /* its split in the record */
} node_keys;

typedef struct keeper {
    const tally_edges *graph;
    node_keys *of; /* each node */
    tally_split_record by_features, by_id;
    json_int_t options,
        drawn;    /* hashes of the split's options, and of the split that they give */
    bool repeats; /* the record replaces that split */
    bool is_renumbered; /* the IDs have other labels, and features identify few nodes */
} keeper;

static void close_keeper(keeper *k)
{
    free(k->of);
    tally_split_record_close(&k->by_features);
    tally_split_record_close(&k->by_id);
}

/* ---- recognizing nodes ---- */

/* Both precisions give the same result. */
static uint64_t hash_features(const tally_csr *m, size_t node)
{
    uint64_t hash = 0;

    if (!m->columns) return hash;
    for (size_t k = m->first[node]; k < m->first[node + 1]; k++) {
        const float value = (float)m->value[k];

        hash = tally_fingerprint(&value, sizeof value, hash + m->column[k]);
    }
    return hash;
}

static uint64_t hash_label(const keeper *k, size_t node)
{
    return tally_fingerprint(&k->graph->label[node], sizeof *k->graph->label,
                             k->of[node].id);
}

static tally_status find_keys(keeper *k)
{
    const tally_edges *g = k->graph;
    char id[TALLY_NODE_ID_MAX];

    k->of = tally_allocate(g->nodes, sizeof *k->of);
    if (!k->of)
        return TALLY_FAIL(MEMORY, "no memory for the hashes of %zu nodes", g->nodes);
    for (size_t v = 0; v < g->nodes; v++) {
        if (g->label[v] == TALLY_NO_LABEL) continue;
        tally_node_id(g, v, id);
        k->of[v] = (node_keys){hash_features(&g->features, v),
                               tally_fingerprint(id, strlen(id), 0)};
    }
    return TALLY_OK;
}

/* Forgets the keys that do not identify the nodes of this graph. */
static tally_status read_record(keeper *k, const json_t *record)
{
    const tally_edges *g = k->graph;
    TALLY_SCOPED_FINGERPRINTS labels = {0};
    double labeled = 0, sampled = 0, same_labels = 0, same_features = 0;

    TALLY_TRY(tally_split_record_parse(&k->by_features,
                                       json_object_get(record, "by_features")));
    TALLY_TRY(tally_split_record_parse(&k->by_id, json_object_get(record, "by_id")));
    TALLY_TRY(tally_fingerprints_parse(&labels, json_object_get(record, "labels")));
    for (size_t v = 0; v < g->nodes; v++) {
        if (g->label[v] == TALLY_NO_LABEL) continue;
        labeled++;
        sampled += tally_fingerprints_has(&labels, k->of[v].id);
        same_labels += tally_fingerprints_has(&labels, hash_label(k, v));
        same_features += tally_split_record_find(&k->by_features, k->of[v].features) !=
                         TALLY_UNRECORDED;
    }
    const size_t recorded = tally_fingerprints_count(&k->by_features.of[TALLY_TRAIN]);

    if (same_features < min_same_features * fmin(labeled, (double)recorded))
        tally_split_record_close(&k->by_features);
    if (same_labels < min_same_labels * sampled) {
        k->is_renumbered =
            2 * recorded < tally_fingerprints_count(&k->by_id.of[TALLY_TRAIN]);
        tally_split_record_close(&k->by_id);
    }
    for (node_keys *n = k->of; n < k->of + g->nodes; n++) {
        n->earlier = (int8_t)tally_split_record_find(&k->by_features, n->features);
        if (n->earlier == TALLY_UNRECORDED)
            n->earlier = (int8_t)tally_split_record_find(&k->by_id, n->id);
    }
    return TALLY_OK;
}

/* ---- the split ---- */

static json_int_t hash_options(const graph_options *o,
                               const bool is_drawn[TALLY_GRAPH_SPLITS])
{
    const double sizes[] = {o->per_class,
                            o->validate,
                            o->test,
                            is_drawn[TALLY_TRAIN],
                            is_drawn[TALLY_VALIDATE],
                            is_drawn[TALLY_TEST]};

    return (json_int_t)tally_fingerprint(sizes, sizeof sizes, o->seed);
}

static json_int_t hash_split(const keeper *k, const tally_graph_split *p)
{
    uint64_t hash = tally_fingerprint(p->count, sizeof p->count, 0);

    for (size_t i = 0; i < p->total; i++) {
        const uint64_t keys[] = {k->of[p->node[i]].features, k->of[p->node[i]].id};

        hash = tally_fingerprint(keys, sizeof keys, hash);
    }
    return (json_int_t)hash;
}

static bool has_earlier_held_out(const keeper *k)
{
    for (size_t v = 0; v < k->graph->nodes; v++)
        if (k->graph->label[v] != TALLY_NO_LABEL && k->of[v].earlier > TALLY_TRAIN)
            return true;
    return false;
}

/* With `repeats`, the drawn sets become those of the record; otherwise they only lose their trained nodes.  Returns
 * whether a given validation or test set has a trained node. */
static bool move_nodes(const keeper *k, const bool is_drawn[TALLY_GRAPH_SPLITS],
                       int8_t *where)
{
    const tally_edges *g = k->graph;
    bool has_overlap = false, leaves_out = false;

    for (size_t v = 0; v < g->nodes; v++)
        leaves_out |= is_drawn[TALLY_TRAIN] && g->label[v] != TALLY_NO_LABEL &&
                      where[v] == TALLY_IN_NO_SPLIT;
    for (size_t v = 0; v < g->nodes; v++) {
        const int8_t earlier = k->of[v].earlier;
        const bool is_held_out = where[v] > TALLY_TRAIN;

        if (g->label[v] == TALLY_NO_LABEL) continue;
        if (is_held_out && !is_drawn[where[v]])
            has_overlap |= earlier == TALLY_TRAIN;
        else if (k->repeats && earlier != TALLY_UNRECORDED && is_drawn[earlier])
            where[v] = earlier;
        else if (k->repeats && leaves_out)
            where[v] = TALLY_IN_NO_SPLIT;
        else if (is_held_out && (k->repeats || earlier == TALLY_TRAIN))
            where[v] = TALLY_TRAIN;
    }
    return has_overlap;
}

/* ---- storing ---- */

/* shared <- the features that several nodes have. */
static tally_status find_shared(const keeper *k, tally_fingerprints *shared)
{
    const tally_edges *g = k->graph;
    TALLY_SCOPED uint64_t *all = tally_allocate(g->nodes, sizeof *all);
    size_t count = 0;

    if (!all)
        return TALLY_FAIL(MEMORY, "no memory for the hashes of %zu nodes", g->nodes);
    for (size_t v = 0; v < g->nodes; v++)
        if (g->label[v] != TALLY_NO_LABEL) all[count++] = k->of[v].features;
    qsort(all, count, sizeof *all, tally_compare_uint64);
    for (size_t i = 1; i < count; i++)
        if (all[i] == all[i - 1]) tally_fingerprints_add(shared, all[i]);
    return tally_fingerprints_sort(shared);
}

/* The nodes that earlier runs have trained on stay in the record. */
static tally_status write_record(keeper *k, const tally_graph_split *p, json_t *schema)
{
    TALLY_SCOPED_FINGERPRINTS shared = {0}, labels = {0};
    const size_t step = p->total / LABEL_SAMPLES + 1;

    TALLY_TRY(find_shared(k, &shared));
    for (size_t split = TALLY_TRAIN, i = 0; split <= TALLY_TEST; split++) {
        if (split != TALLY_TRAIN) {
            tally_fingerprints_close(&k->by_features.of[split]);
            tally_fingerprints_close(&k->by_id.of[split]);
        }
        for (const size_t end = i + p->count[split]; i < end; i++) {
            const node_keys *n = &k->of[p->node[i]];

            tally_fingerprints_add(&k->by_id.of[split], n->id);
            if (!tally_fingerprints_has(&shared, n->features))
                tally_fingerprints_add(&k->by_features.of[split], n->features);
            if (i % step) continue;
            tally_fingerprints_add(&labels, n->id);
            tally_fingerprints_add(&labels, hash_label(k, p->node[i]));
        }
    }
    json_t *record = json_pack("{s:o, s:o, s:o, s:I, s:I}", "by_features",
                               tally_split_record_print(&k->by_features), "by_id",
                               tally_split_record_print(&k->by_id), "labels",
                               tally_fingerprints_print(&labels), "options", k->options,
                               "drawn", k->repeats ? 0 : k->drawn);

    return json_object_set_new(schema, TALLY_SAMPLES_KEY, record)
               ? TALLY_FAIL(MEMORY, "no memory for a schema")
               : TALLY_OK;
}

static json_int_t hash_training_nodes(const tally_graph_split *p)
{
    return (uint32_t)XXH3_64bits(p->node, p->count[TALLY_TRAIN] * sizeof *p->node);
}

static tally_status follow_record(keeper *k, const bool is_drawn[TALLY_GRAPH_SPLITS],
                                  const json_t *record, tally_graph_split *p,
                                  bool *has_overlap)
{
    tally_edges moved = *k->graph;
    TALLY_SCOPED int8_t *where = tally_allocate(moved.nodes, sizeof *where);
    const uint32_t *node = p->node;

    if (!where)
        return TALLY_FAIL(MEMORY, "no memory for a split of %zu nodes", moved.nodes);
    memset(where, TALLY_IN_NO_SPLIT, moved.nodes);
    for (int split = TALLY_TRAIN; split <= TALLY_TEST; split++)
        for (size_t i = 0; i < p->count[split]; i++)
            where[*node++] = (int8_t)split;
    k->repeats = json_integer_value(json_object_get(record, "options")) == k->options &&
                 json_integer_value(json_object_get(record, "drawn")) != k->drawn &&
                 has_earlier_held_out(k);
    *has_overlap = move_nodes(k, is_drawn, where);
    moved.split = where;
    tally_graph_split_close(p);
    return tally_graph_split_list(p, &moved);
}

tally_status graph_keep_split(graph_input *in, const bool is_drawn[TALLY_GRAPH_SPLITS],
                              tally_graph_split *p)
{
    __attribute__((cleanup(close_keeper))) keeper k = {in->graph};
    const json_t *record = json_object_get(in->schema, TALLY_SAMPLES_KEY),
                 *training = json_object_get(in->own, "training_nodes");
    const bool draws =
        is_drawn[TALLY_TRAIN] || is_drawn[TALLY_VALIDATE] || is_drawn[TALLY_TEST];
    bool has_overlap = false;

    if (record || p->total <= TALLY_RECORDED_SAMPLES_MAX) {
        TALLY_TRY(find_keys(&k));
        k.options = hash_options(in->options, is_drawn);
        k.drawn = hash_split(&k, p);
    }
    if (record) {
        TALLY_TRY(read_record(&k, record));
        TALLY_TRY(follow_record(&k, is_drawn, record, p, &has_overlap));
    }
    /* Nodes that cannot be recognized need the same random split. */
    if (draws && training && (!record || (k.is_renumbered && !k.repeats)) &&
        p->total > p->count[TALLY_TRAIN])
        has_overlap |= json_integer_value(training) != hash_training_nodes(p);
    if (draws)
        json_object_set_new(in->own, "training_nodes",
                            json_integer(hash_training_nodes(p)));
    json_object_del(in->schema, TALLY_OVERLAP_KEY);
    if (has_overlap && json_object_set_new(in->schema, TALLY_OVERLAP_KEY, json_true()))
        return TALLY_FAIL(MEMORY, "no memory for a schema");
    return k.of ? write_record(&k, p, in->schema) : TALLY_OK;
}

/* graph_split.c — who of a graph's nodes trains, validates and tests.
 *
 *     from a file    train_idx, val_idx, test_idx; or *_mask; both must agree
 *     stratified     an equal share of each class is held out, and the rest trains
 *     at random      20 nodes of each class train; of the others, a uniform sample
 *                    of 1,000 validates, and another one tests
 *
 * The random split is that of Shchur et al., Pitfalls of Graph Neural Network
 * Evaluation, 2018, arXiv:1811.05868, with counts as options.  It is a function of
 * (seed, node). */

#include "base/allocation.h"
#include "data/graph/graph_parse.h"
#include "kernels/random/random.h"

#include <stdio.h>
#include <stdlib.h>

static const char *const prefixes[TALLY_GRAPH_SPLITS] = {
    [TALLY_TRAIN] = "train", [TALLY_VALIDATE] = "val", [TALLY_TEST] = "test"};

enum { NOWHERE = TALLY_IN_NO_SPLIT };

/* where[node] <- its split; every node starts NOWHERE. */
static tally_status open_where(int8_t **where, size_t nodes)
{
    *where = malloc(nodes);
    if (!*where) return TALLY_FAIL(MEMORY, "no memory for a split of %zu nodes", nodes);
    for (size_t i = 0; i < nodes; i++)
        (*where)[i] = NOWHERE;
    return TALLY_OK;
}

/* Lists the nodes of each split in ascending order. */
static tally_status list(tally_graph_split *p, const int8_t *where, size_t nodes)
{
    *p = (tally_graph_split){0};
    for (size_t i = 0; i < nodes; i++) {
        if (where[i] == NOWHERE) continue;
        p->count[where[i]]++;
        p->total++;
    }
    p->node = tally_allocate(p->total + 1, sizeof *p->node);
    if (!p->node) return TALLY_FAIL(MEMORY, "no memory for %zu nodes", p->total);
    size_t next = 0;
    for (int split = 0; split < TALLY_GRAPH_SPLITS; split++)
        for (size_t i = 0; i < nodes; i++)
            if (where[i] == split) p->node[next++] = (uint32_t)i;
    return TALLY_OK;
}

/* ---- from a file ---- */

tally_status tally_graph_split_clear(tally_edges *g)
{
    free(g->split);
    return open_where(&g->split, g->nodes);
}

size_t tally_graph_split_count(const tally_edges *g, int split, bool needs_label)
{
    size_t count = 0;

    for (size_t i = 0; g->split && i < g->nodes; i++)
        count +=
            g->split[i] == split && !(needs_label && g->label[i] == TALLY_NO_LABEL);
    return count;
}

tally_status tally_graph_split_list(tally_graph_split *p, const tally_edges *g)
{
    TALLY_SCOPED int8_t *where = NULL;

    TALLY_TRY(open_where(&where, g->nodes));
    for (size_t i = 0; i < g->nodes; i++)
        if (g->label[i] != TALLY_NO_LABEL) where[i] = g->split[i];
    return list(p, where, g->nodes);
}

/* OGB writes valid for val. */
static tally_status find(const tally_npz *z, int split, const char *kind, tally_npy *a,
                         bool *found)
{
    char key[32];

    snprintf(key, sizeof key, "%s_%s", prefixes[split], kind);
    TALLY_TRY(tally_npz_find(z, key, a, found));
    if (*found || split != TALLY_VALIDATE) return TALLY_OK;
    snprintf(key, sizeof key, "valid_%s", kind);
    return tally_npz_find(z, key, a, found);
}

static tally_status take_indices(const tally_npz *z, size_t nodes, int split,
                                 int8_t *where, bool *found)
{
    tally_npy a;

    TALLY_TRY(find(z, split, "idx", &a, found));
    if (!*found) return TALLY_OK;
    if (split == TALLY_TRAIN && a.count == 0)
        return TALLY_FAIL(FORMAT, "%s: train_idx is empty, expected nodes to train on",
                          z->name);
    if (a.dimensions != 1)
        return TALLY_FAIL(FORMAT, "%s has %zu dimensions, expected 1", a.name,
                          a.dimensions);
    for (size_t i = 0; i < a.count; i++) {
        int64_t node;

        TALLY_TRY(tally_npy_integer(&a, i, &node));
        if (node < 0 || (uint64_t)node >= nodes)
            return TALLY_FAIL(FORMAT,
                              "%s: value %zu is %lld, expected a node from 0 "
                              "and below %zu",
                              a.name, i, (long long)node, nodes);
        if (where[node] != NOWHERE)
            return TALLY_FAIL(FORMAT, "%s: value %zu: node %lld is in %s_idx already",
                              a.name, i, (long long)node, prefixes[where[node]]);
        where[node] = (int8_t)split;
    }
    return TALLY_OK;
}

/* A mask with several columns holds several splits, of which the first is taken. */
static tally_status take_mask(const tally_npz *z, tally_edges *g, int split,
                              bool has_indices)
{
    const size_t nodes = g->nodes;
    int8_t *where = g->split;
    tally_npy a;
    bool found;

    TALLY_TRY(find(z, split, "mask", &a, &found));
    if (!found) return TALLY_OK;
    if (a.dimensions < 1 || a.dimensions > 2 || a.shape[0] != nodes || !a.count)
        return TALLY_FAIL(FORMAT,
                          "%s has %zu values, expected one for each of %zu nodes",
                          a.name, a.count, nodes);
    if (a.count / nodes > g->splits) g->splits = a.count / nodes;
    for (size_t i = 0; i < nodes; i++) {
        int64_t value;

        TALLY_TRY(
            tally_npy_integer(&a, a.column_major ? i : i * (a.count / nodes), &value));
        if (has_indices && value != (where[i] == split))
            return TALLY_FAIL(
                FORMAT, "%s: value %zu is %lld, expected %d according to %s_idx",
                a.name, i, (long long)value, where[i] == split, prefixes[split]);
        if (has_indices || !value) continue;
        if (where[i] != NOWHERE)
            return TALLY_FAIL(FORMAT, "%s: node %zu is in the split %s already", a.name,
                              i, prefixes[where[i]]);
        where[i] = (int8_t)split;
    }
    return TALLY_OK;
}

tally_status tally_graph_split_parse(tally_edges *g, const tally_npz *z)
{
    TALLY_TRY(tally_graph_split_clear(g));
    for (int split = 0; split < TALLY_GRAPH_SPLITS; split++) {
        bool has_indices;

        TALLY_TRY(take_indices(z, g->nodes, split, g->split, &has_indices));
        TALLY_TRY(take_mask(z, g, split, has_indices));
    }
    return TALLY_OK;
}

/* ---- stratified ---- */

/* Whether item i of n is among `count` evenly spaced ones. */
static bool is_selected(uint64_t i, uint64_t count, uint64_t n)
{
    return (i + 1) * count / n > i * count / n;
}

/* One node of each class trains.  The others are the candidates: they are numbered by class, and
 * within a class at random, and evenly spaced ones are held out. */
tally_status tally_graph_split_stratified(tally_graph_split *p, const tally_edges *g,
                                          uint64_t seed, uint64_t validate,
                                          uint64_t test)
{
    TALLY_SCOPED uint64_t *first = tally_allocate(g->classes, sizeof *first);
    TALLY_SCOPED uint64_t *left = tally_allocate(g->classes, sizeof *left);
    TALLY_SCOPED int8_t *where = NULL;
    const uint64_t held = validate + test;
    uint64_t candidates = 0;

    if (!first || !left)
        return TALLY_FAIL(MEMORY, "no memory for %zu classes", g->classes);
    TALLY_TRY(open_where(&where, g->nodes));
    for (size_t i = 0; i < g->nodes; i++)
        if (g->label[i] != TALLY_NO_LABEL) left[g->label[i]]++;
    for (size_t c = 0; c < g->classes; c++) {
        first[c] = candidates;
        candidates += left[c] ? left[c] - 1 : 0;
    }
    if (held > candidates)
        return TALLY_FAIL(
            OPTION,
            "data graph: at most %llu labeled nodes can be held out, not %llu; lower --data.validate or --data.test",
            (unsigned long long)candidates, (unsigned long long)held);
    for (size_t i = 0; i < g->nodes; i++) {
        const uint64_t node =
            tally_random_permute(seed, TALLY_FOR_NODES, 0, g->nodes, i);
        const int32_t c = g->label[node];

        if (c == TALLY_NO_LABEL) continue;
        where[node] = TALLY_TRAIN;
        if (--left[c] == 0 || held == 0) continue;
        const uint64_t k = first[c] + left[c] - 1;

        if (is_selected(k, held, candidates))
            where[node] = is_selected(k * held / candidates, test, held)
                              ? TALLY_TEST
                              : TALLY_VALIDATE;
    }
    return list(p, where, g->nodes);
}

/* ---- at random ---- */

/* In the order of a keyed permutation, a free node trains while its class is short of `left`, else
 * validates, else tests. */
static void deal(const tally_edges *g, uint64_t seed, uint32_t pass, uint64_t *left,
                 uint64_t room[TALLY_GRAPH_SPLITS], int8_t *where)
{
    for (size_t i = 0; i < g->nodes; i++) {
        uint64_t node = tally_random_permute(seed, TALLY_FOR_NODES, pass, g->nodes, i);

        if (g->label[node] == TALLY_NO_LABEL || where[node] != NOWHERE) continue;
        uint64_t *mine = &left[g->label[node]];
        int split = *mine > 0                  ? TALLY_TRAIN
                    : room[TALLY_VALIDATE] > 0 ? TALLY_VALIDATE
                    : room[TALLY_TEST] > 0     ? TALLY_TEST
                                               : NOWHERE;

        if (split == NOWHERE) continue;
        where[node] = (int8_t)split;
        if (split == TALLY_TRAIN)
            --*mine;
        else
            room[split]--;
    }
}

static tally_status check_dealt(const tally_edges *g, const uint64_t *left,
                                const uint64_t room[TALLY_GRAPH_SPLITS])
{
    for (size_t c = 0; c < g->classes; c++)
        if (left[c] > 0)
            return TALLY_FAIL(OPTION,
                              "data graph: class %zu lacks %llu nodes of per_class; "
                              "use a smaller --data.per_class",
                              c, (unsigned long long)left[c]);
    if (room[TALLY_VALIDATE] + room[TALLY_TEST] > 0)
        return TALLY_FAIL(
            OPTION,
            "data graph: the %zu nodes are %llu too few for per_class, "
            "validate and test",
            g->nodes, (unsigned long long)(room[TALLY_VALIDATE] + room[TALLY_TEST]));
    return TALLY_OK;
}

tally_status tally_graph_split_random(tally_graph_split *p, const tally_edges *g,
                                      uint64_t seed, uint64_t per_class,
                                      uint64_t validate, uint64_t test,
                                      bool in_one_pass)
{
    uint64_t room[TALLY_GRAPH_SPLITS] = {
        [TALLY_VALIDATE] = validate, [TALLY_TEST] = test};
    TALLY_SCOPED uint64_t *left = tally_allocate(g->classes, sizeof *left);
    TALLY_SCOPED int8_t *where = NULL;

    *p = (tally_graph_split){0};
    if (!left) return TALLY_FAIL(MEMORY, "no memory for %zu classes", g->classes);
    TALLY_TRY(open_where(&where, g->nodes));
    for (size_t c = 0; c < g->classes; c++)
        left[c] = per_class;
    /* The first nodes that the training set leaves in its own order are those of large classes. */
    if (!in_one_pass) deal(g, seed, 0, left, (uint64_t[TALLY_GRAPH_SPLITS]){0}, where);
    deal(g, seed, !in_one_pass, left, room, where);
    TALLY_TRY(check_dealt(g, left, room));
    return list(p, where, g->nodes);
}

void tally_graph_split_close(tally_graph_split *p)
{
    free(p->node);
    *p = (tally_graph_split){0};
}

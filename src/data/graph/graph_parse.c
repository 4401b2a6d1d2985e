/* graph_parse.c — a graph with features and labels at its nodes.
 *
 *     adj_data, adj_indices, adj_indptr, adj_shape        edges, as sparse rows
 *     attr_data, attr_indices, attr_indptr, attr_shape    features H, nodes × columns
 *     labels                                              a class of each node, from 0
 *
 * The keys of Shchur, Mumme, Bojchevski and Guennemann, Pitfalls of Graph Neural
 * Network Evaluation, 2018, arXiv:1811.05868 (gnn-benchmark).  PyG's keys are edge_index, edge_weight,
 * x and y.  Other keys are ignored. */

#include "data/graph/graph_parse.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/graph/adjacency.h"

#include <math.h>
#include <stdlib.h>

tally_status tally_graph_open_nodes(tally_edges *g, const char *file, size_t nodes)
{
    if (nodes < 1 || nodes > INT32_MAX)
        return TALLY_FAIL(FORMAT, "%s has %zu nodes, expected 1 to %d", file, nodes,
                          INT32_MAX);
    g->nodes = nodes;
    g->label = tally_allocate(nodes, sizeof *g->label);
    if (!g->label) return TALLY_FAIL(MEMORY, "no memory for %zu labels", nodes);
    for (size_t i = 0; i < nodes; i++)
        g->label[i] = TALLY_NO_LABEL;
    return TALLY_OK;
}

tally_status tally_graph_set_label(tally_edges *g, const char *file, size_t node,
                                   double value)
{
    if (floor(value) < value || value >= (double)g->nodes)
        return TALLY_FAIL(FORMAT,
                          "%s: value %zu is %g, expected a class from 0 and below "
                          "the number of nodes, %zu, or -1 for none",
                          file, node, value, g->nodes);
    if (!(value >= 0)) return TALLY_OK;
    g->label[node] = (int32_t)value;
    if ((size_t)value >= g->classes) g->classes = (size_t)value + 1;
    return TALLY_OK;
}

/* *a <- the array under either key; its name is NULL if there is none. */
static tally_status find(const tally_npz *z, const char *key, const char *other,
                         tally_npy *a)
{
    bool found;

    TALLY_TRY(tally_npz_find(z, key, a, &found));
    if (!found && other) TALLY_TRY(tally_npz_find(z, other, a, &found));
    if (!found) *a = (tally_npy){0};
    return TALLY_OK;
}

static tally_status read_labels(tally_edges *g, const tally_npz *z)
{
    tally_npy a;

    TALLY_TRY(find(z, "labels", "y", &a));
    if (!a.name)
        return TALLY_FAIL(FORMAT, "%s holds no labels or y, expected one per node",
                          z->name);
    if (a.count != g->nodes)
        return TALLY_FAIL(FORMAT,
                          "%s: %zu label%s in %zu dimension%s, expected %zu in 1",
                          z->name, a.count, tally_text_plural(a.count), a.dimensions,
                          tally_text_plural(a.dimensions), g->nodes);
    for (size_t i = 0; i < g->nodes; i++)
        TALLY_TRY(tally_graph_set_label(g, a.name, i, tally_npy_real(&a, i)));
    return TALLY_OK;
}

static tally_status read_dense_features(tally_edges *g, const tally_npy *x)
{
    if (x->dimensions < 1 || x->dimensions > 2 || x->shape[0] != g->nodes)
        return TALLY_FAIL(FORMAT,
                          "%s is not a matrix with a row for each of the %zu nodes",
                          x->name, g->nodes);
    const size_t columns = x->count / g->nodes;
    TALLY_SCOPED tally_real *row = tally_allocate(columns + 1, sizeof *row);
    __attribute__((cleanup(tally_sparse_batch_close))) tally_sparse_batch rows = {0};

    if (!row) return TALLY_FAIL(MEMORY, "no memory for %zu features", columns);
    TALLY_TRY(tally_sparse_batch_begin(&rows, g->nodes));
    for (size_t v = 0; v < g->nodes; v++) {
        for (size_t c = 0; c < columns; c++) {
            row[c] = (tally_real)tally_npy_real(x, x->column_major ? c * g->nodes + v
                                                                   : v * columns + c);
            if (!isfinite(row[c]))
                return TALLY_FAIL(
                    FORMAT, "%s: row %zu, column %zu is %g, expected a finite number",
                    x->name, v, c, (double)row[c]);
        }
        TALLY_TRY(tally_sparse_batch_add_dense(&rows, row, columns));
    }
    tally_csr_adopt(&g->features, &rows, columns);
    return TALLY_OK;
}

static tally_status read_features(tally_edges *g, const tally_npz *z)
{
    tally_npy a;

    TALLY_TRY(find(z, "attr_data", "attr_indptr", &a));
    if (!a.name) {
        TALLY_TRY(find(z, "x", "attr_matrix", &a));
        return a.name ? read_dense_features(g, &a) : TALLY_OK;
    }
    TALLY_TRY(tally_csr_read(&g->features, z, "attr"));
    if (g->features.rows != g->nodes)
        return TALLY_FAIL(
            FORMAT,
            "%s: attr_shape has %zu rows, expected one for each of the %zu "
            "nodes",
            z->name, g->features.rows, g->nodes);
    return TALLY_OK;
}

static tally_status read_matrix(tally_edges *g, const tally_npz *z,
                                tally_edge_list *list)
{
    __attribute__((cleanup(tally_csr_close))) tally_csr a = {0};

    TALLY_TRY(tally_csr_read(&a, z, "adj"));
    if (a.rows != a.columns)
        return TALLY_FAIL(FORMAT, "%s: adj_shape is %zu x %zu, expected a square",
                          z->name, a.rows, a.columns);
    for (uint32_t v = 0; v < a.rows; v++)
        for (size_t k = a.first[v]; k < a.first[v + 1]; k++)
            TALLY_TRY(tally_edge_list_add(list, v, a.column[k], (double)a.value[k]));
    return tally_graph_open_nodes(g, z->name, a.rows);
}

static tally_status read_edge_index(tally_edges *g, const tally_npz *z,
                                    const tally_npy *index, tally_edge_list *list)
{
    tally_npy rows, weights = {0};

    TALLY_TRY(find(z, "x", "y", &rows));
    if (!rows.name) TALLY_TRY(find(z, "labels", NULL, &rows));
    if (!rows.dimensions)
        return TALLY_FAIL(
            FORMAT, "%s holds neither x nor y, expected a row for each node", z->name);
    if (!rows.count) TALLY_TRY(find(z, "y", "labels", &rows));
    TALLY_TRY(tally_graph_open_nodes(
        g, z->name, rows.count && rows.dimensions ? rows.shape[0] : 0));
    if (!index->name) return TALLY_OK;
    if (list->is_weighted) TALLY_TRY(find(z, "edge_weight", NULL, &weights));
    list->is_weighted = weights.name != NULL;
    return tally_edge_list_add_array(list, g, index, weights.name ? &weights : NULL);
}

tally_status tally_graph_parse(tally_edges *g, const tally_npz *z, bool reads_weights)
{
    TALLY_SCOPED_EDGE_LIST list = {.file = z->name, .is_weighted = reads_weights};
    tally_npy matrix, index = {0}, x = {0};

    TALLY_TRY(find(z, "adj_indptr", NULL, &matrix));
    if (!matrix.name) TALLY_TRY(find(z, "edge_index", NULL, &index));
    /* A prediction may be for nodes without edges. */
    if (!matrix.name && g->skips_labels) TALLY_TRY(find(z, "x", NULL, &x));
    g->is_benchmark = !index.name && !x.name;
    TALLY_TRY(g->is_benchmark ? read_matrix(g, z, &list)
                              : read_edge_index(g, z, &index, &list));
    TALLY_TRY(tally_adjacency_build(g, &list));
    TALLY_TRY(read_features(g, z));
    return g->skips_labels ? TALLY_OK : read_labels(g, z);
}

void tally_edges_close(tally_edges *g)
{
    tally_csr_close(&g->s);
    tally_csr_close(&g->features);
    free(g->label);
    free(g->split);
    tally_lexicon_close(&g->ids);
    *g = (tally_edges){0};
}

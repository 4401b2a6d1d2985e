/* embedding.c — features from the edges: random projections of the nodes' neighborhoods.
 *
 *     E(k) = S^k R without its component along sqrt(degree), with rows of norm 1
 *     x = [E(2), 191 wide; log(degree) / 4, centered; 2 E(16), 128 wide]
 *
 * Two steps tell small communities apart, and sixteen reach across a sparse graph.  The removed component is the
 * top eigenvector of S, which would make all rows equal.  Row v of R holds the bits of hashes of v's ID as signs,
 * so a model still applies after nodes or edges have been added.  Stored runs depend on these values. */

#include "base/allocation.h"
#include "data/graph/node_features.h"
#include "data/graph/node_ids.h"
#include "data/graph/propagate.h"
#include "kernels/vector/elementary.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

enum { WIDTH = 64, SHALLOW_STEPS = 2, DEEP_STEPS = 16, SHALLOW_WIDTH = 3 * WIDTH };

bool tally_node_features_are_absent(const tally_csr *features)
{
    if (features->columns != 1) return features->columns == 0;
    const size_t entries = features->first[features->rows];

    for (size_t k = 1; k < entries; k++)
        if (islessgreater(features->value[k], features->value[0])) return false;
    return entries == 0 || entries == features->rows;
}

/* The diagonal of S holds the inverse degrees. */
static double root_of_degree(const tally_csr *s, size_t v)
{
    return 1 / sqrt((double)s->value[tally_csr_find(s, v, v)]);
}

static void remove_top_component(const tally_csr *s, tally_real *x)
{
    double product[WIDTH] = {0}, squares = 0;

    for (size_t v = 0; v < s->rows; v++) {
        const double u = root_of_degree(s, v);

        squares += u * u;
        for (size_t c = 0; c < WIDTH; c++)
            product[c] += u * (double)x[v * WIDTH + c];
    }
    for (size_t v = 0; v < s->rows; v++) {
        const double u = root_of_degree(s, v) / squares;

        for (size_t c = 0; c < WIDTH; c++)
            x[v * WIDTH + c] -= (tally_real)(u * product[c]);
    }
}

/* x <- S^steps R without the top component, for the R of that seed.  x, workspace: nodes × WIDTH. */
static void project(const tally_edges *g, uint64_t seed, int steps, tally_real *x,
                    tally_real *workspace)
{
    char id[TALLY_NODE_ID_MAX];

    for (size_t v = 0; v < g->nodes; v++) {
        tally_node_id(g, v, id);
        const uint64_t bits = XXH3_64bits_withSeed(id, strlen(id), seed);

        for (size_t c = 0; c < WIDTH; c++)
            x[v * WIDTH + c] = bits >> c & 1 ? 1 : -1;
    }
    for (int step = 0; step < steps; step += 2) {
        tally_hop(&g->s, WIDTH, x, workspace);
        tally_hop(&g->s, WIDTH, workspace, x);
        remove_top_component(&g->s, x);
    }
}

static void set_norm(tally_real *x, size_t n, double norm)
{
    double squares = 0;

    for (size_t c = 0; c < n; c++)
        squares += (double)x[c] * (double)x[c];
    const double factor = squares > 0 ? norm / sqrt(squares) : 0;

    for (size_t c = 0; c < n; c++)
        x[c] = (tally_real)(factor * (double)x[c]);
}

static double log_degree(const tally_csr *s, size_t v)
{
    return 2 * tally_math_log(root_of_degree(s, v));
}

tally_status tally_embed_nodes(const tally_edges *g, const uint32_t *node, size_t count,
                               tally_real *x)
{
    TALLY_SCOPED tally_real *all = tally_allocate(2 * g->nodes, WIDTH * sizeof *all);
    double mean = 0;

    if (!all) return TALLY_FAIL(MEMORY, "no memory to embed %zu nodes", g->nodes);
    for (size_t first = 0; first < TALLY_EMBEDDING_WIDTH; first += WIDTH) {
        project(g, first, first < SHALLOW_WIDTH ? SHALLOW_STEPS : DEEP_STEPS, all,
                all + g->nodes * WIDTH);
        for (size_t i = 0; i < count; i++)
            memcpy(x + i * TALLY_EMBEDDING_WIDTH + first, all + (size_t)node[i] * WIDTH,
                   WIDTH * sizeof *x);
    }
    for (size_t v = 0; v < g->nodes; v++)
        mean += log_degree(&g->s, v) / (double)g->nodes;
    for (size_t i = 0; i < count; i++, x += TALLY_EMBEDDING_WIDTH) {
        set_norm(x, SHALLOW_WIDTH - 1, 1);
        x[SHALLOW_WIDTH - 1] = (tally_real)((log_degree(&g->s, node[i]) - mean) / 4);
        set_norm(x + SHALLOW_WIDTH, TALLY_EMBEDDING_WIDTH - SHALLOW_WIDTH, 2);
    }
    return TALLY_OK;
}

tally_status tally_node_features_embed(tally_edges *g)
{
    tally_csr *h = &g->features;
    TALLY_SCOPED tally_real *workspace =
        tally_allocate(g->nodes, WIDTH * sizeof *workspace);

    if (!workspace) return TALLY_FAIL(MEMORY, "no memory to embed %zu nodes", g->nodes);
    tally_csr_close(h);
    TALLY_TRY(tally_csr_open(h, g->nodes, WIDTH, g->nodes * WIDTH));
    for (size_t v = 0; v < g->nodes; v++) {
        h->first[v] = v * WIDTH;
        for (uint32_t c = 0; c < WIDTH; c++)
            h->column[v * WIDTH + c] = c;
    }
    project(g, 0, DEEP_STEPS, h->value, workspace);
    tally_csr_scale_rows(h);
    return TALLY_OK;
}

/* embedding.c — features for nodes that have none: a random projection of their neighborhoods.
 *
 *     H = S^STEPS R without its component along sqrt(degree), with rows of equal norm
 *
 * That component is the top eigenvector of S, which would make all rows equal.  Row v of R holds the bits
 * of a hash of v's ID as signs, so a model still applies after nodes or edges have been added.  Stored runs
 * depend on these values. */

#include "base/allocation.h"
#include "data/graph/node_features.h"
#include "data/graph/node_ids.h"
#include "data/graph/propagate.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

enum { WIDTH = 64, STEPS = 16 };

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
    size_t k = s->first[v];

    while (s->column[k] != v)
        k++;
    return 1 / sqrt((double)s->value[k]);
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

tally_status tally_node_features_embed(tally_edges *g)
{
    tally_csr *h = &g->features;
    TALLY_SCOPED tally_real *workspace =
        tally_allocate(g->nodes, WIDTH * sizeof *workspace);
    char id[TALLY_NODE_ID_MAX];

    if (!workspace) return TALLY_FAIL(MEMORY, "no memory to embed %zu nodes", g->nodes);
    tally_csr_close(h);
    TALLY_TRY(tally_csr_open(h, g->nodes, WIDTH, g->nodes * WIDTH));
    for (size_t v = 0; v < g->nodes; v++) {
        tally_node_id(g, v, id);
        const uint64_t bits = XXH3_64bits(id, strlen(id));

        h->first[v] = v * WIDTH;
        for (uint32_t c = 0; c < WIDTH; c++) {
            h->column[v * WIDTH + c] = c;
            h->value[v * WIDTH + c] = bits >> c & 1 ? 1 : -1;
        }
    }
    for (int step = 0; step < STEPS; step += 2) {
        tally_hop(&g->s, WIDTH, h->value, workspace);
        tally_hop(&g->s, WIDTH, workspace, h->value);
        remove_top_component(&g->s, h->value);
    }
    tally_csr_scale_rows(h);
    return TALLY_OK;
}

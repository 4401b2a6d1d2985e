/* endpoints.c — checks endpoints that no option has named against the other columns of the edges.
 *
 * Where IDs are integers, a day or a type passes for a node.  Two things tell them apart: an attribute has
 * fewer distinct values than an endpoint, and the classes of linked nodes depend on each other.
 *
 *     another pair of columns has              the result
 *     far fewer distinct nodes                 the endpoints stand
 *     far more, and it leaves out no more      an error
 *     neither                                  a warning
 *
 * A clear dependence of the classes in one of the pairs makes an error of the warning, or lowers either.
 * One side of a bipartite graph may be small, and so may the set of parents in a tree.  So more distinct nodes
 * are no error if only the endpoints share no node, or if many edges show that the other pair has no dependence.
 *
 * Names such as from and to may also be those of a period.  Endpoints with usual names are never refused, and get
 * a warning only if another pair is likelier, or if two other columns have far more distinct nodes. */

#include "data/graph/input/endpoints.h"

#include "base/scalar.h"
#include "data/graph/node_ids.h"
#include "data/messages/advice.h"
#include "data/note.h"

#include <math.h>
#include <stdlib.h>

enum { FEWER_RATIO = 4, MORE_RATIO = 2, MIN_COUNT = 16, MIN_DEVIATIONS = 5 };

enum { AMPLE_EDGES = 100, CHANCE_DEVIATIONS = 3 };

typedef enum doubt { NO_DOUBT, UNCERTAIN, UNLIKELY } doubt;

typedef struct pair {
    size_t a, b;       /* columns; a < b */
    size_t distinct;   /* nodes in the one that has fewer */
    double dependence; /* edges within a class, in standard deviations from chance */
} pair;

tally_status graph_endpoints_open(graph_endpoints *e, const tally_edges *g,
                                  size_t count)
{
    e->count = tally_min(count, GRAPH_EDGE_COLUMNS_MAX);
    e->column = tally_allocate(e->count, sizeof *e->column);
    e->columns_of = tally_allocate(g->nodes, sizeof *e->columns_of);
    e->of_class = tally_allocate(e->count * g->classes + 1, sizeof *e->of_class);
    return e->column && e->columns_of && e->of_class
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for %zu nodes", g->nodes);
}

void graph_endpoints_close(graph_endpoints *e)
{
    free(e->column);
    free(e->columns_of);
    free(e->of_class);
}

/* A few unknown IDs do not rule a column out. */
static bool has_nodes(const graph_edge_column *c, size_t tolerance)
{
    return *c->name && c->others <= c->nodes / 10 + tolerance;
}

void graph_endpoints_add(graph_endpoints *e, const tally_edges *g,
                         const tally_cell *cell, size_t count)
{
    uint32_t labeled[GRAPH_EDGE_COLUMNS_MAX];
    char id[TALLY_NODE_ID_MAX];

    for (size_t k = 0; k < tally_min(e->count, count); k++) {
        graph_edge_column *c = &e->column[k];

        labeled[k] = TALLY_ABSENT;
        if (!has_nodes(c, MIN_COUNT)) continue;
        tally_node_id_read(&cell[k], id);
        const uint32_t v = tally_node_find(g, id);

        ++*(v == TALLY_ABSENT ? &c->others : &c->nodes);
        if (v == TALLY_ABSENT) continue;
        c->distinct += !(e->columns_of[v] >> k & 1);
        e->columns_of[v] |= UINT32_C(1) << k;
        if (g->label[v] == TALLY_NO_LABEL) continue;
        labeled[k] = v;
        e->of_class[k * g->classes + (size_t)g->label[v]]++;
        for (size_t j = 0; j < k; j++) {
            if (labeled[j] == TALLY_ABSENT || labeled[j] == v) continue;
            c->labeled[j]++;
            c->alike[j] += g->label[labeled[j]] == g->label[v];
        }
    }
}

static pair pair_of(const graph_endpoints *e, size_t classes, size_t a, size_t b)
{
    const size_t *of_a = e->of_class + a * classes, *of_b = e->of_class + b * classes;
    double in_a = 0, in_b = 0, products = 0;

    for (size_t c = 0; c < classes; c++) {
        in_a += (double)of_a[c];
        in_b += (double)of_b[c];
        products += (double)of_a[c] * (double)of_b[c];
    }
    const double p = products / fmax(in_a * in_b, 1),
                 expected = p * (double)e->column[b].labeled[a];

    return (pair){a, b, tally_min(e->column[a].distinct, e->column[b].distinct),
                  fabs((double)e->column[b].alike[a] - expected) /
                      sqrt(expected * (1 - p) + 1)};
}

static size_t count_linked(const graph_endpoints *e, size_t nodes, pair p)
{
    size_t count = 0;

    for (size_t v = 0; v < nodes; v++)
        count += (e->columns_of[v] >> p.a | e->columns_of[v] >> p.b) & 1;
    return count;
}

static bool is_bipartite(const graph_endpoints *e, size_t nodes, pair p)
{
    return count_linked(e, nodes, p) ==
           e->column[p.a].distinct + e->column[p.b].distinct;
}

static bool is_independent(const graph_endpoints *e, pair p)
{
    return e->column[p.b].labeled[p.a] >= AMPLE_EDGES &&
           p.dependence < CHANCE_DEVIATIONS;
}

static bool depends_more(pair p, pair than)
{
    return p.dependence > MIN_DEVIATIONS && p.dependence > MORE_RATIO * than.dependence;
}

static bool has_more_nodes(pair p, pair than)
{
    return p.distinct > MORE_RATIO * than.distinct + MIN_COUNT;
}

static bool overlap(pair p, pair q)
{
    return p.a == q.a || p.a == q.b || p.b == q.a || p.b == q.b;
}

static doubt compare(const graph_endpoints *e, size_t nodes, pair chosen, pair other)
{
    if (FEWER_RATIO * other.distinct <= chosen.distinct) return NO_DOUBT;
    if (depends_more(other, chosen) && MORE_RATIO * other.distinct > chosen.distinct)
        return UNLIKELY;
    if (has_more_nodes(other, chosen) &&
        count_linked(e, nodes, other) >= count_linked(e, nodes, chosen))
        return depends_more(chosen, other) || is_independent(e, other) ||
                       (is_bipartite(e, nodes, chosen) &&
                        !is_bipartite(e, nodes, other))
                   ? UNCERTAIN
                   : UNLIKELY;
    return depends_more(chosen, other) ? NO_DOUBT : UNCERTAIN;
}

tally_status graph_endpoints_check(const graph_endpoints *e, const graph_input *in,
                                   const char *file)
{
    if (!e->count) return TALLY_OK;
    const tally_edges *g = in->graph;
    const graph_edge_column *c = e->column;
    const pair chosen = pair_of(e, g->classes, e->chosen[0], e->chosen[1]);
    pair best = chosen;
    doubt max = NO_DOUBT;

    for (size_t b = 1; b < e->count; b++)
        for (size_t a = 0; a < b && has_nodes(&c[b], 0); a++) {
            if (!has_nodes(&c[a], 0) || (a == chosen.a && b == chosen.b)) continue;
            const pair other = pair_of(e, g->classes, a, b);
            const doubt found = compare(e, g->nodes, chosen, other);

            if (e->has_usual_names && found == UNCERTAIN &&
                (overlap(other, chosen) || !has_more_nodes(other, chosen)))
                continue;
            if (found < max || (found == max && other.dependence <= best.dependence))
                continue;
            max = found;
            best = other;
        }
    if (max == UNLIKELY && in->is_new && !e->has_usual_names)
        return TALLY_FAIL(
            OPTION,
            "%s: more than two columns could be the endpoints of the edges; name them, as in --data.endpoints %s+%s",
            file, TALLY_QUOTED(c[best.a].name), TALLY_QUOTED(c[best.b].name));
    if (max == UNLIKELY || (max == UNCERTAIN && in->is_new))
        tally_note_warn(
            in->source,
            "the columns %s and %s are taken for the endpoints of the edges, but %s and %s could be too; --data.endpoints names them",
            c[chosen.a].name, c[chosen.b].name, c[best.a].name, c[best.b].name);
    return TALLY_OK;
}

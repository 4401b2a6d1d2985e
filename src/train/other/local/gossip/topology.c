/* topology.c — the communication graphs of gossip, and their mixing weights.
 *
 *     ring          i - 1, i + 1                            all modulo n
 *     torus         four neighbors on a grid, as square as n allows
 *     star          0 with everyone
 *     complete      everyone with everyone
 *     exponential   i hears of i - 1, i - 2, i - 4, ...     < n
 *     one_peer      of these one a step, in turn: after log2 n steps all hold the mean,
 *                   exactly when n is a power of two; Ying et al., Exponential Graph is
 *                   Provably Efficient, 2021, arXiv:2110.13363
 *
 *     W_ij = 1 / (1 + max(d_i, d_j)),  W_ii = 1 - sum over j of W_ij
 *
 * d_i is the in-degree of i: Metropolis-Hastings weights (Xiao, Boyd 2004).  W is
 * doubly stochastic, also on a directed graph whose degrees are all equal.  The weights
 * 1 / (1 + the out-degree of j) are only column stochastic. */

#include "train/other/local/gossip/topology.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "data/io/decoder.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MOST = 1 << 26 };

/* ---- edges of a file ---- */

static bool read_rank(const char **at, int ranks, int *rank)
{
    char *end;
    long value = strtol(*at, &end, 10);

    if (end == *at || value < 0 || value >= ranks) return false;
    *at = end;
    *rank = (int)value;
    return true;
}

static tally_status read_edges(gossip_graph *g, const char *path, bool one_way)
{
    size_t n = (size_t)g->ranks, length, line = 1;
    TALLY_SCOPED char *text = NULL;

    g->edge = calloc(n * n, 1);
    if (!g->edge) return TALLY_FAIL(MEMORY, "no memory for the edges of %zu ranks", n);
    TALLY_TRY(tally_text_file_read(path, FILE_MOST, &text, &length));
    text[tally_normalize_newlines(text, length)] = '\0';
    for (const char *at = text; *at; line++) {
        int from, to;

        while (isblank((unsigned char)*at))
            at++;
        if (!strchr("\n#", *at)) {
            if (!read_rank(&at, g->ranks, &from) || !read_rank(&at, g->ranks, &to))
                return TALLY_FAIL(
                    FORMAT, "%s:%zu: expected two ranks below %d, such as \"0 1\"",
                    path, line, g->ranks);
            g->edge[(size_t)to * n + (size_t)from] = from != to;
            if (!one_way) g->edge[(size_t)from * n + (size_t)to] = from != to;
        }
        at += strcspn(at, "\n");
        at += *at == '\n';
    }
    return TALLY_OK;
}

/* Marks the ranks that are reachable from rank 0, or with `back` those that reach
 * it. */
static int reach(const gossip_graph *g, bool back, bool *reached)
{
    int count = 1;
    bool grew = true;

    memset(reached, 0, (size_t)g->ranks * sizeof *reached);
    reached[0] = true;
    while (grew) {
        grew = false;
        for (int i = 0; i < g->ranks; i++)
            for (int j = 0; reached[i] && j < g->ranks; j++)
                if (!reached[j] && (back ? gossip_graph_joins(g, 0, i, j)
                                         : gossip_graph_joins(g, 0, j, i))) {
                    reached[j] = grew = true;
                    count++;
                }
    }
    return count;
}

static tally_status check_chain(const gossip_graph *g, const char *path)
{
    TALLY_SCOPED bool *reached = tally_allocate((size_t)g->ranks, sizeof *reached);
    int isolated = 0;

    if (!reached) return TALLY_FAIL(MEMORY, "no memory for %d ranks", g->ranks);
    if (reach(g, false, reached) == g->ranks && reach(g, true, reached) == g->ranks)
        return TALLY_OK;
    while (isolated + 1 < g->ranks && reached[isolated])
        isolated++;
    return TALLY_FAIL(OPTION,
                      "%s: the graph is not strongly connected: no path joins ranks 0 "
                      "and %d in both directions",
                      path, isolated);
}

/* ---- open and close ---- */

tally_status gossip_graph_open(gossip_graph *g, gossip_shape shape, const char *file,
                               bool one_way, int ranks)
{
    *g = (gossip_graph){.shape = shape, .ranks = ranks, .width = 1};
    for (int width = 1; width * width <= ranks; width++)
        if (ranks % width == 0) g->width = width;
    while (1 << g->strides < ranks)
        g->strides++;
    if (shape != GOSSIP_FILE) return TALLY_OK;
    if (!file)
        return TALLY_FAIL(
            OPTION, "graph=file needs file=PATH, an edge list with two ranks per line");
    TALLY_TRY(read_edges(g, file, one_way));
    return check_chain(g, file);
}

void gossip_graph_close(gossip_graph *g)
{
    free(g->edge);
    *g = (gossip_graph){0};
}

/* ---- edges ---- */

static bool is_next(int a, int b, int n)
{
    return (a + 1) % n == b || (b + 1) % n == a;
}

/* Whether they are neighbors on a torus with g->width columns. */
static bool touches(const gossip_graph *g, int a, int b)
{
    int width = g->width, height = g->ranks / width;

    if (a / width == b / width) return is_next(a % width, b % width, width);
    return a % width == b % width && is_next(a / width, b / width, height);
}

bool gossip_graph_joins(const gossip_graph *g, uint64_t step, int to, int from)
{
    int behind = (to - from + g->ranks) % g->ranks;

    if (to == from) return false;
    switch (g->shape) {
    case GOSSIP_RING:
        return is_next(to, from, g->ranks);
    case GOSSIP_TORUS:
        return touches(g, to, from);
    case GOSSIP_STAR:
        return to == 0 || from == 0;
    case GOSSIP_COMPLETE:
        return true;
    case GOSSIP_EXPONENTIAL:
        return (behind & (behind - 1)) == 0;
    case GOSSIP_ONE_PEER:
        return behind == 1 << step % (uint64_t)g->strides;
    case GOSSIP_FILE:
        return g->edge[to * g->ranks + from];
    }
    return false;
}

int gossip_graph_in_degree(const gossip_graph *g, uint64_t step, int to)
{
    int count = 0;

    for (int from = 0; from < g->ranks; from++)
        count += gossip_graph_joins(g, step, to, from);
    return count;
}

static int told(const gossip_graph *g, uint64_t step, int from)
{
    int count = 0;

    for (int to = 0; to < g->ranks; to++)
        count += gossip_graph_joins(g, step, to, from);
    return count;
}

double gossip_graph_weight(const gossip_graph *g, uint64_t step, int to, int from)
{
    double rest = 1;

    for (int j = 0; to == from && j < g->ranks; j++)
        if (j != to) rest -= gossip_graph_weight(g, step, to, j);
    if (to == from) return rest;
    if (!gossip_graph_joins(g, step, to, from)) return 0;
    int a = gossip_graph_in_degree(g, step, to),
        b = gossip_graph_in_degree(g, step, from);

    return 1.0 / (1 + (a > b ? a : b));
}

double gossip_graph_share(const gossip_graph *g, uint64_t step, int to, int from)
{
    if (to != from && !gossip_graph_joins(g, step, to, from)) return 0;
    return 1.0 / (1 + told(g, step, from));
}

bool gossip_graph_is_fixed(const gossip_graph *g)
{
    return g->shape != GOSSIP_ONE_PEER;
}

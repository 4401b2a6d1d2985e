/* nodes.c — which ranks share a machine. */

#include "comm/nodes.h"

#include <limits.h>
#include <stdlib.h>

/* An earlier rank of r's machine, or r if it is the first. */
static int earlier(const int *host, int r)
{
    int q = r - 1;

    while (q >= 0 && host[q] != host[r])
        q--;
    return q < 0 ? r : q;
}

/* Takes linear time if the hosts ascend. */
static void number(tally_nodes *t, const int *host, int size)
{
    for (int r = 0, highest = INT_MIN; r < size; r++) {
        int q = host[r] > highest ? r : earlier(host, r);

        if (host[r] > highest) highest = host[r];
        t->node[r] = q == r ? t->count++ : t->node[q];
        t->place[r] = t->first[t->node[r]]++; /* for now: how many there are */
    }
}

/* Counts of ranks become where each node begins. */
static void sort(tally_nodes *t, int size)
{
    int at = 0;

    t->least = t->most = t->first[0];
    for (int k = 0; k < t->count; k++) {
        int width = t->first[k];

        if (width < t->least) t->least = width;
        if (width > t->most) t->most = width;
        t->first[k] = at;
        at += width;
    }
    t->first[t->count] = at;
    for (int r = 0; r < size; r++)
        t->ranks[t->first[t->node[r]] + t->place[r]] = r;
}

tally_status tally_nodes_open(tally_nodes **nodes, const int *host, int size)
{
    const size_t n = (size_t)size;
    tally_nodes *t = *nodes = calloc(1, sizeof *t + (4 * n + 1) * sizeof(int));

    if (!t) return TALLY_FAIL(MEMORY, "no memory for the placement of %d ranks", size);
    t->node = (int *)(t + 1);
    t->place = t->node + n;
    t->ranks = t->place + n;
    t->first = t->ranks + n;
    number(t, host, size);
    sort(t, size);
    return TALLY_OK;
}

void tally_nodes_close(tally_nodes *nodes)
{
    if (nodes && nodes->reduce_cache) nodes->close_reduce_cache(nodes->reduce_cache);
    if (nodes) free(nodes->sites);
    if (nodes) free(nodes->job_rank);
    free(nodes);
}

int tally_nodes_width(const tally_nodes *t, int node)
{
    return t->first[node + 1] - t->first[node];
}

int tally_nodes_rank(const tally_nodes *t, int node, int place)
{
    return t->ranks[t->first[node] + place];
}

int tally_nodes_position(const tally_nodes *t, int rank)
{
    return t ? t->first[t->node[rank]] + t->place[rank] : rank;
}

int tally_nodes_rank_at(const tally_nodes *t, int position)
{
    return t ? t->ranks[position] : position;
}

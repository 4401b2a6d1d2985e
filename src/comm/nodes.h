/* nodes.h — which ranks share a machine. */

#ifndef TALLY_COMM_NODES_H
#define TALLY_COMM_NODES_H

#include "comm/network.h"

/* Nodes are numbered by their lowest rank, places on a node by rank. */
typedef struct tally_nodes {
    int count;
    int least, most;   /* ranks of the smallest node, and of the largest */
    int *node, *place; /* of each rank; in the same allocation, as is all below */
    int *first;        /* where a node begins in `ranks`; count + 1 of them */
    int *ranks;        /* sorted by node, then place */
    /* Of a communicator's topology; see network.h. */
    tally_network network;     /* no ranks: it was never set */
    struct tally_nodes *sites; /* owned: the ranks by site; NULL: one site */
    int *job_rank;             /* owned: see job_ranks.h; NULL: the same numbers */
    /* What tally_all_reduce keeps between calls; tally_comm is public and cannot grow. */
    struct reduce_cache *reduce_cache;
    void (*close_reduce_cache)(struct reduce_cache *cache);
    /* The transfers that share a window (pairwise.c), and the task of the current wait. */
    struct pairwise *pairwise_queue;
    const struct tally_task *awaited;
} tally_nodes;

/* host[r]: any number that the ranks of one machine have in common. */
tally_status tally_nodes_open(tally_nodes **nodes, const int *host, int size);
void tally_nodes_close(tally_nodes *nodes);

int tally_nodes_width(const tally_nodes *t, int node);
int tally_nodes_rank(const tally_nodes *t, int node, int place);

/* A rank's position among the ranks sorted by node, and the reverse.  t == NULL: sorted by number. */
int tally_nodes_position(const tally_nodes *t, int rank);
int tally_nodes_rank_at(const tally_nodes *t, int position);

#endif

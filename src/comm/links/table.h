/* table.h — measured pairs of hosts, and the sites and slow hosts that follow from them.
 * All functions are local. */

#ifndef TALLY_COMM_LINKS_TABLE_H
#define TALLY_COMM_LINKS_TABLE_H

#include "comm/links/probe.h"

typedef struct link_pair {
    int from,
        to; /* nodes, in ascending order; equal for the first two ranks of a node */
    int measurements;
    bool is_pending; /* a later round will measure it */
    link_figures figures;
} link_pair;

typedef struct link_host {
    bool is_suspect;      /* all its measured links are slow */
    bool is_slow;         /* one of those leads to a nearby host that is no suspect */
    int peer;             /* of a slow host: the other end of `link` */
    tally_link_cost link; /* its best */
} link_host;

typedef struct link_table {
    link_pair *pairs;
    size_t count;
    int nodes;
    /* link_table_classify sets the rest. */
    link_host *hosts;
    int sites, *site;        /* of each node; sites are numbered by their first nodes */
    tally_link_cost within;  /* the median link between healthy hosts of a site */
    tally_link_cost between; /* the worst link between sites */
} link_table;

/* Every node must be in a pair.  Returns TALLY_MEMORY. */
tally_status link_table_classify(link_table *t);

/* The node of the slow host with the lowest bandwidth; or -1. */
int link_table_slowest_host(const link_table *t);

/* Whether a pair is slow, and neither a slow host nor a second site explains it. */
bool link_pair_is_slow(const link_table *t, const link_pair *x);

/* The slowest such pair; or NULL. */
const link_pair *link_table_slow_pair(const link_table *t);

/* Whether a link is clearly slower than the usual one. */
bool link_is_slow(tally_link_cost link, tally_link_cost usual);

/* Whether its latency is that of another site. */
bool link_is_distant(tally_link_cost link, tally_link_cost best);

/* The lower of each cost. */
tally_link_cost link_min(tally_link_cost a, tally_link_cost b);

#endif

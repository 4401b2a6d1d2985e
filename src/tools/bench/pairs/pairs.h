/* pairs.h — the link of each pair of hosts, and the sites that they imply. */

#ifndef TALLY_TOOLS_BENCH_PAIRS_PAIRS_H
#define TALLY_TOOLS_BENCH_PAIRS_PAIRS_H

#include "base/allocation.h"
#include "tools/bench/pairs/stream.h"
#include "tools/console/table.h"

typedef struct bench_pair {
    int from, to; /* nodes; on a single host both are 0, for its first two ranks */
    bench_stream stream;
} bench_pair;

typedef struct bench_pairs {
    tally_arena memory; /* the caller frees it, also after a failure */
    bench_pair *at;
    size_t count;
    double *workspace; /* one value per pair */
    double bisection;  /* bytes per second */
    int nodes, sites;
    int *site;                       /* of each node, numbered by their first nodes */
    tally_link_cost within, between; /* the median links within and between sites */
} bench_pairs;

/* One pair at a time.  Above 16 hosts, each is paired only with the first and the next, unless
 * `all`.  Needs two ranks; all get the same figures.  Collective. */
tally_status bench_pairs_measure(bench_pairs *p, tally_comm *c, uint64_t rounds,
                                 bool all);

void bench_pairs_write(const bench_pairs *p, cli_table *t, cli_style style);

/* ---- sites.c; local ---- */

/* Sets sites, site, within and between from the measured pairs. */
void bench_sites_find(bench_pairs *p);

/* The nodes of the largest site. */
int bench_sites_width(const bench_pairs *p);

/* Whether items 0..count are in consecutive groups of `width`, as the simulator places them. */
bool bench_is_blocked(const int *group, int count, int width);

/* The pair that differs most from the median of its kind, if by more than 1.5 times; or NULL. */
const bench_pair *bench_sites_outlier(const bench_pairs *p);

#endif

/* fit.h — fits alpha + bytes beta to ping-pong times, within a node and between nodes. */

#ifndef TALLY_TOOLS_BENCH_NET_FIT_H
#define TALLY_TOOLS_BENCH_NET_FIT_H

#include "comm/links/table.h"
#include "tools/bench/bench.h"
#include "tools/console/sizes.h"
#include "tools/console/table.h"

typedef enum bench_link_class {
    BENCH_NODE,    /* both ranks share a machine */
    BENCH_NETWORK, /* they do not */
    BENCH_LINKS
} bench_link_class;

/* Seconds per message, and seconds per byte. */
typedef struct bench_line {
    double alpha, beta;
} bench_line;

/* A class of links.  Spreads are over the pairs measured and the rounds of each. */
typedef struct bench_link {
    int pairs, measured;            /* pairs of ranks that there are; 0: no such link */
    bench_times alpha, beta;        /* of the lines */
    bench_times at[CLI_SIZES_MOST]; /* one way, for each size; medians of a round */
    double misfit; /* the farthest that a size's median is from the line of medians, as
                      a share of it */
} bench_link;

/* The name that tables call a class by.  CSV and JSON say "node", as their keys do. */
const char *bench_link_name(bench_link_class k, cli_style style);

/* The line through times of at least two sizes: beta is the median of the slopes
 * between all two sizes of 64 KiB and more (of all sizes, when those are fewer than
 * two), as Theil 1950 and Sen 1968; alpha what is then left of the smallest size. */
bench_line bench_fit(const cli_sizes *sizes, const double *seconds);

/* Times some pairs of each class, one at a time, without the slow hosts of `table` and its links
 * between sites.  All ranks get the same figures.  Collective. */
tally_status bench_fit_links(tally_comm *c, const link_table *table,
                             const cli_sizes *sizes, uint64_t rounds,
                             bench_link links[BENCH_LINKS]);

#endif

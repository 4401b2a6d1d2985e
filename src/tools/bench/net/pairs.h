/* pairs.h — the table of pairs of `tally bench net`, and the simulation of their links.
 * All functions are local. */

#ifndef TALLY_TOOLS_BENCH_NET_PAIRS_H
#define TALLY_TOOLS_BENCH_NET_PAIRS_H

#include "comm/measurement.h"
#include "tools/bench/net/fit.h"

/* Returns what cli_table_take does. */
json_t *bench_pairs_write(const link_table *links, cli_style style);

typedef struct bench_simulation {
    char comm[320];     /* "sim:ranks=4,node=2,alpha=..." */
    char mismatch[320]; /* how it differs from the measured links; "": it does not */
} bench_simulation;

/* names: of the nodes. */
bench_simulation bench_simulation_of(const tally_comm *c, const link_table *t,
                                     const bench_link fits[BENCH_LINKS],
                                     tally_tcp_cost tcp, const tally_host_name *names);

#endif

/* subset.h — work on the first hosts of a job, while its other ranks sleep. */

#ifndef TALLY_TOOLS_BENCH_RUNNER_SUBSET_H
#define TALLY_TOOLS_BENCH_RUNNER_SUBSET_H

#include "tally/run.h"

#include "tools/console/failure.h"
#include "tools/console/sizes.h"

/* The hosts of c.  If all ranks share one, each of them stands for a host. */
int bench_subset_hosts(const tally_comm *c);

/* What that counts: "host" or "rank". */
const char *bench_subset_unit(const tally_comm *c);

/* Returns TALLY_OPTION if c has fewer than the last of these counts. */
tally_status bench_subset_check(const tally_comm *c, const cli_sizes *hosts);

/* run: zeroed, for the body to open; it is closed afterwards. */
typedef tally_status (*bench_subset_body)(tally_comm *subset, tally_run *run,
                                          void *context);

/* Calls body on a communicator of the first hosts, whose rank 0 is that of c.  A failure that
 * they agree on becomes that of all ranks; any other is printed and ends the job.  hosts 0: on c itself,
 * and any failure is only returned.  Collective. */
tally_status bench_subset_run(tally_comm *c, int hosts, cli_failure *failure,
                              bench_subset_body body, void *context);

#endif

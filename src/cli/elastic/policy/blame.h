/* blame.h — excludes the hosts that make a job fail. */

#ifndef TALLY_CLI_ELASTIC_POLICY_BLAME_H
#define TALLY_CLI_ELASTIC_POLICY_BLAME_H

#include "cli/elastic/hosts.h"
#include "cli/elastic/outcome.h"

/* Charges a failed launch to its culprit.  Returns that host if the job should exclude it.
 * is_last: the job would end otherwise. */
host *blame_charge(host_table *t, const outcome *o, bool is_last);

/* Whether the job can do without one more host, after so many exclusions without progress. */
bool blame_may_exclude(const host_table *t, uint64_t exclusions);

/* Records the kernels that a rank reports, and warns if they are not those of the run. */
void blame_take_kernels(host_table *t, host *h, const char *kernels);

/* After the replicas have diverged: excludes the members with other kernels, if there are any. */
bool blame_kernels(host_table *t);

#endif

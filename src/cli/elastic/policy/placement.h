/* placement.h — the threads and virtual ranks of a run, and their division among hosts. */

#ifndef TALLY_CLI_ELASTIC_POLICY_PLACEMENT_H
#define TALLY_CLI_ELASTIC_POLICY_PLACEMENT_H

#include "cli/elastic/hosts.h"

/* Before the first launch: fixes what neither the command nor the run's history has. */
void placement_choose(host_table *t, elastic_job *job);

/* The processes that a host can take; 0 if that is not known yet. */
uint64_t placement_slots(const host_table *t, const host *h);

/* Sets relative_speed of the planned hosts. */
void placement_compare_speeds(host_table *t);

/* Once all processes have joined: the options of the hosted communicator, each after a comma. */
const char *placement_options(const host_table *t, tally_strbuf *text);

#endif

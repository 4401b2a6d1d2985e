/* file_relay.h — under --sync, when the supervisor passes a job's files on. */

#ifndef TALLY_CLI_ELASTIC_FILE_RELAY_H
#define TALLY_CLI_ELASTIC_FILE_RELAY_H

#include "cli/elastic/hosts.h"

/* Starts as {0}. */
typedef struct file_relay {
    sync_relay current;
    uint64_t hosts; /* a hash of the states of the hosts at its start */
    double started, due;
    double fetched; /* when the last successful one started */
    /* members: other hosts whose results of the current launch are yet to be passed on. */
    size_t members;
} file_relay;

/* Is called while a launch trains, which it has done since that time. */
void file_relay_tend(file_relay *r, host_table *t, double since);

/* Is called before a launch until the planned hosts have its files.  A host may fail meanwhile. */
tally_status file_relay_prepare(file_relay *r, host_table *t, bool *is_ready);

#endif

/* partition.h — finds members that reach the supervisor, but not each other. */

#ifndef TALLY_CLI_ELASTIC_POLICY_PARTITION_H
#define TALLY_CLI_ELASTIC_POLICY_PARTITION_H

#include "cli/elastic/hosts.h"

/* Detects network partitions during one launch.  Starts as {0}. */
typedef struct partition_detector {
    struct partition_member *members;
    size_t count, answers;
    json_t *endpoints;
    double begun, noticed; /* noticed 0: no path is known to be cut */
    bool is_connected; /* the ranks have reached each other, or do not report that */
} partition_detector;

/* Starts the heartbeats between the members (agent/peers.h), in place of earlier ones. */
tally_status partition_open(partition_detector *d, host_table *t);
void partition_close(partition_detector *d);

/* Takes any message of an agent about the current launch. */
void partition_take(partition_detector *d, host_table *t, const host *h,
                    json_t *message);

/* The host to exclude, or NULL.  *other <- one that it cannot reach. */
host *partition_find(const partition_detector *d, host_table *t, const host **other);

#endif

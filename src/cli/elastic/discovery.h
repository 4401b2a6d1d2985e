/* discovery.h — the list of hosts that a job may use, which may change while it runs. */

#ifndef TALLY_CLI_ELASTIC_DISCOVERY_H
#define TALLY_CLI_ELASTIC_DISCOVERY_H

#include "base/strbuf.h"
#include "cli/elastic/job.h"

enum { HOST_NAME_BYTES = 256 };

typedef struct listed_host {
    char name[HOST_NAME_BYTES];
    uint64_t slots; /* 0: one per core */
} listed_host;

typedef struct host_list {
    listed_host *hosts;
    size_t count, capacity;
} host_list;

/* Starts as {job}. */
typedef struct discovery {
    const elastic_job *job;
    host_list list;
    tally_strbuf accepted, latest; /* the text of that list, and the one read last */
    child script;
    double due; /* of the next reading, or of the end of the script */
    bool failing;
} discovery;

/* Reads the list for the first time; blocks. */
tally_status discovery_open(discovery *d);
void discovery_close(discovery *d);

/* Reads it again when that is due, and returns whether it has changed.  After a failure it
 * warns and keeps the list. */
bool discovery_update(discovery *d);

/* Whether the hosts are those of a Slurm allocation. */
bool discovery_in_slurm(void);

#endif

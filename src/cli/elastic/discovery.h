/* discovery.h — the list of hosts that a job may use, which may change while it runs. */

#ifndef TALLY_CLI_ELASTIC_DISCOVERY_H
#define TALLY_CLI_ELASTIC_DISCOVERY_H

#include "base/status.h"
#include "base/strbuf.h"
#include "cli/elastic/job.h"

#include <pthread.h>

/* A thread reads the host file: a stalled file system must not stop the heartbeats. */
typedef struct host_file_reading {
    bool is_running;
    pthread_t thread;
    char *text;
    size_t n;
    tally_status status;
    tally_error error;
} host_file_reading;

/* Starts as {job}. */
typedef struct discovery {
    const elastic_job *job;
    host_list list;
    tally_strbuf accepted, latest; /* the text of that list, and the one read last */
    host_file_reading file;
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

#endif

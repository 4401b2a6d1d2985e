/* admission.h — which run the hosts' folders hold, and which hosts take part in a launch. */

#ifndef TALLY_CLI_ELASTIC_ADMISSION_H
#define TALLY_CLI_ELASTIC_ADMISSION_H

#include "cli/elastic/hosts.h"

/* Before the first launch: continues the furthest run that the ready hosts hold, or begins one,
 * and fixes the number of ranks.  *manifest <- that of a run with --resume, owned by the
 * caller.  TALLY_BUSY if the folder holds the run of another command. */
tally_status admission_find_run(host_table *t, elastic_job *job, json_t **manifest);

typedef enum held_run {
    HELD_THIS_RUN,    /* or none */
    HELD_SHORTER_RUN, /* one with the same options that was started separately */
    HELD_FURTHER_RUN,
    HELD_OTHER_OPTIONS
} held_run;

/* What the folder of a host holds that has answered. */
held_run admission_compare(const host_table *t, const host *h, const json_t *manifest);

/* Ready hosts of the latest list. */
uint64_t admission_available(const host_table *t);

enum { MAX_EARLY_RETRIES = 2 }; /* of an excluded host that the job needs */

/* Whether a host that the job has known is not ready, and may return. */
bool admission_lacks_host(const host_table *t);

/* Sets `planned` of each host, and returns whether that differs from `processes`.  A member
 * that is not listed any more is kept, unless `redundant`: each part of the checkpoint is on
 * two members. */
bool admission_plan(host_table *t, bool redundant);

#endif

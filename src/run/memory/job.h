/* job.h — a supervised run, as far as its memory depends on it. */

#ifndef TALLY_RUN_MEMORY_JOB_H
#define TALLY_RUN_MEMORY_JOB_H

#include "tally/run.h"

#include "base/system/resident.h"

/* Pointers are borrowed.  With the fields after `hosts` zero, every rank is a process with one
 * thread, and communicates by messages. */
typedef struct memory_job {
    tally_config options;
    const tally_source *source;
    size_t replicas;
    /* sharers: ranks of a process that share weights (run/footprint.h); else 1. */
    size_t sharers;
    int hosts;
    int ranks;            /* all of them, servers included */
    size_t virtual_ranks; /* in the process that has most */
    size_t concurrent;    /* of those, how many run at a time */
    size_t processes;
    size_t threads;           /* of a rank */
    bool shares_memory;       /* all ranks can map one window */
    resident_memory resident; /* of the process, with the data open */
} memory_job;

#endif

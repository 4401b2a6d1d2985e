/* scan.h — lists what a job's folder holds, on the host that has it. */

#ifndef TALLY_CLI_SYNC_HOST_SCAN_H
#define TALLY_CLI_SYNC_HOST_SCAN_H

#include "cli/launch/words.h"
#include "cli/sync/files/disk.h"

typedef struct job_folder {
    const char *path, *run;
    char root[TALLY_PATH_MOST], base_path[TALLY_PATH_MOST],
        listed_path[TALLY_PATH_MOST], own_path[TALLY_PATH_MOST],
        offered[TALLY_PATH_MOST];
    bool defers_hashes;   /* to offer.c */
    sync_manifest base;   /* what the launching host has sent or fetched */
    sync_manifest listed; /* by the last collect */
    sync_manifest own;    /* the host's own files, as the job has got them */
    sync_manifest current;
} job_folder;

/* Reads the stored manifests, and fills f->current. */
tally_status job_folder_scan(job_folder *f);

/* runs <- the run folder of tally train, or else those in f->current that the job has changed. */
tally_status job_folder_find_runs(const job_folder *f, command_line *runs);

/* Notes that whatever was not sent below this path is the host's own. */
tally_status job_folder_note_own(job_folder *f, const char *place);

#endif

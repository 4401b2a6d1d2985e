/* choice.h — which state of a run the disks of a job continue, or why they cannot. */

#ifndef TALLY_RUN_RESUME_CHOICE_H
#define TALLY_RUN_RESUME_CHOICE_H

#include "run/checkpoint/retention/lineage.h"
#include "run/elastic/supervision.h"
#include "run/resume/search.h"

typedef struct resume_request {
    const char *folder;
    uint64_t step; /* only this checkpoint is copied; 0: the newest state */
    bool is_dry;
    bool names_checkpoint;  /* the command does not need the newest one */
    bool is_original;       /* of a new folder: it may be in use, or read-only */
    supervision supervisor; /* {0} unless an elastic job continues the newest state */
} resume_request;

typedef struct disk_state {
    uint64_t jobs; /* that its description has seen; 0: it has none */
    uint64_t rewinds, keep;
    job_start last_job; /* the one that has written its description */
    bool has_manifest;
    uint64_t ids[INVENTORY_FOLDERS]; /* of its newest checkpoints; 0: none */
    checkpoint_origin newest;        /* of those with an intact manifest */
    uint64_t newest_step;            /* of all */
    uint64_t unreadable_step;
} disk_state;

/* What disk 0 tells the others, so that the traffic grows only linearly with the disks. */
typedef struct disks_summary {
    disk_state newest; /* of the disk with the newest intact manifest */
    disk_state
        furthest; /* of the first one with the highest step, whatever its state */
    int furthest_disk;
    bool differ; /* in their newest checkpoints */
} disks_summary;

/* Starts as {request, {disks}}. */
typedef struct resume_choice {
    const resume_request *request;
    disk_search search;
    disk_state own;
    disk_state *states; /* owned: of each disk; only on disk 0 */
    disks_summary summary;
    chosen_checkpoint checkpoint;
    int source; /* of the manifest */
    disk_state source_state;
    json_t *lineage; /* owned: those keys of the source's description */
} resume_choice;

/* May be repeated after the disks have changed.  Returns TALLY_FILE if the run has a checkpoint, but none
 * can be continued.  Writes nothing.  Collective over the keepers. */
tally_status choice_make(resume_choice *c);

/* The failure of an elastic job whose hosts hold no checkpoint of a run that has had one.  Collective. */
tally_status choice_refuse_empty(tally_comm *c, const resume_request *request);

/* Whether the run may have later checkpoints than the chosen one without being damaged: an elastic job
 * has continued it last, and saves more often than it copies.  Local. */
bool choice_expects_incomplete(const resume_choice *c);

/* Warns of such a checkpoint, unless this job has written it.  Local. */
void choice_report_skipped(const resume_choice *c);

void choice_close(resume_choice *c);

#endif

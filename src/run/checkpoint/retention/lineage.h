/* lineage.h — whether a checkpoint belongs to the branch of a run that a job continues.
 *
 * A job is one start of a run.  Its description has its identifier, and where each job so far has resumed:
 *
 *     "job": "00000000000000c3", "resumes": ["00000000000000a1:400", "00000000000000b2:900"]
 *
 * A checkpoint that names no job is listed by its own id.  All functions are local. */

#ifndef TALLY_RUN_CHECKPOINT_RETENTION_LINEAGE_H
#define TALLY_RUN_CHECKPOINT_RETENTION_LINEAGE_H

#include "run/checkpoint/checkpoint.h"

#define LINEAGE_JOB_KEY "job"

typedef struct checkpoint_origin {
    uint64_t id;  /* the checksum of its manifest; 0: there is no checkpoint */
    uint64_t job; /* 0: not known */
    uint64_t step;
} checkpoint_origin;

/* The identifier of the job of this process: the number of its elastic launch, or else a random one. */
uint64_t lineage_new_job(uint64_t random);
bool lineage_is_elastic(uint64_t job);

checkpoint_origin lineage_origin(const tally_manifest *m);

/* The element of "resumes" for a job that has loaded the checkpoint.  The caller owns it. */
json_t *lineage_entry(checkpoint_origin loaded);

/* Whether the job with this description has written the checkpoint, or descends from it. */
bool lineage_includes(const json_t *description, checkpoint_origin checkpoint);

typedef struct job_start {
    uint64_t job;  /* 0: not known */
    uint64_t step; /* from which it has resumed; UINT64_MAX: not known */
} job_start;

job_start lineage_start(const json_t *description);

/* The last step of the other job's history that the one with this description shares; UINT64_MAX: all. */
uint64_t lineage_shared_steps(const json_t *description, job_start other);

#endif

/* outline.h — what the checks and records of a training job read of it.
 *
 * A job is a tally_run, or a program that owns its loop (tally/sync.h). */

#ifndef TALLY_RUN_OUTLINE_H
#define TALLY_RUN_OUTLINE_H

#include "tally/run.h"

#include "run/setup/sparse.h"
#include "run/setup/stages.h"

/* Everything is borrowed for as long as the job is open. */
typedef struct job_outline {
    tally_comm *comm;
    const tally_config *options;
    const char *trainer; /* its name */
    const tally_layout *layout;
    const tally_layout *model; /* all weights; `layout` may be one pipeline stage */
    const tally_span *buckets;
    size_t bucket_count;
    const tally_source *source;        /* NULL: the job reads no data */
    const tally_sampler *sampler;      /* of the source */
    const char *flags;                 /* for the manifest, as JSON; NULL: none */
    const char *commands;              /* for the manifest; NULL: none */
    const struct run_files *files;     /* of the source; NULL: unknown */
    const struct auto_choice *choice;  /* for the manifest; NULL: none */
    const struct batch_shares *shares; /* for the manifest; NULL: none */
    struct json_t *planned_batch;      /* for the manifest; NULL: none */
    struct json_t *samples;            /* keys for the manifest; NULL: none */
    size_t served_weights;             /* of the model, which are on row servers */
    uint64_t optimizer_start;          /* see train/common/learner/learner.h */
} job_outline;

/* The outline of a run whose objective and buckets are open. */
static inline job_outline job_outline_of(const tally_run *run)
{
    return (job_outline){.comm = run->comm,
                         .options = run->options,
                         .trainer = run->trainer->about.name,
                         .layout = run_exchanged_layout(run),
                         .model = run_model_layout(run),
                         .buckets = run->plan,
                         .bucket_count = run->plan_count,
                         .source = run->f->source,
                         .sampler = &run->sampler};
}

#endif

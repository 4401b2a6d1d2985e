/* records.h — the metrics and the manifest of a run, among the disks of a job. */

#ifndef TALLY_RUN_RESUME_RECORDS_H
#define TALLY_RUN_RESUME_RECORDS_H

#include "run/elastic/disks.h"

/* What a disk's metrics cover, up to the checkpoint that the job resumes. */
typedef struct metrics_extent {
    uint64_t saved;    /* the step of the last checkpoint that they record */
    uint64_t last;     /* the step of their last line; 0: there are none */
    bool is_abandoned; /* they end in a branch that the run does not continue */
} metrics_extent;

/* The disk whose metrics reach furthest on the run's branch; the lowest of equal ones.  Local. */
int records_find_source(const metrics_extent *extents, int count);

/* Gives disk 0 the metrics of that disk, with their gaps filled from all others.  extents: of each disk,
 * only on disk 0.  Collective over the keepers, as is the next one. */
tally_status records_merge_metrics(const disks *d, metrics_extent own_extent,
                                   const metrics_extent *extents);

/* Gives all disks the OUT/manifest.json of the source, or none if it has none. */
tally_status records_share_manifest(const disks *d, int source);

#endif

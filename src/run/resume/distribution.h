/* distribution.h — copies a chosen checkpoint, OUT/best and the run's records to the disks that lack them. */

#ifndef TALLY_RUN_RESUME_DISTRIBUTION_H
#define TALLY_RUN_RESUME_DISTRIBUTION_H

#include "run/elastic/transfer/transfer.h"
#include "run/resume/search.h"

typedef enum distribution_goal {
    /* Every disk gets the files that all ranks read, and disk 0 the records but the metrics.  Loading
     * fetches the other files. */
    DISTRIBUTE_FOR_LOADING,
    DISTRIBUTE_SECOND_COPIES, /* each file, and the records, are on two disks at least */
    DISTRIBUTE_WHOLE_FOLDER /* two disks, one of them the first host's, get all of it */
} distribution_goal;

/* s: the search that has chosen the checkpoint.  records_source: on disk 0, the disk that has the
 * records.  transfer: {0}, which stays open after a failure.  Collective over the keepers. */
tally_status distribute_checkpoint(const disk_search *s, chosen_checkpoint chosen,
                                   distribution_goal goal, int records_source,
                                   file_transfer *transfer);

/* The same for the newest checkpoint up to max_step, if there is one, and the records and the manifest of
 * disk 0.  *chosen <- that checkpoint. */
tally_status distribute_newest(const disks *d, uint64_t max_step,
                               distribution_goal goal, file_transfer *transfer,
                               chosen_checkpoint *chosen);

#endif

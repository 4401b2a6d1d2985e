/* search.h — finds the newest checkpoint of which the disks of a job hold all files between them.
 * All functions but the last are collective over the keepers. */

#ifndef TALLY_RUN_RESUME_SEARCH_H
#define TALLY_RUN_RESUME_SEARCH_H

#include "run/elastic/disks.h"
#include "run/resume/inventory.h"

/* Starts as {disks}. */
typedef struct disk_search {
    const disks *disks;
    inventory own;
    inventory *all; /* owned: of each disk; only on disk 0 */
} disk_search;

typedef struct search_terms {
    uint64_t min_step, max_step;
    bool may_lack_private; /* files of single ranks */
} search_terms;

typedef struct chosen_checkpoint {
    uint64_t id, step;           /* an id of 0: there is none */
    uint64_t best_id, best_step; /* of the newest OUT/best up to that step; likewise */
    bool lacks_private;
} chosen_checkpoint;

/* Sends s->own, which the caller has taken, to disk 0. */
tally_status search_gather(disk_search *s);

/* Lists older checkpoints as needed, so that the inventories then have the chosen one. */
tally_status search_find(disk_search *s, search_terms terms, chosen_checkpoint *chosen);

void search_close(disk_search *s);

#endif

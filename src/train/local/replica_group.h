/* replica_group.h — a group of ranks that step synchronously between averagings. */

#ifndef TALLY_TRAIN_LOCAL_REPLICA_GROUP_H
#define TALLY_TRAIN_LOCAL_REPLICA_GROUP_H

#include "tally/collective.h"

typedef struct replica_group {
    tally_sum sum; /* closed where a rank is alone */
    size_t length;
} replica_group;

/* group: NULL for a rank that steps alone.  Local. */
tally_status replica_group_open(replica_group *t, tally_comm *group, size_t length);
void replica_group_close(replica_group *t);

/* g: in, the mean over this rank's *count samples; out, that over the group's, with
 * *count their number.  g has capacity for one more value.  Collective over the
 * group. */
tally_status replica_group_mean(replica_group *t, tally_real *g, double *count);

#endif

/* replica_group.h — ranks of a group that take each step together, while groups are apart. */

#ifndef TALLY_TRAIN_LOCAL_REPLICA_GROUP_H
#define TALLY_TRAIN_LOCAL_REPLICA_GROUP_H

#include "tally/collective.h"

typedef struct trainer_together {
    tally_sum sum; /* closed where a rank is alone */
    size_t length;
} trainer_together;

/* group: NULL for a rank that steps alone.  Local. */
tally_status trainer_together_open(trainer_together *t, tally_comm *group,
                                   size_t length);
void trainer_together_close(trainer_together *t);

/* g, the mean over `count` samples of this rank <- that over all samples of the group;
 * *count <- their number.  g has room for one value more.  Collective over the group. */
tally_status trainer_together_mean(trainer_together *t, tally_real *g, double *count);

#endif

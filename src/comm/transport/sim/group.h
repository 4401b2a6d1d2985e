/* group.h — computes the members of a communicator that results from a split. */

#ifndef TALLY_COMM_TRANSPORT_SIM_GROUP_H
#define TALLY_COMM_TRANSPORT_SIM_GROUP_H

typedef struct tally_split_request { /* each rank's input to a split */
    int color, key;
    int max_context; /* highest context id that the rank has used */
} tally_split_request;

/* Stores the parent ranks that have this color, ordered by key and then by rank, and
 * returns their number. */
int tally_group_choose(const tally_split_request *all, int size, int color,
                       int *members);

#endif

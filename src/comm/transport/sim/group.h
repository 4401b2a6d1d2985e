/* group.h — who is in which comm when one splits. */

#ifndef TALLY_COMM_TRANSPORT_SIM_GROUP_H
#define TALLY_COMM_TRANSPORT_SIM_GROUP_H

typedef struct tally_split_request { /* what a rank says when a comm splits */
    int color, key;
    int contexts; /* comms that it knows of, so far */
} tally_split_request;

/* members <- those of a color, ordered by key then rank, as ranks of the parent.  Returns
 * how many. */
int tally_group_choose(const tally_split_request *all, int size, int color,
                       int *members);

#endif

/* sum.h — what the all-reduce offers beyond tally/collective.h.
 *
 * An open sum whose algorithm is TALLY_SUM_AUTO is a butterfly (butterfly/shape.h). */

#ifndef TALLY_COMM_COLLECTIVE_SUM_H
#define TALLY_COMM_COLLECTIVE_SUM_H

#include "tally/collective.h"

#include "comm/collective/butterfly/shape.h"

typedef struct tally_sum_choice {
    tally_sum_algorithm algorithm;
    bool is_butterfly;       /* on any communicator, whatever the algorithm says */
    butterfly_family family; /* of a butterfly */
    size_t buckets;          /* such sums are under way at once; 0: one */
    /* NULL, or an open sum whose workspace a butterfly may share; they then take turns. */
    const tally_sum *earlier;
} tally_sum_choice;

/* Opens a sum as tally_sum_open does, with the algorithm of `choice`. */
tally_status tally_sum_open_as(tally_sum *s, tally_comm *c, tally_channel channel,
                               int number, const tally_sum_choice *choice, size_t most);

/* A sum that gives the same bits on one host and in a simulation. */
tally_status tally_sum_open_portable(tally_sum *s, tally_comm *c, tally_channel channel,
                                     int number, size_t most);

/* tally_sum_start and tally_sum_wait, without waking the progress thread. */
tally_status tally_sum_run(tally_sum *s, tally_real *v, size_t n);

/* Reports the messages of an open sum, as tally_sum_tell does. */
void tally_sum_tell_open(const tally_sum *s, size_t n, tally_teller tell,
                         void *context);

/* Declares that only the first rank of each process reads the result.  The vectors of the
 * others may then be left unchanged. */
void tally_sum_leader_only(tally_sum *s);

#endif

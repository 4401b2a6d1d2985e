/* balancer.h — adapts the batch shares to the speeds that the replicas have in training. */

#ifndef TALLY_TRAIN_COMMON_BALANCE_BALANCER_H
#define TALLY_TRAIN_COMMON_BALANCE_BALANCER_H

#include "base/allocation.h"
#include "comm/collective/records/fold.h"
#include "train/common/balance/batch_shares.h"

enum { BALANCER_WINDOWS = 3 }; /* over which a change of speed must last */

/* Seconds of one rank. */
typedef struct balancer_times {
    double elapsed;
    double working; /* not waiting for messages */
} balancer_times;

typedef struct balancer {
    tally_comm *comm;     /* borrowed */
    batch_shares *shares; /* borrowed */
    tally_record_fold gather;
    bool is_gathering;
    balancer_times times; /* of the current window */
    uint64_t length;      /* its steps */
    uint64_t step;        /* within it, from 1; 0: the first of the process */
    uint64_t windows;     /* that rank 0 has evaluated */
    double *speeds[BALANCER_WINDOWS]; /* of each replica, in the latest windows */
    double *median;
    uint64_t *proposal;
} balancer;

/* b is zeroed.  Rank r of c belongs to replica r mod replicas.  Local. */
tally_status balancer_open(balancer *b, tally_comm *c, batch_shares *shares,
                           tally_arena *memory);
void balancer_close(balancer *b);

/* Counts a step, and may change the shares of the next.  Collective. */
tally_status balancer_end_step(balancer *b, balancer_times times);

/* Completes pending communication after the last step.  Collective. */
tally_status balancer_drain(balancer *b);

#endif

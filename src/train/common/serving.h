/* serving.h — a parameter server answers its workers while its run waits for a disk or another server.
 *
 * All functions accept NULL or a zeroed struct, and then only wait. */

#ifndef TALLY_TRAIN_COMMON_SERVING_H
#define TALLY_TRAIN_COMMON_SERVING_H

#include "tally/comm.h"

/* Set by the trainer.  Both change the optimizer's state, but not the learner's weights.  A failure to
 * serve does not interrupt the caller: the trainer returns it once the step is reported. */
typedef struct trainer_serving {
    /* Returns the seconds that remain if it stops early. */
    double (*serve)(void *context, double seconds);
    /* Returns when all servers have called it. */
    tally_status (*barrier)(void *context);
    void *context;
} trainer_serving;

/* Serves what has arrived, and then for so many seconds.  Returns those that remain. */
double serving_for(const trainer_serving *s, double seconds);

/* tally_agree among the servers. */
tally_status serving_agree(const trainer_serving *s, tally_comm *servers,
                           tally_status status);

/* Returns the status of `work`, which may run in another thread and must not communicate.  Local. */
tally_status serving_call(const trainer_serving *s, const tally_comm *c,
                          tally_status (*work)(void *context), void *context);

#endif

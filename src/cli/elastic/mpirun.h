/* mpirun.h — the mpirun of one launch, and its output. */

#ifndef TALLY_CLI_ELASTIC_MPIRUN_H
#define TALLY_CLI_ELASTIC_MPIRUN_H

#include "cli/elastic/hosts.h"

/* Starts as {0}. */
typedef struct mpirun {
    child current;
    child abandoned; /* the previous one, which has a moment to remove its files */
    double deadline; /* of that one */
} mpirun;

/* Starts the job on the hosts that have processes. */
tally_status mpirun_start(mpirun *m, const host_table *t);

/* Copies its output to ours, as far as that does not block. */
void mpirun_tend(mpirun *m);

/* Whether it has exited and all its output is copied. */
bool mpirun_has_ended(mpirun *m);

/* Tells it to end, and discards what else it has to say. */
void mpirun_abandon(mpirun *m);

void mpirun_close(mpirun *m);

#endif

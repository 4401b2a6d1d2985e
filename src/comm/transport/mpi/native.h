/* native.h — the MPI library's own collectives, as baselines for benchmarks. */

#ifndef TALLY_COMM_TRANSPORT_MPI_NATIVE_H
#define TALLY_COMM_TRANSPORT_MPI_NATIVE_H

#include "tally/comm.h"

typedef enum native_collective {
    NATIVE_NONE,
    NATIVE_ALL_REDUCE,     /* in place */
    NATIVE_ALL_GATHER,     /* in place */
    NATIVE_BROADCAST,      /* in place, from rank 0 */
    NATIVE_REDUCE_SCATTER, /* into this rank's block of `out` */
    NATIVE_ALL_TO_ALL      /* into `out` */
} native_collective;

/* Whether c is an MPI communicator.  Local. */
bool tally_native_is_available(const tally_comm *c);

/* v, out: n values, a multiple of the ranks.  Blocks, and is not counted as traffic.
 * Collective. */
tally_status tally_native_run(tally_comm *c, native_collective which, void *v,
                              void *out, int n);

#endif

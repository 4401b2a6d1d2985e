/* rdma_use.h — whether MPI uses the hosts' active RDMA ports. */

#ifndef TALLY_COMM_TRANSPORT_MPI_RDMA_USE_H
#define TALLY_COMM_TRANSPORT_MPI_RDMA_USE_H

#include "comm/transport/mpi/transport.h"

typedef struct tally_rdma_use {
    tally_transport transport;
    char busy[96], idle[96], uncounted[96]; /* active ports: "mlx5_0:1, mlx5_1:1" */
} tally_rdma_use;

/* Only the first rank of each host gets ports, and none does on a single host.  c's topology must
 * be known.  Collective. */
tally_status tally_rdma_probe(tally_comm *c, tally_rdma_use *use);

/* Returns whether the host has active ports of which MPI certainly uses none; text then says so. */
bool tally_rdma_is_unused(const tally_rdma_use *use, const char *host, char *text,
                          size_t capacity);

/* What the user can do about that. */
const char *tally_rdma_advice(void);

/* Whether this is the job's first rank, with an active port that it has not yet probed.  Local. */
bool tally_rdma_wants_check(const tally_comm *c);

/* Probes, and warns on standard error if rank 0's ports are unused.  Collective. */
tally_status tally_rdma_check(tally_comm *c);

#endif

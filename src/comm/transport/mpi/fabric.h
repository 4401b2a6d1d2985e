/* fabric.h — the host's RDMA hardware, as Linux shows it. */

#ifndef TALLY_COMM_TRANSPORT_MPI_FABRIC_H
#define TALLY_COMM_TRANSPORT_MPI_FABRIC_H

#include <stdint.h>

/* Whether this host has a device for InfiniBand, RoCE, iWARP, Omni-Path, EFA, Slingshot or
 * another fabric, active or not. */
bool tally_fabric_is_present(void);

enum { TALLY_FABRIC_MAX_PORTS = 16 };

typedef struct tally_fabric_port {
    char name[48];          /* "mlx5_0:1", as in UCX_NET_DEVICES */
    int64_t packets, bytes; /* sent by all processes of the host; -1: not counted */
} tally_fabric_port;

/* Lists the active RDMA ports by name, and returns their number. */
int tally_fabric_ports(tally_fabric_port ports[TALLY_FABRIC_MAX_PORTS]);

#endif

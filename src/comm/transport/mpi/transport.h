/* transport.h — names the transport that the MPI library has selected. */

#ifndef TALLY_COMM_TRANSPORT_MPI_TRANSPORT_H
#define TALLY_COMM_TRANSPORT_MPI_TRANSPORT_H

#include "tally/comm.h"

typedef struct tally_transport {
    /* "pml ob1, btl tcp,vader", "ch4:ucx, UCX_TLS=rc,sm" or "unknown"; "none" if no messages
     * go through MPI */
    char name[160];
    bool is_tcp; /* it is known to have only TCP between hosts */
} tally_transport;

/* The transport under c, in this process.  Local. */
tally_transport tally_transport_of(const tally_comm *c);

/* The transport of a running MPI whose MPI_Get_library_version gives `version`. */
tally_transport tally_transport_identify(const char *version);

#endif

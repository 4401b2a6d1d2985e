/* network.h — tells MPI which network to use, and how. */

#ifndef TALLY_COMM_TRANSPORT_MPI_NETWORK_H
#define TALLY_COMM_TRANSPORT_MPI_NETWORK_H

#include "tally/status.h"

/* The variable with this host's address on the selected interface, for PyTorch's MASTER_ADDR. */
#define TALLY_INTERFACE_ADDRESS "TALLY_INTERFACE_ADDRESS"

enum { TALLY_INTERFACE_LIST_BYTES = 2048 };

/* A value for Open MPI's if_exclude that leaves only the named interface of this host. */
void tally_network_list_others(const char *name, bool as_subnets,
                               char list[TALLY_INTERFACE_LIST_BYTES]);

/* Sets the environment variables that MPI_Init reads.  If the program has `started` MPI
 * itself, checks that they were set.  Returns TALLY_OPTION if this host lacks the
 * interface in TALLY_INTERFACE, or MPI would use another. */
tally_status tally_network_configure(bool started);

#endif

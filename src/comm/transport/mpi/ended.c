/* ended.c — whether a program has ended MPI while Tally's objects may still be open. */

#include "comm/transport/mpi/mpi.h"

#include <stdatomic.h>

static atomic_bool has_ended;

void mpi_set_ended(void)
{
    has_ended = true;
}

bool mpi_has_ended(void)
{
    return has_ended;
}

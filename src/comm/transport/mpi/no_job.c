/* no_job.c — stands in for job.c in a build without MPI: the call reports an error. */

#include "tally/comm.h"

tally_status tally_comm_open_fortran(tally_comm **c, int mpi_comm)
{
    (void)mpi_comm;
    return tally_comm_open_mpi(c, NULL);
}

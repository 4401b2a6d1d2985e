/* no_job.c — what job.c offers of MPI's handles in a build without MPI: a sentence. */

#include "tally/comm.h"

tally_status tally_comm_open_fortran(tally_comm **c, int mpi_comm)
{
    (void)mpi_comm;
    return tally_comm_open_mpi(c, NULL);
}

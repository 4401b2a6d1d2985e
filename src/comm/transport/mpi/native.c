/* native.c — the MPI library's own collectives, as baselines for benchmarks. */

#include "comm/transport/mpi/native.h"

#include "comm/progress.h"
#include "comm/transport/mpi/mpi.h"

bool tally_native_is_available(const tally_comm *c)
{
    return c->ops->share == mpi_share;
}

static int call(const tally_comm *c, native_collective which, tally_real *v,
                tally_real *out, int n)
{
    MPI_Datatype type = sizeof(tally_real) == sizeof(float) ? MPI_FLOAT : MPI_DOUBLE;
    MPI_Comm comm = ((const mpi_state *)c->inner)->comm;
    const int block = n / c->size, first = c->rank * block;

    switch (which) {
    case NATIVE_ALL_REDUCE:
        return MPI_Allreduce(MPI_IN_PLACE, v, n, type, MPI_SUM, comm);
    case NATIVE_ALL_GATHER:
        return MPI_Allgather(MPI_IN_PLACE, block, type, v, block, type, comm);
    case NATIVE_BROADCAST:
        return MPI_Bcast(v, n, type, 0, comm);
    case NATIVE_REDUCE_SCATTER:
        return MPI_Reduce_scatter_block(v, out + first, block, type, MPI_SUM, comm);
    case NATIVE_ALL_TO_ALL:
        return MPI_Alltoall(v, block, type, out, block, type, comm);
    case NATIVE_NONE:
        break;
    }
    return MPI_ERR_ARG;
}

tally_status tally_native_run(tally_comm *c, native_collective which, void *v,
                              void *out, int n)
{
    TALLY_SCOPED_PROGRESS(c);
    const int code = call(c, which, v, out, n);

    return code == MPI_SUCCESS ? TALLY_OK : mpi_failed(code, "MPI's collective");
}

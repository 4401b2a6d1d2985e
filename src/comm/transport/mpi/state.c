/* state.c — the state of an MPI communicator: its ranks, nodes and hosts. */

#include "comm/transport/mpi/mpi.h"

#include <stdlib.h>

/* A host is identified by the lowest rank on it. */
static tally_status gather_hosts(tally_comm *c, mpi_state *s)
{
    int code;

    s->hosts = calloc((size_t)c->size, sizeof *s->hosts);
    if (!s->hosts) return TALLY_FAIL(MEMORY, "no memory for %d hosts", c->size);
    c->host = c->rank;
    code = MPI_Bcast(&c->host, 1, MPI_INT, 0, s->node);
    if (code == MPI_SUCCESS)
        code = MPI_Allgather(&c->host, 1, MPI_INT, s->hosts, 1, MPI_INT, s->comm);
    c->nodes = 0;
    for (int r = 0; r < c->size; r++)
        c->nodes += s->hosts[r] == r;
    return code == MPI_SUCCESS ? TALLY_OK
                               : mpi_failed(code, "querying the hosts of the ranks");
}

void mpi_state_init(mpi_state *s, const tally_comm_ops *ops, const void *options,
                    bool hides_failures)
{
    *s = (mpi_state){
        .outer = {.ops = ops, .options = options, .inner = s},
        .comm = MPI_COMM_NULL,
        .node = MPI_COMM_NULL,
        .hides_failures = hides_failures
    };
}

tally_status mpi_state_open(mpi_state *s)
{
    tally_comm *c = &s->outer;
    int code = MPI_Comm_set_errhandler(s->comm, MPI_ERRORS_RETURN);

    if (code == MPI_SUCCESS) code = MPI_Comm_rank(s->comm, &c->rank);
    if (code == MPI_SUCCESS) code = MPI_Comm_size(s->comm, &c->size);
    if (code == MPI_SUCCESS)
        code = MPI_Comm_split_type(s->comm, MPI_COMM_TYPE_SHARED, c->rank,
                                   MPI_INFO_NULL, &s->node);
    if (code == MPI_SUCCESS) code = MPI_Comm_set_errhandler(s->node, MPI_ERRORS_RETURN);
    if (code == MPI_SUCCESS) code = MPI_Comm_rank(s->node, &c->node_rank);
    if (code == MPI_SUCCESS) code = MPI_Comm_size(s->node, &c->node_size);
    if (code != MPI_SUCCESS) return mpi_failed(code, "querying the communicator");
    return gather_hosts(c, s);
}

void mpi_state_close(mpi_state *s)
{
    mpi_windows_free(s);
    free(s->tested);
    free(s->hosts);
    if (mpi_has_ended()) return;
    if (s->node != MPI_COMM_NULL) MPI_Comm_free(&s->node);
    if (s->comm != MPI_COMM_NULL) MPI_Comm_free(&s->comm);
}

/* mpi.h — what the two files of comm mpi share: mpi.c sends, job.c starts and ends. */

#ifndef TALLY_COMM_TRANSPORT_MPI_MPI_H
#define TALLY_COMM_TRANSPORT_MPI_MPI_H

#include "comm/comm.h"

#include <mpi.h>

typedef struct mpi_options {
    int native, progress;
    double nap, start;
} mpi_options;

enum { NATIVE_BLOCKING, NATIVE_NONBLOCKING };

enum { PROGRESS_AUTO, PROGRESS_POLL, PROGRESS_THREAD };

/* A rank's place in an MPI communicator: c->inner of its comm. */
typedef struct mpi_state {
    MPI_Comm comm, node;
    int *hosts; /* owned: of each rank */
    struct mpi_window
        *windows;        /* owned: of this node, newest first, the same on all its
                                   ranks */
    MPI_Request *tested; /* owned: what a wait tests together */
    size_t tested_room;
    bool hides_failures; /* a message to or from a dead process stays pending */
} mpi_state;

tally_status mpi_failed(int code, const char *what);

/* Fills in what MPI knows of s->comm; s->node is made here.  Collective. */
tally_status mpi_describe(tally_comm *c, mpi_state *s);
void mpi_leave(mpi_state *s); /* collective */

/* launch and open of the table. */
tally_status mpi_launch(const void *options, tally_body body, void *context);
tally_status mpi_open(const void *options, const void *from, tally_comm **c);

/* Of a comm that mpi_open has opened: before its seat is left.  Local. */
void mpi_close_root(tally_comm *c);

#endif

/* mpi.h — shared by the files of the MPI communicator.
 *
 *     mpi.c       messages, and the table of operations
 *     job.c       MPI_Init and MPI_Finalize
 *     state.c     a communicator's ranks and hosts
 *     window.c    shared memory within a node */

#ifndef TALLY_COMM_TRANSPORT_MPI_MPI_H
#define TALLY_COMM_TRANSPORT_MPI_MPI_H

#include "comm/comm.h"
#include "comm/polling.h"

#include <mpi.h>

typedef struct mpi_options {
    int native, progress;
    double nap, start;
} mpi_options;

enum { NATIVE_BLOCKING, NATIVE_NONBLOCKING };

enum { PROGRESS_AUTO, PROGRESS_POLL, PROGRESS_THREAD };

/* c->inner of an MPI communicator. */
typedef struct mpi_state {
    tally_comm outer; /* whose `inner` this is */
    MPI_Comm comm, node;
    int *hosts;                 /* owned: the host of each rank */
    struct mpi_window *windows; /* owned: newest first, same on the whole node */
    MPI_Request *tested;        /* owned: scratch array of a wait */
    size_t tested_capacity;
    tally_idle idle;      /* over all waits */
    bool has_failed_peer; /* an abandoned request did not end */
    bool hides_failures;  /* a message to or from a dead process stays pending */
    /* It may be closed after the program has called MPI_Finalize, and so must not have MPI's windows. */
    bool may_outlive_mpi;
    struct mpi_state *next_opened; /* in the list of job.c */
} mpi_state;

/* Whether MPI_Finalize has begun since a program opened a communicator.  No call of MPI is allowed then. */
bool mpi_has_ended(void);
void mpi_set_ended(void);

static inline tally_status mpi_check_running(void)
{
    if (!mpi_has_ended()) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED, "cannot communicate after MPI_Finalize");
}

static inline tally_status mpi_failed(int code, const char *what)
{
    char text[MPI_MAX_ERROR_STRING] = "";
    int length;

    MPI_Error_string(code, text, &length);
    return TALLY_FAIL(NETWORK, "%s failed: %s", what, text);
}

/* Makes s a communicator without ranks yet; it must not move afterwards. */
void mpi_state_init(mpi_state *s, const tally_comm_ops *ops, const void *options,
                    bool hides_failures);

/* Fills in s->outer from s->comm, and creates s->node.  Collective. */
tally_status mpi_state_open(mpi_state *s);
void mpi_state_close(mpi_state *s); /* collective */

/* launch and open of the table `ops`. */
tally_status mpi_launch(const tally_comm_ops *ops, const void *options, tally_body body,
                        void *context);
tally_status mpi_open(const tally_comm_ops *ops, const void *options, const void *from,
                      tally_comm **c);

/* close of that table.  Collective, unless a rank was lost. */
void mpi_close(tally_comm *c);

/* share and unshare of tally_comm_mpi (window.c). */
tally_status mpi_share(tally_comm *c, size_t bytes, tally_window **w);
void mpi_unshare(tally_comm *c, tally_window *w);
void mpi_windows_free(mpi_state *s); /* collective over the node */

#endif

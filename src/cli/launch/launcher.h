/* launcher.h — which mpirun starts the ranks, and what the user and the site have set for it. */

#ifndef TALLY_CLI_LAUNCH_LAUNCHER_H
#define TALLY_CLI_LAUNCH_LAUNCHER_H

#include "base/file.h"
#include "cli/launch/request.h"

typedef enum launcher_kind {
    LAUNCHER_NONE,
    LAUNCHER_OPEN_MPI_4, /* or earlier */
    LAUNCHER_OPEN_MPI_5,
    LAUNCHER_HYDRA, /* of MPICH and MVAPICH */
    LAUNCHER_INTEL, /* Intel MPI's Hydra, which has other settings */
    LAUNCHER_SRUN,
    LAUNCHER_OTHER
} launcher_kind;

typedef struct mpi_launcher {
    const launch_request *request;
    launcher_kind kind;
    char command[TALLY_PATH_MOST];
    char prefix[TALLY_PATH_MOST]; /* of its installation */
    bool is_wrapper;              /* a script that is no part of an MPI */
} mpi_launcher;

/* $MPIEXEC, else mpirun, else in a Slurm job srun. */
tally_status launcher_find(mpi_launcher *l, const launch_request *r);

/* Appends the launcher, for a question such as --version. */
void launcher_add_query(const mpi_launcher *l, command_line *c);

bool launcher_is_open_mpi(const mpi_launcher *l);
bool launcher_is_hydra(const mpi_launcher *l); /* MPICH's or Intel's */

/* ---- parameters.c ---- */

/* Whether an option, a variable or a parameter file sets one of these parameters of Open MPI,
 * which blanks separate.  Unless it is NULL, value[TALLY_PATH_MOST] <- its value. */
bool launcher_parameter(const mpi_launcher *l, const char *names, char *value);

/* Whether an option or a variable sets one of them, rather than a file. */
bool launcher_parameter_is_given(const mpi_launcher *l, const char *names);

#endif

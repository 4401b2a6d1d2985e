/* launcher.h — what mpirun or srun say about themselves in the environment. */

#ifndef TALLY_COMM_LAUNCHER_H
#define TALLY_COMM_LAUNCHER_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

/* Set by a launcher that knows that Tally initialises MPI on every rank, so that the ranks
 * may use MPI_COMM_WORLD to open their connections. */
#define TALLY_PRECONNECT "TALLY_PRECONNECT"

/* getenv, or a test's own. */
typedef char *(*tally_variables)(const char *name);

/* Whether a launcher of MPI programs started this process. */
bool tally_launcher_present(tally_variables get);

typedef enum tally_launcher {
    TALLY_NO_LAUNCHER,
    TALLY_OPEN_MPI, /* mpirun */
    TALLY_HYDRA,    /* mpiexec of MPICH, MVAPICH and Intel MPI */
    TALLY_SRUN,
    TALLY_OTHER_LAUNCHER /* PALS of Cray, jsrun of IBM, PMIx without a name */
} tally_launcher;

/* Which one started this process, so that its flags can be named. */
tally_launcher tally_launcher_kind(tally_variables get);

/* The i-th of the variables by which launchers identify a rank; NULL after the last. */
const char *tally_launcher_variable(size_t i);

/* Whether it says that the job survives the death of a rank. */
bool tally_launcher_survives(tally_variables get);

/* How many processes the launcher started; 0 when none says. */
uint64_t tally_launcher_count(tally_variables get);

/* Whether all processes of the job are known to run on this host. */
bool tally_launcher_is_one_host(tally_variables get);

/* Which rank this process will be; false when none says. */
bool tally_launcher_rank(tally_variables get, uint64_t *rank);

/* Fails with TALLY_MISMATCH when the launcher's count is not the size that `comm`
 * (self, sim, mpi) sees in processes, or what it says of ranks does not fit in. */
tally_status tally_launcher_check(tally_variables get, const char *comm,
                                  uint64_t processes);

/* From what `mpirun --version` prints. */
tally_launcher tally_launcher_of_version(const char *text);

#endif

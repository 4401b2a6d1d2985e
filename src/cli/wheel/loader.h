/* loader.h — chooses an MPI library at run time, and loads the wheel's libtally for its ABI.
 *
 *     TALLY_MPI_LIBRARY    library
 *     unset                one that the process has loaded, else that of the Python
 *                          environment, else the system's
 *     openmpi, mpich       the system's, wherever the dynamic loader finds it
 *     a path               that file */

#ifndef TALLY_CLI_WHEEL_LOADER_H
#define TALLY_CLI_WHEEL_LOADER_H

#include "tally/status.h"

#include <limits.h>

typedef struct tally_loaded {
    char path[PATH_MAX];     /* of libtally */
    char launcher[PATH_MAX]; /* of the MPI library; "" if none was found */
    char error[2 * PATH_MAX];
    void *handle; /* of libtally */
} tally_loaded;

/* folder: tally/native of the installed package, absolute.  On failure only `error` is set. */
tally_status tally_loader_open(const char *folder, bool uses_mpi, tally_loaded *loaded);

/* Loads libtally for the Python package.  *text <- the path of libtally, or the error message;
 * it is static. */
TALLY_API tally_status tally_loader_load(const char *folder, const char **text);

#endif

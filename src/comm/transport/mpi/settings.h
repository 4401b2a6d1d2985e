/* settings.h — reads the user's Open MPI parameters, and sets Tally's defaults.
 *
 * Open MPI's precedence: the variables OMPI_MCA_NAME, which mpirun --mca NAME VALUE
 * sets; the files of mpirun --am and --tune; the user's parameter file; the system's.
 * These calls affect only this process, and must precede MPI_Init. */

#ifndef TALLY_COMM_TRANSPORT_MPI_SETTINGS_H
#define TALLY_COMM_TRANSPORT_MPI_SETTINGS_H

#include <stddef.h>

/* Reads a parameter.  Returns false, with value "", if it is not set. */
bool tally_setting_read(const char *name, char *value, size_t capacity);

/* Reads a parameter from the files "a,b", which may be NULL. */
bool tally_setting_read_files(const char *files, const char *name, char *value,
                              size_t capacity);

/* Sets a parameter unless it is set already. */
void tally_setting_default(const char *name, const char *value);

/* Adds components ("ucx,cm") to the exclusion list of a framework.  Does nothing if the
 * user has selected components by name. */
void tally_setting_exclude(const char *kind, const char *components);

#endif

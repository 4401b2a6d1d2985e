/* settings.h — what the user has set for Open MPI, and what Tally sets otherwise.
 *
 * Open MPI's order: variables OMPI_MCA_NAME, which mpirun makes of --mca NAME VALUE; the
 * files of mpirun --am and --tune; the user's own parameter file; that of the system.  Of
 * this process, before MPI starts. */

#ifndef TALLY_COMM_TRANSPORT_MPI_SETTINGS_H
#define TALLY_COMM_TRANSPORT_MPI_SETTINGS_H

#include <stdbool.h>
#include <stddef.h>

/* The value of a setting; false, and "", when nobody has set it. */
bool tally_setting_read(const char *name, char *value, size_t most);

/* Sets what nobody has set. */
void tally_setting_default(const char *name, const char *value);

/* Leaves out components ("ucx,cm") of a kind besides those that are left out already;
 * what the user has chosen by name stays. */
void tally_setting_exclude(const char *kind, const char *components);

#endif

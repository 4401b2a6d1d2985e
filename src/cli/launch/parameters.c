/* parameters.c — the parameters of Open MPI that the user and the site have set. */

#include "cli/launch/launcher.h"
#include "comm/transport/mpi/settings.h"

#include <stdio.h>
#include <stdlib.h>

static bool read_below(const char *folder, const char *file, const char *name,
                       char *value)
{
    char path[TALLY_PATH_MOST];

    return folder && !tally_path(path, "%s/%s", folder, file) &&
           tally_setting_read_files(path, name, value, TALLY_PATH_MOST);
}

/* Those that a rank would read, and those that only mpirun has. */
static bool read_files(const mpi_launcher *l, const char *name, char *value)
{
    return tally_setting_read_files(request_option(l->request, "am tune"), name, value,
                                    TALLY_PATH_MOST) ||
           tally_setting_read(name, value, TALLY_PATH_MOST) ||
           read_below(getenv("HOME"), ".prte/mca-params.conf", name, value) ||
           read_below(getenv("HOME"), ".pmix/mca-params.conf", name, value) ||
           read_below(l->prefix, "etc/openmpi-mca-params.conf", name, value) ||
           read_below(l->prefix, "etc/prte-mca-params.conf", name, value);
}

/* The value of an option or a variable, or NULL. */
static const char *find_given(const mpi_launcher *l, const char *names)
{
    char name[96], variable[128];

    for (size_t i = l->request->option_count; i-- > 0;) {
        const mpirun_option *o = &l->request->options[i];

        if (o->count == 3 && word_is_option(o->words[0], PARAMETER_OPTIONS) &&
            word_matches(o->value, names))
            return o->words[2];
    }
    for (int used; sscanf(names, "%95s%n", name, &used) == 1; names += used) {
        snprintf(variable, sizeof variable, "PRTE_MCA_%s", name);
        if (!getenv(variable)) snprintf(variable, sizeof variable, "OMPI_MCA_%s", name);
        if (getenv(variable)) return getenv(variable);
    }
    return NULL;
}

bool launcher_parameter(const mpi_launcher *l, const char *names, char *value)
{
    const char *given = find_given(l, names);
    char name[96], unused[TALLY_PATH_MOST];

    if (!value) value = unused;
    if (given) return !tally_path(value, "%s", given);
    for (int used; sscanf(names, "%95s%n", name, &used) == 1; names += used)
        if (read_files(l, name, value)) return true;
    return false;
}

bool launcher_parameter_is_given(const mpi_launcher *l, const char *names)
{
    return find_given(l, names) != NULL;
}

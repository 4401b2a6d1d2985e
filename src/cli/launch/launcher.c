/* launcher.c — which mpirun starts the ranks, and what the user and the site have set for it. */

#include "cli/launch/launcher.h"

#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const double version_seconds = 30;

static launcher_kind kind_of(const char *version)
{
    const tally_launcher family = tally_launcher_of_version(version);

    if (word_matches(version, "slurm*")) return LAUNCHER_SRUN;
    if (family == TALLY_HYDRA)
        return strstr(version, "Intel(R) MPI") ? LAUNCHER_INTEL : LAUNCHER_HYDRA;
    if (family != TALLY_OPEN_MPI) return LAUNCHER_OTHER;
    return word_matches(version, "*Open?MPI)?[5-9]*") ? LAUNCHER_OPEN_MPI_5
                                                      : LAUNCHER_OPEN_MPI_4;
}

tally_status launcher_find(mpi_launcher *l, const launch_request *r)
{
    const char *chosen = variable_text("MPIEXEC"), *name = chosen ? chosen : "mpirun";
    char path[TALLY_PATH_MOST];
    SCOPED_COMMAND ask = {0};
    TALLY_SCOPED_STRBUF version = {0};

    *l = (mpi_launcher){r};
    if (!program_find(name, path)) {
        if (chosen) return TALLY_FAIL(OPTION, "MPIEXEC=%s was not found", chosen);
        if (r->ranks == 1 && !r->places && !r->elastic) return TALLY_OK;
        name = "srun";
        if (!program_find(name, path))
            return TALLY_FAIL(OPTION,
                              "there is no mpirun: install openmpi-bin, load your "
                              "site's MPI module, or name its launcher in MPIEXEC");
        if (!getenv("SLURM_JOB_ID"))
            return TALLY_FAIL(OPTION,
                              "there is no mpirun, and srun is used only within "
                              "a job: run this under sbatch or salloc");
    }
    TALLY_TRY(tally_path(l->prefix, "%.*s..", (int)(word_basename(path) - path), path));
    /* Called by its absolute path, Open MPI finds the daemon beside it on hosts whose login has
     * not loaded its module. */
    char sibling[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(sibling, "%s/bin/ompi_info", l->prefix));
    const bool is_module =
        !word_matches(path, "/usr/bin/* /bin/*") && tally_file_exists(sibling);

    TALLY_TRY(tally_path(l->command, "%s", is_module ? path : name));
    command_add(&ask, "%s", l->command);
    command_add(&ask, "--version");
    TALLY_TRY(command_capture(&ask, version_seconds, &version));
    l->kind = kind_of(version.at);
    return TALLY_OK;
}

bool launcher_is_open_mpi(const mpi_launcher *l)
{
    return l->kind == LAUNCHER_OPEN_MPI_4 || l->kind == LAUNCHER_OPEN_MPI_5;
}

bool launcher_is_hydra(const mpi_launcher *l)
{
    return l->kind == LAUNCHER_HYDRA || l->kind == LAUNCHER_INTEL;
}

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

/* launcher.c — which mpirun starts the ranks. */

#include "cli/launch/launcher.h"

#include "cli/launch/remote/credentials.h"
#include "comm/transport/mpi/launcher.h"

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

static bool has_program(const mpi_launcher *l, const char *name)
{
    char path[TALLY_PATH_MOST];

    return !tally_path(path, "%s/bin/%s", l->prefix, name) && tally_file_exists(path);
}

static bool is_script(const char *path)
{
    FILE *file = fopen(path, "re");
    char start[3] = "";

    if (!file) return false;
    const bool has_interpreter =
        fgets(start, sizeof start, file) && strcmp(start, "#!") == 0;

    fclose(file);
    return has_interpreter;
}

void launcher_add_query(const mpi_launcher *l, command_line *c)
{
    credentials_withhold(l, c);
    command_add(c, "%s", l->command);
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
    const bool is_module =
        !word_matches(path, "/usr/bin/* /bin/*") && has_program(l, "ompi_info");

    TALLY_TRY(tally_path(l->command, "%s", is_module ? path : name));
    l->is_wrapper = is_script(path) && !has_program(l, "hydra_pmi_proxy");
    launcher_add_query(l, &ask);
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

/* launcher.c — what mpirun or srun say about themselves in the environment.
 *
 * A program linked with one MPI and started by the launcher of another runs as N
 * separate jobs of one rank, each of which trains the whole model: the count of the
 * launcher betrays it.
 *
 * Slurm sets SLURM_PROCID and SLURM_NTASKS in a batch script too, where one process
 * runs; only srun sets the variables of a step, so they must be there.  The interactive
 * shell of `srun --pty bash` or salloc is a step, but a command typed there runs once. */

#include "comm/transport/mpi/launcher.h"

#include "base/text.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static uint64_t number(tally_variables get, const char *name)
{
    const char *text = get(name);
    uint64_t n = 0;

    return text && tally_text_count(text, &n) ? n : 0;
}

/* Whether the task is a shell on a terminal, of which this process is a job. */
static bool is_job_of(pid_t task)
{
    char path[64], input[16] = "";

    snprintf(path, sizeof path, "/proc/%d/fd/0", (int)task);
    return getpgid(task) != getpgrp() && readlink(path, input, sizeof input - 1) > 0 &&
           strncmp(input, "/dev/pts/", 9) == 0;
}

/* SLURM_PTY_PORT alone does not tell: the tasks of an srun typed in that shell inherit
 * it. */
static bool is_in_slurm_shell(tally_variables get)
{
    const uint64_t special_steps = 0xfffffff0; /* batch, extern and interactive */
    uint64_t task = number(get, "SLURM_TASK_PID");

    if (number(get, "SLURM_STEP_ID") >= special_steps) return true;
    if (!get("SLURM_PTY_PORT") || number(get, "SLURM_PROCID") != 0) return false;
    return task == 0 || is_job_of((pid_t)task);
}

static uint64_t slurm_count(tally_variables get)
{
    uint64_t step = number(get, "SLURM_STEP_NUM_TASKS");

    if (!get("SLURM_PROCID") || is_in_slurm_shell(get)) return 0;
    if (step || !get("SLURM_STEP_ID")) return step;
    return number(get, "SLURM_NTASKS");
}

/* Names of one launcher's variables; NULL: it has none. */
static const struct {
    tally_launcher kind;
    const char *count, *rank;
} launchers[] = {
    {TALLY_OPEN_MPI,       "OMPI_COMM_WORLD_SIZE", "OMPI_COMM_WORLD_RANK"},
    {TALLY_HYDRA,          "PMI_SIZE",             "PMI_RANK"            },
    {TALLY_HYDRA,          "MV2_COMM_WORLD_SIZE",  "MV2_COMM_WORLD_RANK" },
    {TALLY_HYDRA,          "MPI_LOCALNRANKS",      NULL                  },
    {TALLY_OTHER_LAUNCHER, "JSM_NAMESPACE_SIZE",   "JSM_NAMESPACE_RANK"  },
    {TALLY_OTHER_LAUNCHER, NULL,                   "PALS_RANKID"         },
    {TALLY_OTHER_LAUNCHER, NULL,                   "PMIX_RANK"           },
};

enum { LAUNCHERS = sizeof launchers / sizeof *launchers };

const char *tally_launcher_variable(size_t i)
{
    static const char *const others[] = {"SLURM_PROCID", "SLURM_STEP_ID",
                                         "PMIX_NAMESPACE"};

    for (int k = 0; k < LAUNCHERS; k++) {
        if (launchers[k].count && i-- == 0) return launchers[k].count;
        if (launchers[k].rank && i-- == 0) return launchers[k].rank;
    }
    return i < sizeof others / sizeof *others ? others[i] : NULL;
}

/* In Slurm's shell the PMI variables are the shell's own, unless an mpirun has set them. */
static const char *find(tally_variables get, const char *name)
{
    if (!name || !get(name)) return NULL;
    bool inherited = strncmp(name, "PMI", 3) == 0 && !get("OMPI_COMM_WORLD_SIZE") &&
                     !get("MPI_LOCALNRANKS") && is_in_slurm_shell(get);
    return inherited ? NULL : get(name);
}

/* srun speaks PMI too, so it is asked before those who do. */
tally_launcher tally_launcher_kind(tally_variables get)
{
    if (get("OMPI_COMM_WORLD_SIZE")) return TALLY_OPEN_MPI;
    if (slurm_count(get) > 0) return TALLY_SRUN;
    for (int i = 0; i < LAUNCHERS; i++)
        if (find(get, launchers[i].count) || find(get, launchers[i].rank))
            return launchers[i].kind;
    return TALLY_NO_LAUNCHER;
}

bool tally_launcher_present(tally_variables get)
{
    tally_launcher kind = tally_launcher_kind(get);

    return kind == TALLY_SRUN
               ? slurm_count(get) > 1 || find(get, "PMIX_RANK") || find(get, "PMI_SIZE")
               : kind != TALLY_NO_LAUNCHER;
}

uint64_t tally_launcher_count(tally_variables get)
{
    for (int i = 0; i < LAUNCHERS; i++) {
        const char *name = launchers[i].count;
        uint64_t n = find(get, name) ? number(get, name) : 0;

        /* The ranks of this node are those of the job only when they are all. */
        if (n && strcmp(name, "MPI_LOCALNRANKS") != 0) return n;
    }
    return slurm_count(get);
}

bool tally_launcher_is_one_host(tally_variables get)
{
    uint64_t here = number(get, "OMPI_COMM_WORLD_LOCAL_SIZE");

    if (!here) here = number(get, "MPI_LOCALNRANKS");
    if (here) return here == tally_launcher_count(get);
    return !tally_launcher_present(get) || number(get, "SLURM_STEP_NUM_NODES") == 1;
}

bool tally_launcher_rank(tally_variables get, uint64_t *rank)
{
    const char *text = NULL;

    for (int i = 0; i < LAUNCHERS && !text; i++)
        text = find(get, launchers[i].rank);
    if (!text) text = find(get, "SLURM_PROCID");
    return text && tally_text_count(text, rank);
}

/* Some say how many are on this node, or which rank this is, but not how many there
 * are. */
static uint64_t at_least(tally_variables get)
{
    uint64_t here = number(get, "MPI_LOCALNRANKS"), rank;

    if (!tally_launcher_present(get)) return 0;
    if (tally_launcher_rank(get, &rank) && rank + 1 > here) return rank + 1;
    return here;
}

tally_status tally_launcher_check(tally_variables get, const char *comm,
                                  uint64_t processes)
{
    unsigned long long n = tally_launcher_count(get), seen = processes;
    const char *more = "";

    if (n == 0 && at_least(get) > processes) {
        n = at_least(get);
        more = "at least ";
    }
    if (n == 0 || n == processes) return TALLY_OK;
    if (get("SLURM_PTY_PORT") && tally_launcher_kind(get) == TALLY_SRUN &&
        strcmp(comm, "mpi") == 0)
        return TALLY_FAIL(MISMATCH,
                          "srun started %llu processes, but MPI sees %llu rank%s: use "
                          "srun --mpi=pmix without --pty; in an interactive shell, use "
                          "tally launch -n %llu",
                          n, seen, tally_text_plural(processes), n);
    if (strcmp(comm, "mpi") == 0)
        return TALLY_FAIL(MISMATCH,
                          "the launcher started %s%llu processes, but MPI sees %llu "
                          "rank%s: the launcher and the library are from different "
                          "MPI installations; use the mpirun of the same MPI, or "
                          "srun --mpi=pmix",
                          more, n, seen, tally_text_plural(processes));
    return TALLY_FAIL(MISMATCH,
                      "the launcher started %s%llu processes, but comm %s runs in a "
                      "single process: launch one process, or use --comm mpi",
                      more, n, comm);
}

tally_launcher tally_launcher_of_version(const char *text)
{
    if (strstr(text, "Open MPI") || strstr(text, "OpenRTE") ||
        strstr(text, "Spectrum MPI"))
        return TALLY_OPEN_MPI;
    if (strstr(text, "HYDRA") || strstr(text, "MPICH") || strstr(text, "Intel(R) MPI"))
        return TALLY_HYDRA;
    return TALLY_OTHER_LAUNCHER;
}

bool tally_launcher_survives(tally_variables get)
{
    const char *recovers = get("OMPI_MCA_orte_enable_recovery");

    return (recovers && strcmp(recovers, "1") == 0) || get("OMPI_MCA_mpi_ft_enable");
}

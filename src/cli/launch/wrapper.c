/* wrapper.c — the rank wrapper: the part of a launch that runs on each rank's host.
 *
 * It binds the rank under -n auto, and gives other programs than Tally their thread count and
 * network settings.  It becomes the program, unless it has to report how that ends. */

#include "cli/launch/wrapper.h"

#include "base/system/directory.h"
#include "base/system/rank_report.h"
#include "base/text.h"
#include "cli/elastic/roles.h"
#include "cli/launch/allocation.h"
#include "comm/transport/mpi/launcher.h"
#include "comm/transport/mpi/network.h"
#include "kernels/machine/affinity.h"
#include "kernels/machine/placement.h"
#include "kernels/machine/topology.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define DOMAINS_OPTION "--domains="

void wrapper_command(command_line *c, const char *tally, size_t domains,
                     bool is_optional)
{
    if (is_optional) {
        command_add_split(c, "sh -c");
        command_add(c,
                    "[ -x \"$0\" ] && exec \"$0\" launch --rank \"$@\"; "
                    "case $" TALLY_REPORT_EVENTS " in *%c*) echo " TALLY_REPORT_MARK
                    "%c0 >&2; esac; "
                    "OMP_NUM_THREADS=${OMP_NUM_THREADS:-1} exec \"$@\"",
                    RANK_STARTED, RANK_STARTED);
    }
    command_add(c, "%s", tally);
    if (!is_optional) command_add_split(c, "launch --rank");
    if (domains) command_add(c, DOMAINS_OPTION "%zu", domains);
}

/* The first of these variables that is set. */
static size_t read_count(const char *names, size_t otherwise)
{
    char name[64];
    uint64_t count;

    for (int used; sscanf(names, "%63s%n", name, &used) == 1; names += used) {
        const char *text = getenv(name);

        if (text && tally_text_count(text, &count)) return (size_t)count;
    }
    return otherwise;
}

/* Under another launcher, Slurm's variables are those of the batch script or of a daemon. */
static bool is_srun_task(void)
{
    return tally_launcher_kind(getenv) == TALLY_SRUN && !getenv("MPI_LOCALNRANKS");
}

static size_t count_local_ranks(size_t otherwise)
{
    const uint64_t tasks = allocation_slurm_count("SLURM_STEP_TASKS_PER_NODE",
                                                  read_count("SLURM_NODEID", 0));

    if (tasks && is_srun_task()) return tasks;
    return read_count("OMPI_COMM_WORLD_LOCAL_SIZE MPI_LOCALNRANKS PALS_LOCAL_SIZE",
                      otherwise);
}

/* Unknown launchers get -n auto on one host only, where each rank is local. */
static tally_status bind_rank(size_t ranks)
{
    const size_t rank = read_count(
        is_srun_task() ? "SLURM_LOCALID SLURM_PROCID"
                       : "OMPI_COMM_WORLD_LOCAL_RANK MPI_LOCALRANKID PALS_RANKID "
                         "PMIX_RANK PMI_RANK SLURM_PROCID",
        ranks == 1 ? 0 : SIZE_MAX);
    tally_placement plan;

    if (rank >= ranks)
        return TALLY_FAIL(
            OPTION,
            "-n auto: this mpirun does not tell a process its rank; give -n a number");
    TALLY_TRY(tally_placement_take(rank, ranks, &plan));
    if (rank == 0 && plan.ranks != ranks)
        fprintf(
            stderr,
            "tally launch: WARNING: a host has %zu rank%s where %zu would suit it, so they are not bound\n",
            ranks, tally_text_plural(ranks), plan.ranks);
    return TALLY_OK;
}

/* The parent is mpirun's daemon, which may use the cores of all ranks of this host. */
static void set_threads(size_t ranks)
{
    const size_t share = ranks ? tally_topology_share_of(getppid(), ranks) : 1;
    const char *blas = variable_text("OPENBLAS_NUM_THREADS");
    char text[24];

    snprintf(text, sizeof text, "%zu", share);
    if (!variable_text("OMP_NUM_THREADS"))
        setenv("OMP_NUM_THREADS", blas ? blas : text, 1);
    /* OpenMP would bind all ranks that share their cores to the first of them. */
    if (ranks > 1 && share < tally_topology_cpus(1)) tally_openmp_disable_binding();
}

/* mpirun signals the process group, and so the program too.  A killed rank reports nothing: the
 * others may finish the run. */
static tally_status run_to_end(char *const *words, int *code)
{
    static const int signals[] = {SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
    const pid_t pid = fork();
    int status = 0;

    if (pid == 0) program_exec(words);
    if (pid < 0)
        return TALLY_FAIL(MEMORY, "cannot start %s: %s", words[0], strerror(errno));
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++)
        signal(signals[i], SIG_IGN);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    *code = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    if (*code > 128) _exit(*code);
    return TALLY_OK;
}

tally_status wrapper_run(char *const *words, int *code)
{
    size_t domains = 0;

    if (*words && word_matches(*words, DOMAINS_OPTION "*"))
        domains = strtoul(*words++ + strlen(DOMAINS_OPTION), NULL, 10);
    if (!*words) return TALLY_FAIL(OPTION, "--rank is internal; did you mean -n?");
    const size_t ranks = count_local_ranks(domains);
    const bool is_tally = tally_is_same_file("/proc/self/exe", *words);

    if (!is_tally) tally_rank_report_start(); /* Tally reports by itself */
    if (domains) TALLY_TRY(bind_rank(ranks));
    if (!is_tally) {
        set_threads(ranks);
        TALLY_TRY(tally_network_configure(false));
    }
    if (getenv(ELASTIC_LAUNCH)) return elastic_rank(words, code);
    if (tally_rank_reports_exit()) return run_to_end(words, code);
    program_exec(words);
}

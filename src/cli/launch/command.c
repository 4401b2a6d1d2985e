/* command.c — `tally launch`.
 *
 *     request ── allocation ── plan ── rendering ── mpirun ── rank wrapper ── program
 *
 * With --elastic the supervisor takes over after the allocation.  It calls this command again for
 * each set of hosts, so that no name lookup holds up its heartbeats. */

#include "tools/console/command.h"

#include "cli/elastic/roles.h"
#include "cli/elastic/snapshots.h"
#include "cli/launch/advice.h"
#include "cli/launch/describe.h"
#include "cli/launch/firewall.h"
#include "cli/launch/monitor/monitor.h"
#include "cli/launch/monitor/signals.h"
#include "cli/launch/remote/proxy.h"
#include "cli/launch/render.h"
#include "cli/launch/training.h"
#include "cli/launch/usage/mistakes.h"
#include "cli/launch/wrapper.h"
#include "cli/sync/sync.h"
#include "comm/transport/file_limit.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

static const char usage[] =
    "usage: tally launch [-n RANKS|auto] [OPTIONS] [MPIRUN OPTIONS] [--] PROGRAM [ARGUMENTS]\n"
    "\n"
    "Starts RANKS copies of PROGRAM (default: one per core or slot) with mpirun, and adds\n"
    "the options that this machine needs: core binding, or oversubscription if there are more\n"
    "ranks than cores; permission to run as root.  Each rank gets one thread per core of its share,\n"
    "unless OMP_NUM_THREADS or OPENBLAS_NUM_THREADS is set.  The mpirun command is printed on\n"
    "stderr.  PROGRAM may be a Tally command, such as train.\n"
    "\n"
    "    tally launch -n 4 train --data digits --strategy vote\n"
    "    tally launch -n 8 --hostfile hosts train run.ini\n"
    "    tally launch -n 2 ./your-program\n"
    "\n"
    "The hosts are those of --host or --hostfile, else those of Slurm, PBS, LSF, Grid Engine or\n"
    "the MPI Operator.  They get the program's absolute path, PATH, and variables such as HF_HOME.\n"
    "\n"
    "    --sync                        copies Tally, its MPI and the job's files to hosts that have\n"
    "                                  only ssh and rsync, and fetches the results\n"
    "    --sync-include PATH           also copies this file or folder; repeatable\n"
    "    --sync-exclude PATTERN        does not copy what matches, as in .gitignore; repeatable\n"
    "    --sync-list                   prints the files that --sync would copy, and starts nothing\n"
    "    --sync-cache ACTION           in place of PROGRAM: list what --sync has left on the hosts,\n"
    "                                  fetch the results, clean all but those, or purge those too\n"
    "    --dry-run                     prints the plan and the command, and starts nothing\n"
    "    --remote-shell COMMAND        how hosts are reached (default: ssh; under Slurm, srun)\n"
    "    --start-timeout SECONDS       how long mpirun may take to start ranks (default: 60)\n"
    "\n"
    "-n auto starts one rank per NUMA node or large shared cache of each host, with a thread for\n"
    "each of its physical cores.  It allows for efficiency cores and CPU quotas.  For\n"
    "--strategy async on several hosts it starts one rank per host, unless --link is 25gbit or more.\n"
    "--interface confines the job's IP traffic to one network interface (wg0) or subnet\n"
    "(10.9.0.0/24), as does the variable TALLY_INTERFACE.  Only a tunnel turns RDMA off.\n"
    "--link 100mbit,20ms gives the bandwidth and one-way latency between hosts in place of\n"
    "measuring them, as does the variable TALLY_LINK.  A third field may say tcp or rdma.\n"
    "With --survive the other ranks keep running when one dies; --trainer server can then\n"
    "continue without that worker.\n"
    "Options before PROGRAM are passed to mpirun; your own binding, mapping or oversubscription\n"
    "options take precedence.  Set MPIEXEC to use another launcher, such as srun.\n"
    "\n"
    "Ctrl-C lets train and tune finish the step and save; a second Ctrl-C ends them at once.\n"
    "\n"
    "With --elastic hosts may leave and join.  Each change starts a new mpirun: train continues\n"
    "from its last checkpoint, and other programs restart as under torchrun.  The weights are\n"
    "those of an undisturbed run, except with --balance, --strategy async or --strategy auto.\n"
    "train --snapshot-every N implies --elastic, and needs no --output.\n"
    "\n"
    "    tally launch --elastic --hostfile hosts train run.ini --output runs/a\n"
    "\n"
    "    --hostfile FILE               lines NAME slots=K; it is read again while the job runs\n"
    "    --host-discovery-script FILE  a program that prints such lines; it is run repeatedly\n"
    "    -n RANKS                      at most so many processes; the default of train --ranks\n"
    "    --min-hosts N                 with fewer hosts the job waits (default: 1)\n"
    "    --max-restarts N              restarts after failures before the job ends (default: 100)\n"
    "    --host-timeout SECONDS        silence after which a host is lost (default: 5)\n"
    "    --host-wait SECONDS           how long the job waits for hosts (default: 600)\n";

static tally_status carry_out(launch_plan *p, int *code)
{
    SCOPED_COMMAND command = {0};
    TALLY_SCOPED_STRBUF text = {0};

    p->has_one_rank_per_host = training_wants_one_rank_per_host(p);
    TALLY_TRY(plan_make(p));
    TALLY_TRY(plan_render(p, &command));
    if (p->is_supervised) program_exec(command.words);
    TALLY_TRY(mistakes_check_program(p));
    TALLY_TRY(training_check(p));
    advise_on_plan(p);
    if (p->request->dry_run) {
        describe_plan(p);
        printf("command      %s\n", command_quote(&command, &text));
        return TALLY_OK;
    }
    if (p->sync) TALLY_TRY(firewall_check(p));
    if (p->sync) TALLY_TRY(sync_prepare(p->sync));
    if (p->binding == BINDING_DOMAINS) {
        fputs("tally launch: -n auto: ", stderr);
        describe_placement(stderr, p);
    }
    fprintf(stderr, "tally launch: %s\n", command_quote(&command, &text));
    if (!p->is_monitored) program_exec(command.words);
    TALLY_TRY(monitor_run(p, &command, code));
    if (p->sync) signals_begin_fetch();
    return p->sync ? sync_finish(p->sync, NULL, NULL, *code) : TALLY_OK;
}

static tally_status describe_elastic(launch_plan *p)
{
    TALLY_TRY(elastic_check(p));
    p->is_supervised = true;
    TALLY_TRY(plan_make(p));
    describe_plan(p);
    puts("command      an mpirun for each set of hosts that answer");
    return TALLY_OK;
}

static tally_status launch(const launch_request *r, int *code)
{
    launch_plan plan;

    /* mpirun would consume the input of the caller, such as a loop of a shell. */
    if (!request_reads_input(r)) (void)!freopen("/dev/null", "r", stdin);
    tally_status status = plan_open(&plan, r);

    if (!status && !plan.is_supervised) status = mistakes_check_options(&plan);
    if (!status && r->elastic) status = mistakes_check_program(&plan);
    if (!status) status = allocation_prepare_steps(&plan.hosts, r);
    if (!status && r->sync && !plan.is_supervised)
        status = sync_open(&plan.sync, &plan);
    if (!status && r->sync_cache)
        status = sync_cache_command(&plan);
    else if (!status && r->sync_list && plan.sync)
        sync_list(plan.sync);
    else if (!status && !r->elastic)
        status = carry_out(&plan, code);
    else if (!status)
        status = r->dry_run ? describe_elastic(&plan) : elastic_supervise(&plan, code);
    sync_close(plan.sync);
    plan_close(&plan);
    return status;
}

/* Becomes Open MPI's daemon, which would kill the ranks on SIGTERM before they have saved. */
static tally_status run_daemon(char *const *words)
{
    if (!*words) return TALLY_FAIL(OPTION, "--daemon is internal");
    child_mask_sigterm(SIG_BLOCK);
    program_exec(words);
}

static tally_status dispatch(size_t count, char *const *words, int *code)
{
    const char *role = count ? words[0] : "";
    char tally[TALLY_PATH_MOST];
    launch_request request;

    if (strcmp(role, "--rank") == 0) return wrapper_run(words + 1, code);
    if (strcmp(role, "--shell") == 0) return shell_proxy(count - 1, words + 1);
    if (strcmp(role, "--daemon") == 0) return run_daemon(words + 1);
    if (strcmp(role, "--status") == 0) return monitor_status(words + 1);
    if (strcmp(role, "--sync-pipe") == 0) return sync_pipe(words + 1, code);
    if (strcmp(role, "--sync-host") == 0) return sync_host_command(words + 1);
    if (strcmp(role, "--sync-rank") == 0) return sync_rank(words + 1);
    /* The launcher of the MPI that Tally was built with, if that is known. */
    if (TALLY_LAUNCHER[0]) setenv("MPIEXEC", TALLY_LAUNCHER, 0);
    setenv("PATH", "/usr/local/bin:/usr/bin:/bin",
           0); /* sbatch --export=NAME sets none */
    TALLY_TRY(program_find_self(tally));
    tally_status status = request_read(&request, tally, count, words);

    if (!status) status = snapshots_apply(&request);
    if (!status && !request.help) status = request_check_elastic(&request);
    if (request.help)
        fputs(usage, stdout);
    else if (!status)
        status = launch(&request, code);
    request_close(&request);
    return status;
}

/* The exit code of a job need not be a value of tally_status. */
static tally_status run_launch(cli_failure *failure, int count, char *const *words)
{
    int code = 0;

    /* For mpirun, its daemons, and the supervisor and agents of an elastic job. */
    tally_file_limit_raise(TALLY_MAX_HOST_RANKS);
    if (count == 1 && strcmp(words[0], "--agent") == 0) return elastic_agent();
    const tally_status status = dispatch((size_t)count, words, &code);

    if (status)
        fprintf(stderr, "tally launch: %s\n%s", tally_error_sentence(),
                failure->backtrace ? tally_error_trace() : "");
    failure->handled = status || code;
    return status ? status : (tally_status)code;
}

const cli_command cli_launch = {
    "launch", "run a command or your own program on several ranks", run_launch};

/* job.c — opens a job of --sync. */

#include "cli/sync/job.h"

#include "run/weights/hub.h"
#include "tools/console/words.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>
#include <xxhash.h>

enum { MAX_JOURNAL_BYTES = 16 << 20 };

/* Several people may log in to the same account of a host. */
static tally_status name_job(sync_job *job)
{
    char name[65] = "", here[TALLY_PATH_MOST] = "";
    const char *path =
        *job->inputs.folder ? job->inputs.folder : getcwd(here, sizeof here);

    if (!path) return TALLY_FAIL(FILE, "the working directory no longer exists");
    gethostname(name, sizeof name - 1);
    name[strspn(name,
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.")] =
        '\0';
    snprintf(job->cache, sizeof job->cache,
             "${XDG_CACHE_HOME:-$HOME/.cache}/tally/sync/%s-%u", name,
             (unsigned)geteuid());
    snprintf(job->key, sizeof job->key, "%016" PRIx64,
             (uint64_t)XXH3_64bits_withSeed(path, strlen(path), job->inputs.trains));
    return TALLY_OK;
}

/* Its lock keeps a second launch from replacing the files of a running job. */
static tally_status open_journal(sync_job *job, char path[TALLY_PATH_MOST])
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    const bool has_cache = cache && *cache,
               has_results = *job->inputs.folder || !job->inputs.trains;
    char folder[TALLY_PATH_MOST];

    if (!has_cache && !home)
        return TALLY_FAIL(OPTION, "--sync needs HOME or XDG_CACHE_HOME");
    TALLY_TRY(tally_path(folder, "%s%s/tally/sync/jobs", has_cache ? cache : home,
                         has_cache ? "" : "/.cache"));
    TALLY_TRY(tally_directory_make(folder));
    TALLY_TRY(tally_path(path, "%s/%s", folder, job->key));
    job->journal = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (job->journal < 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (has_results && flock(job->journal, LOCK_EX | LOCK_NB) != 0 &&
        errno == EWOULDBLOCK)
        return TALLY_FAIL(BUSY, "another tally launch --sync is using %s",
                          *job->inputs.folder ? job->inputs.folder
                                              : "this working directory");
    return TALLY_OK;
}

static tally_status fetch_interrupted(sync_job *job, const char *journal)
{
    TALLY_SCOPED char *text = NULL;
    SCOPED_COMMAND hosts = {0};
    size_t n;

    TALLY_TRY(tally_file_read(journal, MAX_JOURNAL_BYTES, &text, &n));
    for (char *rest = text, *name; (name = strsep(&rest, "\n"));)
        if (*name && !command_has_word(&hosts, name)) command_add(&hosts, "%s", name);
    if (!hosts.count || (job->inputs.trains && !*job->inputs.folder)) return TALLY_OK;
    sync_say("the last launch of this job was interrupted: fetching its results");
    if (sync_fetch(job, &hosts, NULL))
        sync_say("WARNING: continuing without the results of some hosts");
    return TALLY_OK;
}

static tally_status list_files(sync_job *job)
{
    char hub[TALLY_PATH_MOST];
    file_set *files = &job->inputs.files;

    TALLY_TRY(sync_inputs_find(&job->inputs));
    TALLY_TRY(file_set_add_empty(files, "."));
    if (getenv("HOME")) TALLY_TRY(file_set_add_empty(files, getenv("HOME")));
    if (!tally_hub_cache(hub)) TALLY_TRY(file_set_add_empty(files, hub));
    return tally_file_exists(job->inputs.folder)
               ? file_set_add(&job->run, job->inputs.folder)
               : TALLY_OK;
}

static tally_status check_plan(const launch_plan *p)
{
    const launch_request *r = p->request;
    char path[TALLY_PATH_MOST];

    if (!p->hosts.source)
        return TALLY_FAIL(OPTION, "--sync needs hosts: give --host or --hostfile");
    if (!p->hosts.is_complete && !r->elastic)
        return TALLY_FAIL(
            OPTION,
            "--sync cannot tell all hosts from %s; list them with --host, or in a host file with lines NAME slots=K",
            p->hosts.source);
    if (!launcher_is_open_mpi(&p->launcher) && p->launcher.kind != LAUNCHER_HYDRA)
        return TALLY_FAIL(OPTION, "--sync needs the mpirun of Open MPI or MPICH");
    if (request_option(r, "wd wdir path prefix s preload-*") ||
        command_has_word(&r->program, ":"))
        return TALLY_FAIL(
            OPTION,
            "--sync starts one program and chooses its paths: it excludes --wdir, --path, --prefix, --preload-* and \":\"");
    if (r->train_index > 1)
        return TALLY_FAIL(OPTION, "--sync cannot start tally train through %s",
                          *r->program.words);
    if (program_find("rsync", path)) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "--sync needs rsync on this host too; install the package rsync");
}

static tally_status read_plan(sync_job *job, const launch_plan *p)
{
    const command_line *program = &p->request->program;
    char path[TALLY_PATH_MOST];

    job->plan = p;
    job->installation.tally = p->request->tally;
    job->installation.mpirun = p->launcher.command;
    if (!program_find(*program->words, path))
        return TALLY_FAIL(FILE, "there is no program %s", *program->words);
    command_add(&job->program, "%s", path);
    command_add_all(&job->program, program->words + 1, program->count - 1);
    for (size_t i = 0; i < p->hosts.list.count; i++)
        if (!host_name_is_local(p->hosts.list.hosts[i].name))
            command_add(&job->hosts, "%s", p->hosts.list.hosts[i].name);
    TALLY_TRY(tally_arena_check(&job->hosts.memory, "the hosts"));
    return tally_arena_check(&job->program.memory, "the command");
}

/* A scheduler's own way to start MPI's daemons would bypass the mirror. */
static void export_remote_shell(const launch_plan *p)
{
    TALLY_SCOPED_STRBUF text = {0};
    SCOPED_COMMAND shell = {0};

    shell_command(&p->shell, NULL, "-oServerAliveInterval=20", &shell);
    setenv(REMOTE_SHELL, command_quote(&shell, &text), 1);
    if (p->launcher.kind == LAUNCHER_OPEN_MPI_4) setenv("OMPI_MCA_plm", "rsh", 1);
    if (p->launcher.kind == LAUNCHER_OPEN_MPI_5) setenv("PRTE_MCA_plm", "ssh", 1);
}

tally_status sync_open(sync_job **opened, const launch_plan *plan)
{
    sync_job *job = *opened = calloc(1, sizeof *job);
    char journal[TALLY_PATH_MOST];

    if (!job) return TALLY_FAIL(MEMORY, "no memory for --sync");
    job->journal = -1;
    TALLY_TRY(check_plan(plan));
    TALLY_TRY(read_plan(job, plan));
    TALLY_TRY(sync_installation_find(&job->installation));
    TALLY_TRY(sync_inputs_open(&job->inputs, plan->request->tally, job->program.words));
    if (plan->request->dry_run) return list_files(job);
    TALLY_TRY(name_job(job));
    export_remote_shell(plan);
    TALLY_TRY(sync_export(job));
    TALLY_TRY(open_journal(job, journal));
    TALLY_TRY(fetch_interrupted(job, journal));
    TALLY_TRY(list_files(job));
    return sync_list_requirements(job);
}

void sync_describe(const sync_job *job)
{
    const file_set *sets[] = {&job->inputs.code, &job->inputs.files, &job->run, NULL};
    char size[CLI_QUANTITY_MOST];

    printf("sync         up to %s for each host: Tally%s\n",
           cli_words_bytes((double)sync_count_all(job), size),
           *job->installation.mpi_prefix ? " and its MPI" : "");
    for (const file_set **set = sets; *set; set++)
        for (size_t i = 0; i < (*set)->paths.count; i++)
            printf("             %s\n", (*set)->paths.words[i]);
}

void sync_close(sync_job *job)
{
    if (!job) return;
    if (job->journal >= 0) close(job->journal);
    file_set_close(&job->installation.files);
    file_set_close(&job->run);
    sync_inputs_close(&job->inputs);
    command_close(&job->program);
    command_close(&job->hosts);
    free(job->requirements);
    free(job);
}

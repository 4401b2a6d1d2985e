/* allocation.c — the hosts of a job: those that options name, else those of a scheduler.
 *
 * Open MPI is often built without support for PBS, LSF or Grid Engine, and then ignores their
 * allocations.  It therefore gets their hosts as a list. */

#include "cli/launch/allocation.h"

#include "base/text.h"
#include "data/io/decoder.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const double scontrol_seconds = 60;

/* ---- the formats ---- */

uint64_t allocation_slurm_count(const char *variable, uint64_t node)
{
    for (char *text = getenv(variable); text; text = strchr(text, ',')) {
        const uint64_t count = strtoull(text + (*text == ','), &text, 10);
        const uint64_t nodes =
            strncmp(text, "(x", 2) == 0 ? strtoull(text + 2, &text, 10) : 1;

        if (node < nodes) return count;
        node -= nodes;
    }
    return 0;
}

static tally_status read_slurm(host_list *list, const char *job)
{
    SCOPED_COMMAND command = {0};
    TALLY_SCOPED_STRBUF names = {0};

    if (!allocation_in_slurm())
        return TALLY_FAIL(OPTION, "Slurm job %s has no SLURM_JOB_NODELIST", job);
    command_add_parsed(&command, "sh -c 'scontrol show hostnames 2>/dev/null'");
    if (command_capture(&command, scontrol_seconds, &names))
        return TALLY_FAIL(
            FILE, "scontrol show hostnames has failed, or has not ended within %g s",
            scontrol_seconds);
    TALLY_TRY(host_list_parse(list, names.at, "scontrol show hostnames"));
    for (size_t i = 0; i < list->count; i++)
        list->hosts[i].slots = allocation_slurm_count("SLURM_TASKS_PER_NODE", i);
    return TALLY_OK;
}

/* A name for each slot. */
static tally_status read_names(host_list *list, const char *text)
{
    char name[HOST_NAME_BYTES];

    for (int used; sscanf(text, "%255s%n", name, &used) == 1; text += used)
        TALLY_TRY(host_list_add(list, name, 1));
    return TALLY_OK;
}

/* NAME SLOTS; `separators` end what follows each pair. */
static tally_status read_counted(host_list *list, const char *text,
                                 const char *separators)
{
    char name[HOST_NAME_BYTES], count[24];
    uint64_t slots;

    for (int used = 0, n; (n = sscanf(text, "%255s %23s%n", name, count, &used)) > 0;) {
        if (n < 2 || !tally_text_count(count, &slots) || !slots)
            return TALLY_FAIL(FORMAT, "expected a number of slots after %s", name);
        TALLY_TRY(host_list_add(list, name, slots));
        text += used;
        text += strcspn(text, separators);
    }
    return TALLY_OK;
}

static tally_status read_pairs(host_list *list, const char *text)
{
    return read_counted(list, text, " ");
}

static tally_status read_rows(host_list *list, const char *text)
{
    return read_counted(list, text, "\n");
}

/* ---- the schedulers ---- */

/* Where a row finds the hosts.  mpirun reads the last three itself. */
typedef enum origin {
    VARIABLE,
    FILE_OF_VARIABLE,
    JOB,
    OPEN_MPI_FILE,
    HYDRA_FILE
} origin;

typedef struct scheduler {
    const char *name, *setting;
    origin origin;
    tally_status (*read)(host_list *list, const char *text);
} scheduler;

static const char slurm[] = "Slurm";
static const char open_mpi_file[] = "orte_default_hostfile prte_default_hostfile";
static const char default_file[] = "the MPI Operator or mpirun's default host file";

static const scheduler schedulers[] = {
    {slurm,         "SLURM_JOB_ID",          JOB,              read_slurm    },
    {"PBS",         "PBS_NODEFILE",          FILE_OF_VARIABLE, read_names    },
    {"LSF",         "LSB_MCPU_HOSTS",        VARIABLE,         read_pairs    },
    {"LSF",         "LSB_DJOB_HOSTFILE",     FILE_OF_VARIABLE, read_names    },
    {"LSF",         "LSB_HOSTS",             VARIABLE,         read_names    },
    {"Grid Engine", "PE_HOSTFILE",           FILE_OF_VARIABLE, read_rows     },
    {default_file,  open_mpi_file,           OPEN_MPI_FILE,    host_list_read},
    {default_file,  "HYDRA_HOST_FILE",       HYDRA_FILE,       host_list_read},
    {default_file,  "I_MPI_HYDRA_HOST_FILE", HYDRA_FILE,       host_list_read},
};

/* Finds Open MPI's default host file, which lists no host until a site edits it. */
static const char *find_site_file(const mpi_launcher *l, char *path)
{
    const char *name = l->kind == LAUNCHER_OPEN_MPI_5 ? "prte" : "openmpi";
    const bool is_system = word_matches(l->prefix, "/usr/bin/* /bin/*");

    return !tally_path(path, "%s/%s/%s-default-hostfile",
                       is_system ? "/etc" : l->prefix, is_system ? name : "etc",
                       name) &&
                   tally_file_exists(path)
               ? path
               : NULL;
}

static const char *find_setting(const scheduler *s, const mpi_launcher *l, char *buffer)
{
    if (s->origin == HYDRA_FILE && !launcher_is_hydra(l)) return NULL;
    if (s->origin != OPEN_MPI_FILE) return variable_text(s->setting);
    if (!launcher_is_open_mpi(l)) return NULL;
    if (!launcher_parameter(l, s->setting, buffer)) return find_site_file(l, buffer);
    return *buffer && strcmp(buffer, "none") != 0 ? buffer : NULL;
}

static tally_status read_scheduler(allocation *a, const scheduler *s, const char *value)
{
    TALLY_SCOPED char *text = NULL;
    size_t n;

    a->source = s->name;
    a->needs_list = s->origin < JOB;
    if (s->origin > JOB) TALLY_TRY(tally_path(a->file, "%s", value));
    if (s->origin == FILE_OF_VARIABLE)
        TALLY_TRY(tally_text_file_read(value, MAX_HOST_LIST_BYTES, &text, &n));
    TALLY_TRY(s->read(&a->list, text ? text : value));
    if (a->list.count) return TALLY_OK;
    a->source = NULL;
    a->file[0] = '\0';
    return a->needs_list ? TALLY_FAIL(FORMAT, "it lists no host") : TALLY_OK;
}

static tally_status read_schedulers(allocation *a, const mpi_launcher *l)
{
    char buffer[TALLY_PATH_MOST];

    for (size_t k = 0; !a->source && k < sizeof schedulers / sizeof *schedulers; k++) {
        const scheduler *s = &schedulers[k];
        const char *value = find_setting(s, l, buffer);

        if (!value || !read_scheduler(a, s, value)) continue;
        snprintf(buffer, sizeof buffer, "%s", tally_error_sentence());
        return TALLY_FAIL(FILE, "%.*s of %s: %s", (int)strcspn(s->setting, " "),
                          s->setting, s->name, buffer);
    }
    return TALLY_OK;
}

bool allocation_has_scheduler(void)
{
    return getenv("SLURM_JOB_ID") || getenv("PBS_JOBID") || getenv("LSB_JOBID") ||
           getenv("PE_HOSTFILE");
}

/* The MPI Operator's discovery script prints bare names.  Its slotsPerWorker is in a variable, and
 * in its host file. */
static uint64_t find_default_slots(const mpi_launcher *l)
{
    char buffer[TALLY_PATH_MOST];
    uint64_t slots = 0;

    if (launcher_parameter(l, "orte_set_default_slots prte_set_default_slots",
                           buffer) &&
        tally_text_count(buffer, &slots))
        return slots;
    for (size_t k = 0; !slots && k < sizeof schedulers / sizeof *schedulers; k++) {
        const scheduler *s = &schedulers[k];
        const char *file = s->origin > JOB ? find_setting(s, l, buffer) : NULL;
        host_list list = {0};

        if (file && !host_list_read(&list, file) && list.count)
            slots = list.hosts[0].slots;
        free(list.hosts);
    }
    return slots;
}

/* ---- the options ---- */

static tally_status read_options(allocation *a, const mpi_launcher *l)
{
    const launch_request *r = l->request;
    const char *file = request_option(r, HOST_FILE_OPTIONS " default-hostfile");
    bool has_user = false;

    for (size_t i = 0; i < r->option_count; i++) {
        if (!word_is_option(r->options[i].words[0], HOST_OPTIONS)) continue;
        a->source = "--host";
        has_user |= strchr(r->options[i].value, '@') != NULL;
        TALLY_TRY(host_list_parse(&a->list, r->options[i].value, a->source));
    }
    a->needs_list = has_user; /* Open MPI 4 understands USER@ only in a file */
    if (a->source || !file) return TALLY_OK;
    a->source = "--hostfile";
    TALLY_TRY(tally_path(a->file, "%s", file));
    const tally_status status = host_list_read(&a->list, file);

    /* Each mpirun reads only plain text, and only its own form of slots. */
    a->needs_list = a->list.needs_decoding ||
                    (!status && (launcher_is_hydra(l)
                                     ? a->list.has_keywords
                                     : launcher_is_open_mpi(l) && a->list.has_colons));
    return status;
}

/* srun has no options for slots.  Intel's Hydra reads them only from -machinefile, and otherwise gives
 * each host a rank for each core. */
static bool ignores_slots(const allocation *a, const mpi_launcher *l)
{
    const launch_request *r = l->request;
    bool has_slots = false;

    if (!a->source || a->source == slurm) return false;
    if (l->kind == LAUNCHER_SRUN) return true;
    for (size_t i = 0; i < a->list.count; i++)
        has_slots |= a->list.hosts[i].slots > 0;
    return l->kind == LAUNCHER_INTEL &&
           (r->automatic ||
            ((has_slots || r->ranks) && !request_option(r, "machinefile")));
}

tally_status allocation_read(allocation *a, const mpi_launcher *l)
{
    const launch_request *r = l->request;

    *a = (allocation){r->discovery_script ? "--host-discovery-script" : NULL};
    tally_status status = read_options(a, l);

    if (!status) status = read_schedulers(a, l);
    a->needs_list |= (!status || l->kind == LAUNCHER_SRUN) && ignores_slots(a, l);
    if (r->discovery_script) a->default_slots = find_default_slots(l);
    a->is_complete = !status && !r->discovery_script &&
                     !request_option(r, "add-host add-hostfile rankfile rf");
    /* mpirun knows more forms than these, and reports its own errors. */
    return a->needs_list || r->elastic ? status : TALLY_OK;
}

void allocation_close(allocation *a)
{
    free(a->list.hosts);
}

/* ---- Slurm's steps ---- */

bool allocation_in_slurm(void)
{
    return getenv("SLURM_JOB_ID") && getenv("SLURM_JOB_NODELIST");
}

static uint64_t variable_count(const char *name)
{
    const char *text = getenv(name);
    uint64_t count;

    return text && tally_text_count(text, &count) ? count : 0;
}

/* A shell or script in task 0 may be the only one that launches, as under srun --pty. */
static bool is_one_of_several_tasks(void)
{
    return variable_count("SLURM_STEP_NUM_TASKS") > 1 &&
           (variable_count("SLURM_PROCID") > 0 ||
            variable_count("SLURM_TASK_PID") == (uint64_t)getpid());
}

tally_status allocation_prepare_steps(const allocation *a, const launch_request *r)
{
    if (!allocation_in_slurm() || r->dry_run) return TALLY_OK;
    /* On one node, each task may run a job of its own with -n. */
    if (a->source == slurm && (a->list.count > 1 || !(r->ranks || r->automatic)) &&
        is_one_of_several_tasks())
        return TALLY_FAIL(
            OPTION,
            "srun has started %s copies of tally launch, and each would use the whole allocation; leave out srun",
            getenv("SLURM_STEP_NUM_TASKS"));
    /* The enclosing step or the agents hold the CPUs. */
    if (r->elastic || getenv("SLURM_STEP_NUM_TASKS")) setenv("SLURM_OVERLAP", "1", 1);
    /* sbatch --export also applies to each srun of the job, and may leave it without PATH. */
    setenv("SLURM_EXPORT_ENV", "ALL", 1);
    unsetenv("SRUN_EXPORT_ENV");
    return TALLY_OK;
}

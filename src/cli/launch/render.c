/* render.c — a plan as a command for Open MPI 4, Open MPI 5, Hydra, srun or another launcher. */

#include "cli/launch/render.h"

#include "base/scalar.h"
#include "cli/launch/remote/credentials.h"
#include "comm/transport/mpi/network.h"

#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef struct rendering {
    const launch_plan *plan;
    command_line *variables; /* of mpirun itself */
    command_line *options;
} rendering;

static void add_option(const rendering *r, const char *name, const char *value)
{
    command_add_split(r->options, name);
    command_add(r->options, "%s", value);
}

static void add_hosts(const rendering *r)
{
    const launch_plan *p = r->plan;
    TALLY_SCOPED_STRBUF list = {0};
    char entry[HOST_NAME_BYTES + 24];

    for (size_t i = 0; p->hosts.needs_list && i < p->hosts.list.count; i++) {
        const listed_host *h = &p->hosts.list.hosts[i];

        snprintf(entry, sizeof entry, "%s%s:%" PRIu64, i ? "," : "",
                 host_without_user(h->name), h->slots ? h->slots : 1);
        /* In a file, Open MPI gives a bare name a slot for each core. */
        if (!h->slots && p->hosts.file[0] && launcher_is_open_mpi(&p->launcher))
            entry[strlen(entry) - 1] = '*';
        tally_strbuf_add_text(&list, entry);
    }
    if (list.n) add_option(r, "--host", list.at);
}

static void add_count(const rendering *r, const char *name, uint64_t count)
{
    command_add(r->options, "%s", name);
    command_add(r->options, "%" PRIu64, count);
}

static uint64_t slots_of(const launch_plan *p, size_t host)
{
    const uint64_t slots = p->hosts.list.hosts[host].slots;

    if (p->binding == BINDING_DOMAINS) return p->placement.ranks;
    return slots ? slots : 1;
}

static uint64_t count_slots(const launch_plan *p)
{
    uint64_t slots = 0;

    for (size_t i = 0; i < p->hosts.list.count; i++)
        slots += slots_of(p, i);
    return slots;
}

static void add_name(tally_strbuf *list, const listed_host *h)
{
    if (list->n) tally_strbuf_add_text(list, ",");
    tally_strbuf_add_text(list, host_without_user(h->name));
}

static void export_values(const rendering *r)
{
    const command_line *all = &r->plan->variables;

    for (size_t i = 0; i < all->count; i++)
        if (strchr(all->words[i], '=')) command_add(r->variables, "%s", all->words[i]);
}

/* ---- Open MPI ---- */

static void default_parameter(const rendering *r, const char *name, const char *value)
{
    if (!launcher_parameter(&r->plan->launcher, name, NULL))
        command_add(r->variables, "OMPI_MCA_%s=%s", name, value);
}

/* mpirun fails if it is told both to oversubscribe and not to. */
static bool forbids_oversubscription(const mpi_launcher *l)
{
    char value[TALLY_PATH_MOST];

    return request_option(l->request, "nooversubscribe") ||
           (launcher_parameter(l, "rmaps_base_no_oversubscribe", value) &&
            !word_matches(value, "0 f false no disabled"));
}

/* By default mpirun binds a rank to one core or socket, and leaves the others idle. */
static void add_open_mpi_binding(const rendering *r)
{
    const launch_plan *p = r->plan;

    if (!p->is_placed && p->ranks > p->cores)
        command_add(r->options, "--oversubscribe");
    /* Oversubscribed ranks must yield even if the user places them: mpirun believes the slots
     * of a host file. */
    if (p->ranks > p->cores) default_parameter(r, "mpi_yield_when_idle", "1");
    if (p->binding == BINDING_USER) return;
    add_option(r, "--bind-to", p->binding == BINDING_CORES ? "core" : "none");
    if (p->binding == BINDING_NONE) return;
    command_add(r->options, "--map-by");
    if (p->binding == BINDING_CORES) {
        command_add(r->options, "slot:PE=%zu", p->threads);
        return;
    }
    /* The hosts have the cores for these ranks, whatever their slots are. */
    command_add(r->options, "ppr:%zu:node%s", p->placement.ranks,
                forbids_oversubscription(&p->launcher) ? "" : ":OVERSUBSCRIBE");
    default_parameter(r, "mpi_yield_when_idle", "0");
}

static bool has_domain_names(const allocation *a)
{
    for (size_t i = 0; i < a->list.count; i++) {
        const char *name = host_without_user(a->list.hosts[i].name);

        if (strchr(name, '.') && word_matches(name, "*[!0-9.]*")) return true;
    }
    return false;
}

/* Open MPI refuses if_include beside a file's if_exclude, even if that is overridden with nothing.
 * The daemons of version 5 crash on the name of an interface that their host lacks. */
static void select_interface(const rendering *r, const char *prefix,
                             const char *exclusions)
{
    const launch_plan *p = r->plan;
    const bool excludes = launcher_parameter(&p->launcher, exclusions, NULL);
    char option[64], others[TALLY_INTERFACE_LIST_BYTES];

    snprintf(option, sizeof option, "%s_if_%s", prefix,
             excludes ? "exclude" : "include");
    if (excludes)
        tally_network_list_others(p->network.device, word_matches(prefix, "--prtemca*"),
                                  others);
    add_option(r, option, excludes ? others : p->network.selection);
}

static void add_open_mpi_network(const rendering *r, bool five)
{
    const launch_plan *p = r->plan;
    const char *selection = p->network.selection;
    char path[TALLY_PATH_MOST];

    if (p->has_remote && !p->uses_proxy && !p->shell.is_chosen &&
        !p->shell.has_arguments && !getenv("SLURM_JOB_ID") && !getenv("PE_HOSTFILE") &&
        program_find("ssh", path))
        add_option(r, "--mca plm_rsh_args", SSH_OPTIONS);
    if (!five && has_domain_names(&p->hosts))
        default_parameter(r, "orte_keep_fqdn_hostnames", "1");
    if (five && has_domain_names(&p->hosts) &&
        !launcher_parameter(&p->launcher, "prte_keep_fqdn_hostnames", NULL))
        command_add(r->variables, "PRTE_MCA_prte_keep_fqdn_hostnames=1");
    /* The MPI Operator sets the parameter of version 4. */
    if (five && p->hosts.file[0] &&
        !request_option(p->request, HOST_FILE_OPTIONS " default-hostfile"))
        command_add(r->variables, "PRTE_MCA_prte_default_hostfile=%s", p->hosts.file);
    if (p->is_placed && !p->request->is_tally)
        default_parameter(r, "btl_tcp_eager_limit", "1048576");
    if (!*selection) return;
    select_interface(r, "--mca btl_tcp", "btl_tcp_if_exclude");
    select_interface(r, five ? "--prtemca prte" : "--mca oob_tcp",
                     "oob_tcp_if_exclude prte_if_exclude");
    if (!p->network.is_tunnel) return;
    /* RDMA would bypass the tunnel.  These override parameter files, but not options. */
    if (!getenv("OMPI_MCA_pml")) command_add(r->variables, "OMPI_MCA_pml=ob1");
    if (!getenv("OMPI_MCA_btl"))
        command_add(r->variables, "OMPI_MCA_btl=^openib,ofi,uct,usnic");
}

/* Open MPI refuses -x beside the parameter mca_base_env_list. */
static void add_open_mpi_variables(const rendering *r)
{
    const command_line *all = &r->plan->variables;
    TALLY_SCOPED_STRBUF list = {0};
    char value[TALLY_PATH_MOST];

    if (!launcher_parameter(&r->plan->launcher, "mca_base_env_list", value)) {
        for (size_t i = 0; i < all->count; i++)
            add_option(r, "-x", all->words[i]);
        return;
    }
    export_values(r);
    for (size_t i = 0; i < all->count; i++) {
        tally_strbuf_add(&list, all->words[i], strcspn(all->words[i], "="));
        tally_strbuf_add_text(&list, ";");
    }
    command_add(r->variables, "OMPI_MCA_mca_base_env_list=%s%s",
                list.n ? (const char *)list.at : "", value);
}

/* Slurm sends SIGTERM to the daemons too, so `tally launch --daemon` starts them.  Open MPI splits
 * that command at blanks. */
static void protect_daemons(const rendering *r, bool five)
{
    const launch_plan *p = r->plan;

    if (!allocation_in_slurm() || !p->has_remote || p->uses_proxy ||
        !(p->is_supervised || (p->saves_on_stop && p->request->is_tally)) ||
        strchr(p->request->tally, ' ') || request_option(p->request, "launch-agent") ||
        launcher_parameter(&p->launcher, "orte_launch_agent prte_launch_agent", NULL))
        return;
    command_add(r->variables, "%s_launch_agent=%s launch --daemon %s",
                five ? "PRTE_MCA_prte" : "OMPI_MCA_orte", p->request->tally,
                five ? "prted" : "orted");
}

static void render_open_mpi(const rendering *r)
{
    const launch_plan *p = r->plan;
    const bool five = p->launcher.kind == LAUNCHER_OPEN_MPI_5;

    if (geteuid() == 0) command_add(r->options, "--allow-run-as-root");
    add_open_mpi_binding(r);
    /* The daemons of other hosts raise their limit of open files. */
    if (p->has_remote && !five)
        default_parameter(r, "opal_set_max_sys_limits", "openfiles");
    if (p->has_remote && five &&
        !launcher_parameter(&p->launcher, "prte_set_max_sys_limits", NULL))
        command_add(r->variables, "PRTE_MCA_prte_set_max_sys_limits=openfiles");
    /* Version 5 holds back an incomplete line of stdout, and may then print it on stderr. */
    if (five && !request_option(p->request, "*output* xml* merge-std*"))
        add_option(r, "--output", ":raw");
    if (p->survives) command_add(r->options, "--enable-recovery");
    /* Without it version 5 ends all ranks when a TCP connection breaks. */
    if (p->survives && five) add_option(r, "--with-ft", "ulfm");
    add_hosts(r);
    add_open_mpi_network(r, five);
    add_open_mpi_variables(r);
    protect_daemons(r, five);
}

/* ---- Hydra ---- */

static void add_mpich_placement(const rendering *r)
{
    const launch_plan *p = r->plan;

    if (p->binding == BINDING_DOMAINS && p->is_placed)
        add_count(r, "-ppn", p->placement.ranks);
    if (p->binding == BINDING_CORES) {
        command_add(r->options, "-bind-to");
        command_add(r->options, "core:%zu", p->threads);
    } else if (p->binding == BINDING_DOMAINS ||
               (p->binding == BINDING_NONE && !p->is_placed)) {
        add_option(r, "-bind-to", "none");
    }
    add_hosts(r);
}

static uint64_t common_divisor(uint64_t a, uint64_t b)
{
    return b ? common_divisor(b, a % b) : a;
}

/* Each entry of -hosts gets -ppn ranks, so a host with more slots is repeated.  -bind-to is ignored. */
static void add_intel_placement(const rendering *r)
{
    const launch_plan *p = r->plan;
    const host_list *hosts = &p->hosts.list;
    const bool is_automatic = p->binding == BINDING_DOMAINS;
    const bool has_own_count = request_option(p->request, PER_HOST_OPTIONS) != NULL;
    TALLY_SCOPED_STRBUF list = {0};
    uint64_t each = 0;

    if (p->binding == BINDING_CORES) command_add(r->variables, "I_MPI_PIN_DOMAIN=auto");
    if (is_automatic || (p->binding == BINDING_NONE && !p->is_placed))
        command_add(r->variables, "I_MPI_PIN=0");
    if (!p->hosts.needs_list && !(is_automatic && p->is_placed)) return;
    /* Under Grid Engine, Intel's mpirun would add all hosts of the job to the list. */
    if (variable_text("PE_HOSTFILE")) {
        command_add(r->variables, "PE_HOSTFILE=");
        if (!p->uses_proxy && !p->shell.is_chosen && !getenv("I_MPI_HYDRA_BOOTSTRAP"))
            command_add(r->variables, "I_MPI_HYDRA_BOOTSTRAP=sge");
    }
    /* Otherwise a scheduler's counts override -ppn. */
    command_add(r->variables, "I_MPI_JOB_RESPECT_PROCESS_PLACEMENT=0");
    for (size_t i = 0; i < hosts->count; i++)
        each = common_divisor(each, slots_of(p, i));
    if (!has_own_count && !p->ranks && each) add_count(r, "-n", count_slots(p));
    if (!has_own_count) add_count(r, "-ppn", each ? each : p->placement.ranks);
    for (size_t i = 0; p->hosts.needs_list && i < hosts->count; i++)
        for (uint64_t k = 0; k < (has_own_count ? 1 : slots_of(p, i)); k += each)
            add_name(&list, &hosts->hosts[i]);
    if (list.n) add_option(r, "-hosts", list.at);
}

/* It passes the environment on, allows root, and oversubscribes by itself.  Its proxies connect to
 * the address of -localhost; -iface would impose this host's device name on all. */
static void render_hydra(const rendering *r)
{
    const launch_plan *p = r->plan;

    if (p->launcher.kind == LAUNCHER_INTEL)
        add_intel_placement(r);
    else
        add_mpich_placement(r);
    if (p->request->sync) add_option(r, "-wdir", "/"); /* see sync_rank_command */
    if (p->network.address[0]) add_option(r, "-localhost", p->network.address);
    /* Intel's proxies ignore that address.  An interface that the user names is on all hosts. */
    if (p->launcher.kind == LAUNCHER_INTEL && if_nametoindex(p->network.selection))
        add_option(r, "-iface", p->network.selection);
    for (size_t i = 0; i < p->variables.count; i++) {
        const char *word = p->variables.words[i], *equals = strchr(word, '=');

        if (!equals) continue;
        command_add(r->options, "-genv");
        command_add(r->options, "%.*s", (int)(equals - word), word);
        command_add(r->options, "%s", equals + 1);
    }
}

/* ---- srun ---- */

/* The arbitrary distribution takes the host of each task.  The slots are filled in order, and again
 * if there are more ranks.  Slurm 23.11 and later refuse --nodes beside it. */
static void add_srun_hosts(const rendering *r, uint64_t ranks)
{
    const host_list *hosts = &r->plan->hosts.list;
    TALLY_SCOPED_STRBUF list = {0};

    for (size_t entries = 0; ranks > 0; entries++) {
        const size_t i = entries % hosts->count;
        const uint64_t tasks = tally_min(ranks, slots_of(r->plan, i));

        for (uint64_t k = 0; k < tasks; k++)
            add_name(&list, &hosts->hosts[i]);
        ranks -= tasks;
    }
    if (list.n) add_option(r, "--distribution arbitrary --nodelist", list.at);
}

/* A rank's share of the CPUs that the job has on its smallest node; 0 if that is unknown. */
static uint64_t share_of_cpus(const launch_plan *p)
{
    uint64_t cpus = 0, count;

    for (uint64_t i = 0; (count = allocation_slurm_count("SLURM_JOB_CPUS_PER_NODE", i));
         i++)
        cpus = cpus ? tally_min(cpus, count) : count;
    return cpus / p->placement.ranks;
}

/* Whether srun inherits sbatch's --cpus-per-task depends on the version of Slurm. */
static void render_srun(const rendering *r)
{
    const launch_plan *p = r->plan;
    const bool is_automatic = p->binding == BINDING_DOMAINS;
    const uint64_t ranks = p->ranks ? p->ranks : count_slots(p);
    uint64_t cpus = 0;

    export_values(r);
    if (!p->ranks && ranks && (p->hosts.needs_list || is_automatic))
        add_count(r, "-n", ranks);
    if (p->hosts.needs_list && p->hosts.list.count)
        add_srun_hosts(r, ranks);
    else if (is_automatic)
        add_count(r, "--ntasks-per-node", p->placement.ranks);
    if (is_automatic) {
        add_option(r, "--cpu-bind", "none");
        cpus = share_of_cpus(p);
    } else if (!p->request->places && !getenv("SRUN_CPUS_PER_TASK") &&
               ranks <= allocation_slurm_count("SLURM_NTASKS", 0)) {
        cpus = allocation_slurm_count("SLURM_CPUS_PER_TASK", 0);
    }
    if (cpus) add_count(r, "--cpus-per-task", cpus);
}

/* ---- the command ---- */

/* Whether the rendering has its own form of an option of the user's. */
static bool is_replaced(const launch_plan *p, const mpirun_option *o)
{
    if (p->launcher.kind == LAUNCHER_OTHER) return false;
    if (word_is_option(o->words[0], HOST_OPTIONS)) return p->hosts.needs_list;
    if (word_is_option(o->words[0], HOST_FILE_OPTIONS " default-hostfile"))
        return p->hosts.needs_list && p->hosts.file[0];
    /* Hydra and srun pass whatever stays in their environment.  srun's own -x excludes a node. */
    if (word_is_option(o->words[0], "x") && p->launcher.kind == LAUNCHER_SRUN)
        return getenv(o->value) != NULL;
    if (word_is_option(o->words[0], "x"))
        return launcher_is_hydra(&p->launcher) && !strchr(o->value, '=');
    if (word_is_option(o->words[0], SHELL_OPTIONS)) return p->uses_proxy;
    if (word_is_option(o->words[0], "launcher bootstrap"))
        return p->uses_proxy && strcmp(o->value, "ssh") == 0;
    if (!word_is_option(o->words[0], PARAMETER_OPTIONS)) return false;
    return strcmp(o->value, "mca_base_env_list") == 0 ||
           (p->uses_proxy &&
            word_matches(o->value, SHELL_PARAMETERS " " SHELL_ARGUMENT_PARAMETERS));
}

/* A wrapper, an option or a scheduler may choose hosts that the plan does not know. */
static bool stays_on_this_host(const launch_plan *p)
{
    const mpi_launcher *l = &p->launcher;

    if (l->kind == LAUNCHER_NONE) return true;
    if (p->has_remote || l->is_wrapper) return false;
    if (!launcher_is_open_mpi(l) && !launcher_is_hydra(l)) return false;
    if (getenv("COBALT_NODEFILE") || getenv("LOADL_HOSTFILE")) return false;
    if (request_option(p->request, "app configfile dvm hnp rmk") ||
        launcher_parameter(l, "orte_default_dash_host prte_default_dash_host", NULL))
        return false;
    return !command_has_word(&p->request->program, ":");
}

tally_status plan_render(const launch_plan *p, command_line *command)
{
    SCOPED_COMMAND variables = {0};
    SCOPED_COMMAND options = {0};
    const rendering r = {p, &variables, &options};

    if (!stays_on_this_host(p)) credentials_unset(&p->launcher, &variables);
    command_add(&options, "%s", p->launcher.command);
    if (p->ranks) add_count(&r, "-n", p->ranks);
    if (launcher_is_open_mpi(&p->launcher))
        render_open_mpi(&r);
    else if (launcher_is_hydra(&p->launcher))
        render_hydra(&r);
    else if (p->launcher.kind == LAUNCHER_SRUN)
        render_srun(&r);
    else
        export_values(&r); /* most launchers pass their environment on */
    if (p->uses_proxy &&
        (launcher_is_open_mpi(&p->launcher) || launcher_is_hydra(&p->launcher)))
        shell_proxy_variables(&p->shell, &p->launcher, &p->hosts.list, &variables);
    for (size_t i = 0; i < p->request->option_count; i++) {
        const mpirun_option *o = &p->request->options[i];

        if (!is_replaced(p, o)) command_add_all(&options, o->words, o->count);
    }
    if (variables.count) command_add(command, "env");
    command_add_all(command, variables.words, variables.count);
    if (p->launcher.kind != LAUNCHER_NONE)
        command_add_all(command, options.words, options.count);
    command_add_all(command, p->program.words, p->program.count);
    command->memory.failed |= variables.memory.failed || options.memory.failed;
    return tally_arena_check(&command->memory, "the command");
}

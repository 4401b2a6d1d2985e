/* render.c — a plan as a command for Open MPI 4, Open MPI 5, Hydra or another mpirun. */

#include "cli/launch/render.h"

#include <inttypes.h>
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
    if (p->uses_proxy)
        shell_proxy_variables(&p->shell, &p->launcher, &p->hosts.list, r->variables);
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
    if (p->binding == BINDING_CORES)
        command_add(r->options, "slot:PE=%zu", p->threads);
    else
        command_add(r->options, "ppr:%zu:node", p->placement.ranks);
}

static bool has_domain_names(const allocation *a)
{
    for (size_t i = 0; i < a->list.count; i++) {
        const char *name = host_without_user(a->list.hosts[i].name);

        if (strchr(name, '.') && word_matches(name, "*[!0-9.]*")) return true;
    }
    return false;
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
    add_option(r, "--mca btl_tcp_if_include", selection);
    add_option(r, five ? "--prtemca prte_if_include" : "--mca oob_tcp_if_include",
               selection);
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

static void render_open_mpi(const rendering *r)
{
    const launch_plan *p = r->plan;
    const bool five = p->launcher.kind == LAUNCHER_OPEN_MPI_5;

    if (geteuid() == 0) command_add(r->options, "--allow-run-as-root");
    add_open_mpi_binding(r);
    /* Version 5 holds back an incomplete line of stdout, and may then print it on stderr. */
    if (five && !request_option(p->request, "*output* xml* merge-std*"))
        add_option(r, "--output", ":raw");
    if (p->survives) command_add(r->options, "--enable-recovery");
    /* Without it version 5 ends all ranks when a TCP connection breaks. */
    if (p->survives && five) add_option(r, "--with-ft", "ulfm");
    add_hosts(r);
    add_open_mpi_network(r, five);
    add_open_mpi_variables(r);
}

/* ---- Hydra ---- */

/* It passes the environment on, allows root, and oversubscribes by itself.  Its proxies connect to
 * the address of -localhost; -iface would impose this host's device name on all. */
static void render_hydra(const rendering *r)
{
    const launch_plan *p = r->plan;

    if (p->binding == BINDING_DOMAINS && p->is_placed) {
        command_add(r->options, "-ppn");
        command_add(r->options, "%zu", p->placement.ranks);
    }
    if (p->binding == BINDING_CORES) {
        command_add(r->options, "-bind-to");
        command_add(r->options, "core:%zu", p->threads);
    } else if (p->binding == BINDING_DOMAINS ||
               (p->binding == BINDING_NONE && !p->is_placed)) {
        add_option(r, "-bind-to", "none");
    }
    add_hosts(r);
    if (p->request->sync) add_option(r, "-wdir", "/"); /* see sync_rank_command */
    if (p->network.address[0]) add_option(r, "-localhost", p->network.address);
    for (size_t i = 0; i < p->variables.count; i++) {
        const char *word = p->variables.words[i], *equals = strchr(word, '=');

        if (!equals) continue;
        command_add(r->options, "-genv");
        command_add(r->options, "%.*s", (int)(equals - word), word);
        command_add(r->options, "%s", equals + 1);
    }
}

/* ---- the command ---- */

/* Whether the rendering has its own form of an option of the user's. */
static bool is_replaced(const launch_plan *p, const mpirun_option *o)
{
    if (p->launcher.kind == LAUNCHER_OTHER) return false;
    if (word_is_option(o->words[0], HOST_OPTIONS)) return p->hosts.needs_list;
    if (word_is_option(o->words[0], HOST_FILE_OPTIONS " default-hostfile"))
        return p->hosts.needs_list && p->hosts.file[0];
    if (word_is_option(o->words[0], SHELL_OPTIONS)) return p->uses_proxy;
    if (word_is_option(o->words[0], "launcher bootstrap"))
        return p->uses_proxy && strcmp(o->value, "ssh") == 0;
    if (!word_is_option(o->words[0], PARAMETER_OPTIONS)) return false;
    return strcmp(o->value, "mca_base_env_list") == 0 ||
           (p->uses_proxy &&
            word_matches(o->value, SHELL_PARAMETERS " " SHELL_ARGUMENT_PARAMETERS));
}

tally_status plan_render(const launch_plan *p, command_line *command)
{
    SCOPED_COMMAND variables = {0};
    SCOPED_COMMAND options = {0};
    const rendering r = {p, &variables, &options};

    command_add(&options, "%s", p->launcher.command);
    if (p->ranks) command_add(&options, "-n");
    if (p->ranks) command_add(&options, "%" PRIu64, p->ranks);
    if (launcher_is_open_mpi(&p->launcher))
        render_open_mpi(&r);
    else if (p->launcher.kind == LAUNCHER_HYDRA)
        render_hydra(&r);
    else
        export_values(&r); /* most launchers pass their environment on */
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

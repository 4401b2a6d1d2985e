/* describe.c — a plan in words. */

#include "cli/launch/describe.h"

#include "base/text.h"
#include "cli/sync/sync.h"

#include <inttypes.h>

/* The setting that overrides a rank's share of the cores, or NULL. */
static const char *thread_setting(const launch_plan *p)
{
    const launch_request *r = p->request;

    for (size_t i = 1; r->is_tally && i < r->program.count; i++)
        if (word_is_option(r->program.words[i], "threads")) return "--threads";
    for (size_t i = 0; i < r->option_count; i++)
        if (word_matches(r->options[i].value, "OMP_NUM_THREADS* OPENBLAS_NUM_THREADS*"))
            return r->options[i].value;
    if (variable_text("OPENBLAS_NUM_THREADS")) return "OPENBLAS_NUM_THREADS";
    return variable_text("OMP_NUM_THREADS") ? "OMP_NUM_THREADS" : NULL;
}

void describe_placement(FILE *out, const launch_plan *p)
{
    const tally_placement *a = &p->placement;
    const char *setting = thread_setting(p);

    fprintf(out, "%zu rank%s of %zu core%s on a host, ", a->ranks,
            tally_text_plural(a->ranks), a->threads, tally_text_plural(a->threads));
    if (a->domain)
        fprintf(out, "one rank per %s", a->domain);
    else
        fputs(a->is_limited ? "within its CPU quota" : "across its unequal domains",
              out);
    if (a->slow_cores)
        fprintf(out, "; %zu efficiency core%s left out", a->slow_cores,
                tally_text_plural(a->slow_cores));
    if (setting) fprintf(out, "; %s sets the number of threads", setting);
    fputc('\n', out);
}

static void describe_hosts(const launch_plan *p)
{
    const allocation *a = &p->hosts;
    TALLY_SCOPED_STRBUF shell = {0};

    if (a->source)
        printf("hosts        from %s\n", a->source);
    else
        printf("hosts        this one, with %zu core%s\n", p->cores,
               tally_text_plural(p->cores));
    for (size_t i = 0; i < a->list.count; i++) {
        printf("             %s", a->list.hosts[i].name);
        if (a->list.hosts[i].slots) printf(" slots=%" PRIu64, a->list.hosts[i].slots);
        putchar('\n');
    }
    if (!a->is_complete) puts("             the full list is known only at the start");
    if (p->has_remote && (p->uses_proxy || !allocation_in_slurm()))
        printf("shell        %s\n", command_quote(&p->shell.command, &shell));
}

static void describe_ranks(const launch_plan *p)
{
    static const char *const bindings[] = {"none", "each rank to its own cores",
                                           "by -n auto",
                                           "by mpirun's options or parameters"};
    const char *setting = thread_setting(p);

    fputs("ranks        ", stdout);
    if (p->binding == BINDING_DOMAINS)
        describe_placement(stdout, p);
    else if (p->ranks)
        printf("%" PRIu64 "\n", p->ranks);
    else
        puts("one for each slot, unless mpirun's options say otherwise");
    if (setting)
        printf("threads      by %s\n", setting);
    else if (p->threads)
        printf("threads      %zu\n", p->threads);
    else
        puts("threads      each rank's share of its host's cores");
    printf("binding      %s\n", bindings[p->binding]);
}

static const char *describe_network(const launch_network *n)
{
    if (n->selection[0]) return n->selection;
    if (n->is_configured) return "by mpirun's options or parameters";
    return n->peers[0] ? "that of each host's routes to the others"
                       : "any but Docker's bridge and bridges without ports";
}

void describe_plan(const launch_plan *p)
{
    static const char *const kinds[] = {
        "none", "Open MPI 4", "Open MPI 5", "Hydra", "Intel MPI", "srun", "unknown"};
    TALLY_SCOPED_STRBUF variables = {0};

    printf("launcher     %s\n", kinds[p->launcher.kind]);
    describe_hosts(p);
    describe_ranks(p);
    if (p->has_remote || p->request->interface)
        printf("interface    %s\n", describe_network(&p->network));
    if (p->sync) sync_describe(p->sync);
    printf("environment  %s\n", command_quote(&p->variables, &variables));
}

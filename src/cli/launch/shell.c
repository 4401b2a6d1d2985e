/* shell.c — the remote shell, by which the launcher and mpirun reach other hosts. */

#include "cli/launch/shell.h"

#include "cli/elastic/roles.h"
#include "cli/launch/remote/credentials.h"
#include "cli/launch/remote/proxy.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Open MPI takes the first that exists of alternatives such as "ssh : rsh". */
static void add_first_alternative(command_line *c, const char *text)
{
    SCOPED_COMMAND all = {0};
    char path[TALLY_PATH_MOST];

    command_add_parsed(&all, text);
    for (size_t i = 0; i < all.count; i++)
        if (strcmp(all.words[i], ":") != 0)
            command_add(c, "%s", all.words[i]);
        else if (c->count && program_find(c->words[0], path))
            return;
        else
            command_close(c);
}

/* The names of Hydra's variables. */
typedef struct hydra_names {
    const char *method, *program, *arguments;
} hydra_names;

static hydra_names names_of(const mpi_launcher *l)
{
    if (l->kind == LAUNCHER_INTEL)
        return (hydra_names){"I_MPI_HYDRA_BOOTSTRAP", "I_MPI_HYDRA_BOOTSTRAP_EXEC",
                             "I_MPI_HYDRA_BOOTSTRAP_EXEC_EXTRA_ARGS"};
    return (hydra_names){"HYDRA_LAUNCHER", "HYDRA_LAUNCHER_EXEC",
                         "HYDRA_LAUNCHER_EXTRA_ARGS"};
}

static const char *find_program(const mpi_launcher *l, char *buffer)
{
    const char *option = request_option(l->request, SHELL_OPTIONS);

    if (l->request->remote_shell) return l->request->remote_shell;
    if (option) return option;
    if (launcher_is_hydra(l) && variable_text(names_of(l).program))
        return variable_text(names_of(l).program);
    return launcher_parameter(l, SHELL_PARAMETERS, buffer) ? buffer : NULL;
}

static const char *find_arguments(const mpi_launcher *l, char *buffer)
{
    if (getenv(ELASTIC_LAUNCH)) return NULL; /* the supervisor has added them */
    if (launcher_is_hydra(l)) {
        const char *text = variable_text(names_of(l).arguments);

        /* Slurm 23.11 and later set this one, for srun. */
        return text && strcmp(text, "--external-launcher") != 0 ? text : NULL;
    }
    return launcher_parameter(l, SHELL_ARGUMENT_PARAMETERS, buffer) ? buffer : NULL;
}

tally_status shell_choose(remote_shell *s, const mpi_launcher *l)
{
    char buffer[TALLY_PATH_MOST];
    const char *text = find_program(l, buffer);

    *s = (remote_shell){.launcher = l};
    if (text) add_first_alternative(&s->command, text);
    s->is_chosen = s->command.count > 0;
    if (!s->is_chosen) command_add(&s->command, "ssh");
    text = find_arguments(l, buffer);
    if (text) command_add_parsed(&s->command, text);
    s->has_arguments = text != NULL;
    s->is_ssh = s->command.count && word_matches(s->command.words[0], "ssh */ssh");
    return tally_arena_check(&s->command.memory, "the remote shell");
}

/* Of an option that is given twice, ssh takes the first. */
void shell_command(const remote_shell *s, const char *host, const char *ssh_options,
                   command_line *c)
{
    credentials_withhold(s->launcher, c);
    command_add_all(c, s->command.words, s->command.count);
    if (s->is_ssh && ssh_options) command_add_parsed(c, ssh_options);
    if (s->is_ssh) command_add_split(c, "-T -x -o BatchMode=yes " SSH_OPTIONS);
    if (host) command_add(c, "%s", host);
}

bool shell_must_quote(const mpi_launcher *l, char *prefix)
{
    TALLY_SCOPED char *path = realpath(l->prefix, NULL);

    return path && strpbrk(path, " \t\"'`$&|;<>()[]{}*?\\") &&
           !tally_path(prefix, "%s", path);
}

/* Open MPI's daemons insist that the program exists on their hosts too, so it is env. */
void shell_proxy_variables(const remote_shell *s, const mpi_launcher *l,
                           const host_list *hosts, command_line *variables)
{
    const char *prefix =
        l->kind == LAUNCHER_OPEN_MPI_5 ? "PRTE_MCA_plm_ssh" : "OMPI_MCA_plm_rsh";
    const char *tally = l->request->tally;
    SCOPED_COMMAND command = {0};
    SCOPED_COMMAND logins = {0};
    TALLY_SCOPED_STRBUF text = {0};
    char link[TALLY_PATH_MOST];

    shell_command(s, NULL, NULL, &command);
    command_add(variables, PROXY_COMMAND "=%s", command_quote(&command, &text));
    for (size_t i = 0; i < hosts->count; i++)
        if (strchr(hosts->hosts[i].name, '@'))
            command_add(&logins, "%s", hosts->hosts[i].name);
    tally_strbuf_close(&text);
    if (logins.count)
        command_add(variables, PROXY_LOGINS "=%s", command_quote(&logins, &text));
    if (shell_must_quote(l, link)) command_add(variables, PROXY_PREFIX "=%s", link);
    if (strpbrk(tally, " =") &&
        !tally_path(link, "/proc/%d/exe",
                    (int)(getenv(ELASTIC_LAUNCH) ? getppid() : getpid())))
        tally = link;
    if (launcher_is_hydra(l)) {
        const hydra_names names = names_of(l);

        command_add(variables, PROXY_HYDRA "=1");
        /* For ssh, Hydra would put -x before the arguments. */
        command_add(variables, "%s=rsh", names.method);
        command_add(variables, "%s=/usr/bin/env", names.program);
        command_add(variables, "%s=%s launch --shell", names.arguments, tally);
        /* Beyond 16 hosts, these would start each other. */
        if (l->kind == LAUNCHER_INTEL)
            command_add(variables, "I_MPI_HYDRA_BRANCH_COUNT=0");
        return;
    }
    /* In a job, Open MPI prefers the scheduler's own way to start its daemons. */
    if (l->request->remote_shell &&
        (getenv("SLURM_JOB_ID") || getenv("PBS_JOBID") || getenv("LSB_JOBID")))
        command_add(variables, l->kind == LAUNCHER_OPEN_MPI_5 ? "PRTE_MCA_plm=ssh"
                                                              : "OMPI_MCA_plm=rsh");
    command_add(variables, "%s_agent=env", prefix);
    command_add(variables, "%s_args=%s launch --shell", prefix, tally);
    command_add(variables, "%s_no_tree_spawn=1", prefix);
}

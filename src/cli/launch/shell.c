/* shell.c — the remote shell, by which the launcher and mpirun reach other hosts.
 *
 * Open MPI splits the shell's command at colons and blanks, and version 4 cuts USER@10.0.0.2 at
 * the first dot.  It does not quote the path of its daemon.  Where that matters mpirun calls a
 * proxy, `tally launch --shell`, which takes the command, the users and that path from its
 * environment.  It also raises the limit of open files for Hydra's daemon, which has no setting for that. */

#include "cli/launch/shell.h"

#include "cli/elastic/roles.h"
#include "cli/sync/sync.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PROXY_COMMAND "TALLY_LAUNCH_SHELL"
#define PROXY_LOGINS  "TALLY_LAUNCH_LOGINS"
#define PROXY_PREFIX  "TALLY_LAUNCH_PREFIX"
#define PROXY_HYDRA   "TALLY_LAUNCH_HYDRA"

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

    *s = (remote_shell){0};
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

/* Blocks SIGTERM in the remote shell and, where env can, in MPI's daemon, which would kill the
 * ranks of an elastic job before they have saved.  first: the index of the remote command. */
static void protect_daemon(command_line *c, size_t first)
{
    static const char script[] =
        "run=\"env --block-signal=TERM bash --norc -c\"; "
        "case $SHELL in *csh) ;; *) $run : 2>/dev/null && exec $run \"$0\" ;; esac; "
        "exec \"${SHELL:-sh}\" -c \"$0\"";
    SCOPED_COMMAND outer = {0};
    TALLY_SCOPED_STRBUF inner = {0};
    TALLY_SCOPED_STRBUF text = {0};

    for (size_t i = first; i < c->count; i++) {
        tally_strbuf_add_text(&inner, " ");
        tally_strbuf_add_text(&inner, c->words[i]);
    }
    command_add_split(&outer, "sh -c");
    command_add(&outer, "%s", script);
    command_add(&outer, "%s", tally_strbuf_text(&inner).at);
    while (c->count > first)
        c->words[--c->count] = NULL;
    command_add(c, "%s", command_quote(&outer, &text));
    child_mask_sigterm(SIG_BLOCK);
}

/* Appends a word of mpirun's remote command, and quotes the prefix wherever mpirun has not. */
static void add_remote_word(command_line *c, const char *word, const char *prefix)
{
    TALLY_SCOPED_STRBUF text = {0};

    for (bool is_quoted = false; *word;)
        if (prefix && !is_quoted && strncmp(word, prefix, strlen(prefix)) == 0) {
            /* --sync looks for the prefix, which an escaped apostrophe would hide. */
            const bool expands = strpbrk(prefix, "\"`$\\") != NULL;

            tally_strbuf_add_text(&text, expands ? "'" : "\"");
            tally_strbuf_add_replacing(&text, tally_passage_of(prefix), "'",
                                       expands ? "'\\''" : "'");
            tally_strbuf_add_text(&text, expands ? "'" : "\"");
            word += strlen(prefix);
        } else {
            is_quoted ^= *word == '"';
            tally_strbuf_add(&text, word++, 1);
        }
    command_add(c, "%s", text.n ? (const char *)text.at : "");
    c->memory.failed |= text.failed;
}

tally_status shell_proxy(size_t count, char *const *words)
{
    const char *shell = getenv(PROXY_COMMAND), *users = getenv(PROXY_LOGINS);
    SCOPED_COMMAND command = {0};
    SCOPED_COMMAND logins = {0};
    size_t at = 0;

    while (at < count && words[at][0] == '-')
        at++;
    if (!shell || at == count)
        return TALLY_FAIL(OPTION, "--shell is internal; did you mean --remote-shell?");
    const char *host = words[at];

    command_add_parsed(&logins, users ? users : "");
    for (size_t i = 0; i < logins.count; i++)
        if (strcmp(host_without_user(logins.words[i]), host) == 0)
            host = logins.words[i];
    command_add_parsed(&command, shell);
    command_add(&command, "%s", host);
    const size_t first = command.count;

    if (getenv(PROXY_HYDRA))
        command_add(&command, "sh -c 'ulimit -Sn \"$(ulimit -Hn)\"; exec \"$@\"' sh");
    while (++at < count)
        add_remote_word(&command, words[at], variable_text(PROXY_PREFIX));
    sync_translate(&command, first);
    if (getenv(ELASTIC_LAUNCH)) protect_daemon(&command, first);
    sync_redirect(&command, first);
    TALLY_TRY(tally_arena_check(&command.memory, "the remote shell"));
    /* What a login prints is not the job's output. */
    dup2(STDERR_FILENO, STDOUT_FILENO);
    program_exec(command.words);
}

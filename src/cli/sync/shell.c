/* shell.c — runs commands in the job's folder on another host.
 *
 * mpirun and the supervisor know only this host's paths.  Their remote commands get a prologue,
 * which replaces the paths of Tally and MPI.  The ranks inherit its variables
 * from MPI's daemon, and translate their own arguments (rank.c). */

#include "cli/elastic/roles.h"
#include "cli/sync/job.h"
#include "data/blocks/replay.h"
#include "model/pretrained/hub/hub.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* Environment variables on the launching host: */
#define PROLOGUE       "TALLY_LAUNCH_SYNC_PROLOGUE"
#define LOCAL_PROLOGUE "TALLY_LAUNCH_SYNC_LOCAL"
#define REPLACED                                                                       \
    "TALLY_LAUNCH_SYNC_REPLACED" /* the prefix of MPI, or else Tally's path */

#define PATH_MARK "@TALLY_SYNC_PATH@"
#define LOGIN_END "@tally-sync-begins"

enum { LOGIN_MS = 90000 };

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value ? value : "";
}

/* ---- the launching host ---- */

/* NAME=PREFIX'value'; the prefix is an expression of sh. */
static void assign(tally_strbuf *script, const char *name, const char *prefix,
                   const char *value)
{
    tally_strbuf_add_text(script, name);
    tally_strbuf_add_text(script, "=");
    tally_strbuf_add_text(script, prefix);
    sync_quote(script, value);
    tally_strbuf_add_text(script, ";");
}

static void assign_mirrored(tally_strbuf *script, const char *name, const char *path)
{
    assign(script, name, *path == '/' ? "$TALLY_SYNC_ROOT" : "", path);
}

/* The hosts must divide the data into the same blocks. */
static void export_replay(tally_strbuf *script, const sync_job *job)
{
    static const char *const names[] = {"TALLY_CACHE_MIN", "TALLY_BLOCK_BYTES", NULL};

    assign_mirrored(script, TALLY_DATA_REPLAY, job->parts.folder);
    for (const char *const *name = names; *name; name++)
        if (*variable(*name)) assign(script, *name, "", variable(*name));
}

static void assign_places(tally_strbuf *script, const sync_job *job)
{
    char hub[TALLY_PATH_MOST];

    assign_mirrored(script, "TALLY_SYNC_DIRECTORY", job->directory);
    if (!job->inputs.is_tally) return;
    assign_mirrored(script, "TALLY_SYNC_HOME", variable("HOME"));
    if (!tally_hub_cache(hub)) assign_mirrored(script, "TALLY_SYNC_HUB", hub);
}

/* The ranks of this host use the folder of relaunch/local_mirror.c once it exists. */
static tally_status export_local_mirror(const sync_job *job)
{
    TALLY_SCOPED_STRBUF script = {0};

    assign(&script, "tally_job", "", job->record.path);
    tally_strbuf_add_text(
        &script,
        "if [ -d \"$tally_job/root\" ]; then set -a; TALLY_SYNC_ROOT=$(cd \"$tally_job/root\" && pwd -P);");
    assign(&script, "TALLY_SYNC_PROGRAM", "", job->installation.tally);
    assign_places(&script, job);
    tally_strbuf_add_text(&script, "fi");
    TALLY_TRY(tally_strbuf_status(&script));
    setenv(LOCAL_PROLOGUE, script.at, 1);
    return TALLY_OK;
}

tally_status sync_export(const sync_job *job)
{
    const sync_installation *in = &job->installation;
    const char *replaced = *in->mpi_prefix ? in->mpi_prefix : in->tally;
    const size_t n = strlen(in->base);
    TALLY_SCOPED_STRBUF script = {0};

    assign(&script, "cache", SYNC_CACHES, record_text(&job->record, "cache"));
    tally_strbuf_add_text(&script, "cache=$(cd \"$cache\" && pwd -P);");
    assign(&script, "job", "$cache/jobs/", job->record.id);
    tally_strbuf_add_text(
        &script,
        "set -a; TALLY_SYNC_ROOT=$job/root TALLY_SYNC_CACHES=$cache/caches "
        "TALLY_SYNC_IN_PLACE=$job/in-place.$(uname -n) "
        "TALLY_SYNC_PYTHON=$(readlink \"$job/python.$(uname -n)\"); case $SHELL in *csh | *fish) SHELL=/bin/sh; esac;");
    assign(&script, "TALLY_SYNC_BASE", "", in->base);
    assign(&script, "TALLY_SYNC_INSTALLATION", "$cache/installations/", in->name);
    assign(&script, "TALLY_SYNC_PROGRAM", "$TALLY_SYNC_INSTALLATION", in->tally + n);
    assign(&script, "TALLY_SYNC_IMPORTS", "", job->python_path);
    assign_places(&script, job);
    if (job->parts.omitted) export_replay(&script, job);
    if (!job->inputs.is_tally && *in->packages)
        assign(&script, "TALLY_SYNC_PACKAGES", "$TALLY_SYNC_INSTALLATION",
               in->packages + n);
    if (job->inputs.is_python)
        assign(&script, "TALLY_SYNC_INTERPRETER", "", *job->inputs.program);
    if (*in->mpi_prefix)
        tally_strbuf_add_text(
            &script,
            "OPAL_PREFIX=$TALLY_SYNC_INSTALLATION; TALLY_SYNC_MPI=$OPAL_PREFIX "
            "PRTE_PREFIX=$OPAL_PREFIX PMIX_PREFIX=$OPAL_PREFIX PATH=$OPAL_PREFIX/bin:$PATH;");
    tally_strbuf_add_text(&script, "set +a;");
    assign(&script, "copy", "$TALLY_SYNC_INSTALLATION", replaced + n);
    tally_strbuf_add_text(&script,
                          "exec sh -c \"$(printf %b \"$1\" | sed \"s|" PATH_MARK
                          "|$copy|g\")\"");
    TALLY_TRY(tally_strbuf_status(&script));
    setenv(PROLOGUE, script.at, 1);
    setenv(REPLACED, replaced, 1);
    return export_local_mirror(job);
}

/* The length of the path at the start of a text, where its apostrophes may be escaped; or 0. */
static size_t match_path(const char *text, const char *path)
{
    size_t n = 0;

    for (; *path; path++) {
        if (text[n] != *path) return 0;
        n += strncmp(text + n, "'\\''", 4) == 0 ? 4 : 1;
    }
    return n;
}

static void mark_installation(tally_strbuf *command, const char *word)
{
    static const char separators[] = " =:;'\"()";

    for (const char *at = word; *at;) {
        const size_t n = at == word || strchr(separators, at[-1])
                             ? match_path(at, variable(REPLACED))
                             : 0;

        if (n && (at[n] == '/' || strchr(separators, at[n]))) {
            tally_strbuf_add_text(command, PATH_MARK);
            at += n;
        } else {
            tally_strbuf_add(command, at++, 1);
        }
    }
    tally_strbuf_add_text(command, " ");
}

/* If the user's shell here is csh, Open MPI sets its daemon's variables in that syntax.  Appends
 * such a statement for sh, and returns false for any other. */
static bool translate_csh(const char *statement, tally_strbuf *to)
{
    char name[64] = "PATH", value[TALLY_PATH_MOST], text[2 * TALLY_PATH_MOST];

    if (sscanf(statement, " if ( $?%63s == 1 %1[)]", text, value) == 2) return true;
    const bool is_path = sscanf(statement, " set path = ( %4095[^$;]", value) == 1;
    const bool prepends =
        is_path ||
        sscanf(statement, " if ( $?%*s == 0 ) setenv %63s %4095[^;]", name, value) == 2;

    if (!prepends && sscanf(statement, " setenv %63s %4095[^;]", name, value) != 2)
        return false;
    for (size_t n = strlen(value); n && value[n - 1] == ' ';)
        value[--n] = '\0';
    if (prepends)
        snprintf(text, sizeof text, "%s=%s${%s:+:$%s}; export %s;", name, value, name,
                 name, name);
    else
        snprintf(text, sizeof text, "export %s=%s;", name, value);
    tally_strbuf_add_text(to, text);
    return true;
}

void sync_translate(command_line *c, size_t first)
{
    TALLY_SCOPED_STRBUF marked = {0}, variables = {0};

    if (!*variable(PROLOGUE)) return;
    for (size_t i = first; i < c->count; i++) {
        mark_installation(&marked, c->words[i]);
        c->words[i] = NULL;
    }
    c->count = first;
    const char *rest = tally_strbuf_text(&marked).at;

    while (strchr(rest, ';') && translate_csh(rest, &variables))
        rest = strchr(rest, ';') + 1;
    command_add(c, "%s%s", tally_strbuf_text(&variables).at, rest);
    c->memory.failed |= marked.failed || variables.failed;
}

/* With the escapes, sh, csh and fish read the line alike. */
void sync_redirect(command_line *c, size_t first)
{
    TALLY_SCOPED_STRBUF prologue = {0}, command = {0};

    sync_translate(c, first);
    if (!*variable(PROLOGUE) || c->memory.failed) return;
    sync_escape(&prologue, variable(PROLOGUE));
    sync_escape(&command, c->words[--c->count]);
    command_add(c, "exec sh -c 'eval \"$(printf %%b \"$0\")\"' '%s' '%s'",
                tally_strbuf_text(&prologue).at, tally_strbuf_text(&command).at);
    c->memory.failed |= prologue.failed || command.failed;
}

/* MPICH starts all ranks in /, since it insists on a directory that every host has. */
void sync_rank_command(command_line *c, bool trains)
{
    char here[TALLY_PATH_MOST];

    command_add_split(c, "/bin/sh -c");
    command_add(
        c,
        "export TALLY_SYNC_RANK=%s; "
        "%s[ -z \"$TALLY_SYNC_ROOT\" ] || exec \"$TALLY_SYNC_PROGRAM\" launch --sync-rank \"$@\"; cd \"$0\" && exec \"$@\"",
        trains ? "train" : "other",
        getenv(ELASTIC_LAUNCH)
            ? "[ -n \"$TALLY_SYNC_ROOT\" ] || eval \"$" LOCAL_PROLOGUE "\"; "
            : "");
    command_add(c, "%s", getcwd(here, sizeof here) ? here : ".");
}

/* ---- rsync's connection, which the output of a login script would corrupt ---- */

static bool skip_login(int from)
{
    static const char end[] = LOGIN_END "\n";
    char c;

    for (size_t matched = 0; end[matched];
         matched = c == end[matched] ? matched + 1 : c == *end)
        if (poll(&(struct pollfd){from, POLLIN}, 1, LOGIN_MS) != 1 ||
            read(from, &c, 1) != 1)
            return false;
    return true;
}

static bool relay(int from)
{
    char bytes[1 << 16];

    fcntl(STDOUT_FILENO, F_SETFL, 0); /* rsync has made it non-blocking */
    for (ssize_t n; (n = read(from, bytes, sizeof bytes)) > 0;)
        if (fwrite(bytes, (size_t)n, 1, stdout) != 1 || fflush(stdout) != 0)
            return false;
    return true;
}

/* words: the host, rsync's name for it, and the command. */
tally_status sync_pipe(char *const *words, int *code)
{
    SCOPED_COMMAND c = {0};
    int ends[2], result = 0;

    if (!words[0] || !words[1] || !*variable(SYNC_REMOTE_SHELL))
        return TALLY_FAIL(OPTION, "--sync-pipe is internal; use tally launch --sync");
    sync_add_connection(&c, words[0]);
    command_add(&c, "echo " LOGIN_END ";");
    for (words += 2; *words; words++)
        command_add(&c, "%s", *words);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    const pid_t pid = pipe2(ends, O_CLOEXEC) == 0 ? fork() : -1;

    if (pid < 0)
        return TALLY_FAIL(MEMORY, "cannot start a process: %s", strerror(errno));
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        dup2(ends[1], STDOUT_FILENO);
        TALLY_TRY(tally_arena_check(&c.memory, "a command"));
        program_exec(c.words);
    }
    close(ends[1]);
    close(STDIN_FILENO);
    if (!skip_login(ends[0]) || !relay(ends[0])) kill(pid, SIGKILL);
    waitpid(pid, &result, 0);
    *code = WIFEXITED(result) ? WEXITSTATUS(result) : 255;
    return TALLY_OK;
}

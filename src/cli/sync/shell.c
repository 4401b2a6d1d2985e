/* shell.c — runs commands in the mirror of another host.
 *
 * mpirun and the supervisor know only this host's paths.  Their remote commands get a prologue,
 * which puts the mirror's root before the paths of Tally and MPI.  The ranks inherit its variables
 * from MPI's daemon, and translate their own arguments. */

#include "base/mirror.h"
#include "cli/sync/job.h"
#include "run/weights/hub.h"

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

/* On the launching host: */
#define PROLOGUE     "TALLY_LAUNCH_SYNC_PROLOGUE" /* a script that runs $1 in the mirror */
#define INSTALLATION "TALLY_LAUNCH_SYNC_INSTALLATION"

#define ROOT_MARK "@TALLY_SYNC_ROOT@"
#define LOGIN_END "@tally-sync-begins"

enum { LOGIN_MS = 90000 };

static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value ? value : "";
}

/* ---- the launching host ---- */

static void export_path(tally_strbuf *script, const char *name, const char *path)
{
    if (!*path) return;
    tally_strbuf_add_text(script, name);
    tally_strbuf_add_text(script, *path == '/' ? "=$TALLY_SYNC_ROOT" : "=");
    sync_quote(script, path);
    tally_strbuf_add_text(script, "; ");
}

/* The script is a single line, since csh may be the login shell. */
tally_status sync_export(const sync_job *job)
{
    const sync_installation *in = &job->installation;
    TALLY_SCOPED_STRBUF script = {0};
    char text[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(
        text,
        "set -a; TALLY_SYNC_ROOT=%s/root; TALLY_SYNC_PYTHON=$(readlink %s/python.%s); ",
        job->cache, job->cache, job->key));
    tally_strbuf_add_text(&script, text);
    if (getcwd(text, sizeof text)) export_path(&script, "TALLY_SYNC_DIRECTORY", text);
    if (job->inputs.is_tally) {
        export_path(&script, "TALLY_SYNC_HOME", variable("HOME"));
        if (!tally_hub_cache(text)) export_path(&script, "TALLY_SYNC_HUB", text);
    } else {
        export_path(&script, "TALLY_SYNC_PACKAGES", in->packages);
    }
    if (job->inputs.is_python)
        export_path(&script, "TALLY_SYNC_INTERPRETER", *job->inputs.program);
    export_path(&script, "OPAL_PREFIX", in->mpi_prefix);
    if (*in->mpi_prefix)
        tally_strbuf_add_text(
            &script,
            "PRTE_PREFIX=$OPAL_PREFIX PMIX_PREFIX=$OPAL_PREFIX PATH=$OPAL_PREFIX/bin:$PATH; ");
    tally_strbuf_add_text(&script,
                          "set +a; exec sh -c \"$(printf %s \"$1\" | sed \"s|" ROOT_MARK
                          "|$TALLY_SYNC_ROOT|g\")\"");
    TALLY_TRY(tally_strbuf_status(&script));
    setenv(PROLOGUE, script.at, 1);
    setenv(INSTALLATION, *in->mpi_prefix ? in->mpi_prefix : in->tally, 1);
    return TALLY_OK;
}

static tally_status execute(const command_line *c)
{
    TALLY_TRY(tally_arena_check(&c->memory, "a command"));
    program_exec(c->words);
}

static void mark_installation(tally_strbuf *command, const char *word)
{
    static const char separators[] = " =:;'\"()";
    const char *path = variable(INSTALLATION);
    const size_t n = strlen(path);

    for (const char *at = word; *at; at++) {
        if ((at == word || strchr(separators, at[-1])) && strncmp(at, path, n) == 0 &&
            (at[n] == '/' || strchr(separators, at[n])))
            tally_strbuf_add_text(command, ROOT_MARK);
        tally_strbuf_add(command, at, 1);
    }
    tally_strbuf_add_text(command, " ");
}

void sync_redirect(command_line *c, size_t first)
{
    TALLY_SCOPED_STRBUF command = {0}, line = {0};

    if (!*variable(PROLOGUE)) return;
    for (size_t i = first; i < c->count; i++) {
        mark_installation(&command, c->words[i]);
        c->words[i] = NULL;
    }
    c->count = first;
    sync_call(&line, "exec sh -c", variable(PROLOGUE), "sh",
              tally_strbuf_text(&command).at, NULL);
    command_add(c, "%s", tally_strbuf_text(&line).at);
    c->memory.failed |= command.failed || line.failed;
}

void sync_rank_command(command_line *c, const char *tally)
{
    command_add_split(c, "/bin/sh -c");
    command_add(
        c, "exec ${TALLY_SYNC_ROOT:+\"$TALLY_SYNC_ROOT$0\" launch --sync-rank} \"$@\"");
    command_add(c, "%s", tally);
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

    if (!words[0] || !words[1] || !*variable(REMOTE_SHELL))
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
        return execute(&c);
    }
    close(ends[1]);
    close(STDIN_FILENO);
    if (!skip_login(ends[0]) || !relay(ends[0])) kill(pid, SIGKILL);
    waitpid(pid, &result, 0);
    *code = WIFEXITED(result) ? WEXITSTATUS(result) : 255;
    return TALLY_OK;
}

/* ---- a rank ---- */

/* What only the host itself has, such as /usr/bin/env, stays. */
static const char *translate(const char *path, char buffer[TALLY_PATH_MOST])
{
    const char *mirrored = tally_mirror_path(path, buffer);

    return tally_file_exists(mirrored) || !tally_file_exists(path) ? mirrored : path;
}

static void set_from(const char *name, const char *source)
{
    if (*variable(source)) setenv(name, variable(source), 1);
}

/* Tally's HOME is in the mirror, for ~ in a run file and for its cache of images. */
static tally_status translate_variables(void)
{
    static const char *const paths[] = {
        "OPAL_PREFIX",       "PMIX_PREFIX",    "PRTE_PREFIX",
        "TALLY_MPI_LIBRARY", "XDG_CACHE_HOME", "HF_HOME",
        "HF_HUB_CACHE",      "TORCH_HOME",     NULL};
    char path[TALLY_PATH_MOST];

    for (const char *const *name = paths; *name; name++)
        if (*variable(*name)) setenv(*name, translate(variable(*name), path), 1);
    TALLY_TRY(tally_path(path, "%s/.local", variable("HOME")));
    setenv("PYTHONUSERBASE", path, 0);
    if (*variable("TALLY_SYNC_HOME")) unsetenv("XDG_CACHE_HOME");
    set_from("HOME", "TALLY_SYNC_HOME");
    set_from("HF_HUB_CACHE", "TALLY_SYNC_HUB");
    set_from("TALLY_PYTHON", "TALLY_SYNC_PYTHON");
    set_from("PWD", "TALLY_SYNC_DIRECTORY");
    if (!*variable("TALLY_SYNC_PACKAGES")) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s%s%s", variable("TALLY_SYNC_PACKAGES"),
                         *variable("PYTHONPATH") ? ":" : "", variable("PYTHONPATH")));
    setenv("PYTHONPATH", path, 1);
    return TALLY_OK;
}

tally_status sync_rank(char *const *words)
{
    const char *interpreter = tally_mirror_original(getenv("TALLY_SYNC_INTERPRETER")),
               *directory = getenv("TALLY_SYNC_DIRECTORY");
    SCOPED_COMMAND c = {0};
    char path[TALLY_PATH_MOST];

    if (!directory || !*words)
        return TALLY_FAIL(OPTION, "--sync-rank is internal; use tally launch --sync");
    if (chdir(directory) != 0)
        return TALLY_FAIL(FILE, "cannot enter %s: %s", directory, strerror(errno));
    for (; *words; words++) {
        const char *equals = **words == '-' ? strchr(*words, '=') : NULL,
                   *value = equals ? equals + 1 : *words;

        if (interpreter && strcmp(*words, interpreter) == 0)
            command_add(&c, "%s", variable("TALLY_SYNC_PYTHON"));
        else
            command_add(&c, "%.*s%s", (int)(value - *words), *words,
                        translate(value, path));
    }
    TALLY_TRY(translate_variables());
    return execute(&c);
}

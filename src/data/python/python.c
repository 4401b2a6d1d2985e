/* python.c — starts a script in a child process, and exchanges lines of JSON with it.
 *
 * The child's standard input is a socket, which unlike a pipe can be written without
 * SIGPIPE.  Whatever the child prints goes to standard error. */

#include "data/python/python.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/status.h"
#include "data/io/file.h"
#include "data/json.h"

#include <dlfcn.h>
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { REPLY_BYTES_MAX = 1 << 30, READ_BYTES = 1 << 16 };

/* ---- the process ---- */

/* Returns the child's wait status. */
static int end_child(tally_python *p)
{
    int how = 0;

    shutdown(p->socket, SHUT_RDWR); /* also if a fork of this process holds it */
    close(p->socket);
    while (waitpid(p->child, &how, 0) < 0 && errno == EINTR)
        continue;
    p->child = 0;
    return how;
}

void tally_python_close(tally_python *p)
{
    if (p->child) end_child(p);
    tally_strbuf_close(&p->line);
    *p = (tally_python){0};
}

static tally_status fail_ended(tally_python *p)
{
    const int how = end_child(p);

    if (WIFSIGNALED(how) && WTERMSIG(how) == SIGPROF)
        return TALLY_FAIL(UNSUPPORTED, "%s was stopped at its limit of CPU time",
                          p->script->package);
    return TALLY_FAIL(UNSUPPORTED, "the Python process for %s ended with %s %d",
                      p->script->package, WIFSIGNALED(how) ? "signal" : "exit code",
                      WIFSIGNALED(how) ? WTERMSIG(how) : WEXITSTATUS(how));
}

/* packages: a further folder for its imports, or "". */
static tally_status spawn(tally_python *p, const char *interpreter, char *packages)
{
    char flag[] = "-c";
    TALLY_SCOPED_ARENA arena = {0};
    char *name = tally_arena_adopt(&arena, strdup(interpreter));
    char *program = tally_arena_adopt(&arena, strdup(tally_python_main));
    char *const words[] = {name, flag, program, *packages ? packages : NULL, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none, timer;
    int ends[2];

    if (!name || !program) return TALLY_FAIL(MEMORY, "no memory to start Python");
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return TALLY_FAIL(FILE, "cannot make a socket: %s", strerror(errno));
    sigemptyset(&none);
    sigemptyset(&timer);
    sigaddset(&timer, SIGPROF);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setsigdefault(&attributes, &timer);
    /* The child has its own process group until main.py ignores the signals for the rank. */
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK |
                                              POSIX_SPAWN_SETSIGDEF |
                                              POSIX_SPAWN_SETPGROUP);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    const int error =
        posix_spawnp(&p->child, name, &actions, &attributes, words, environ);

    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    close(ends[1]);
    p->socket = ends[0];
    if (!error) return TALLY_OK;
    close(ends[0]);
    p->child = 0;
    return TALLY_FAIL(UNSUPPORTED, "%s", strerror(error));
}

/* ---- requests ---- */

static bool send_all(const tally_python *p, const char *text, size_t n)
{
    while (n > 0) {
        const ssize_t sent = send(p->socket, text, n, MSG_NOSIGNAL);

        if (sent < 0 && errno == EINTR) continue;
        if (sent < 0) return false;
        text += sent;
        n -= (size_t)sent;
    }
    return true;
}

static tally_status receive_line(tally_python *p)
{
    for (p->line.n = 0; p->line.n < REPLY_BYTES_MAX;) {
        char *at = tally_strbuf_extend(&p->line, READ_BYTES);

        if (!at) return tally_strbuf_status(&p->line);
        const ssize_t n = recv(p->socket, at, READ_BYTES, 0);

        p->line.n -= READ_BYTES - (n > 0 ? (size_t)n : 0);
        if (n == 0 || (n < 0 && errno != EINTR)) return fail_ended(p);
        if (n > 0 && at[n - 1] == '\n') return TALLY_OK;
    }
    end_child(p);
    return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT, "%s has returned more than 1 GiB",
                              p->script->package);
}

tally_status tally_python_call(tally_python *p, json_t *request, json_t **reply)
{
    TALLY_SCOPED char *text = json_dumps(request, JSON_COMPACT);
    json_error_t error;

    *reply = NULL;
    json_decref(request);
    if (!text)
        return TALLY_FAIL(FORMAT, "a text for %s is not UTF-8", p->script->package);
    if (!p->child)
        return TALLY_FAIL(UNSUPPORTED, "the Python process for %s has ended",
                          p->script->package);
    if (!send_all(p, text, strlen(text)) || !send_all(p, "\n", 1)) return fail_ended(p);
    TALLY_TRY(receive_line(p));
    json_auto_t *json = tally_json_parse(p->line.at, p->line.n, &error);

    if (!json)
        return TALLY_FAIL(FORMAT, "%s has returned invalid JSON: %s",
                          p->script->package, error.text);
    if (json_object_get(json, "error"))
        return TALLY_FAIL(FORMAT, "%.600s", tally_json_text_at(json, "error"));
    *reply = json_incref(json);
    return TALLY_OK;
}

tally_status tally_python_write(tally_python *p, const void *bytes, size_t n)
{
    return send_all(p, bytes, n) ? TALLY_OK : fail_ended(p);
}

tally_status tally_python_read(tally_python *p, void *bytes, size_t n)
{
    size_t received = 0;

    return tally_read_up_to(p->socket, bytes, n, &received) && received == n
               ? TALLY_OK
               : fail_ended(p);
}

tally_status tally_python_receive(tally_python *p, const json_t *reply,
                                  tally_strbuf *to)
{
    const size_t n = (size_t)json_integer_value(json_object_get(reply, "payload"));

    to->n = 0;
    if (!tally_strbuf_extend(to, n)) return tally_strbuf_status(to);
    TALLY_TRY(tally_python_write(p, "\n", 1));
    return tally_python_read(p, to->at, n);
}

/* ---- the interpreter ---- */

/* The wheel's library is in PREFIX/lib/python3.X/site-packages/tally/native, and pip has put
 * its dependencies beside it.  Both results are "" for any other build. */
static void find_wheel(char packages[TALLY_PATH_MOST],
                       char interpreter[TALLY_PATH_MOST])
{
    Dl_info library;
    const char *inside = dladdr(&tally_script_chat, &library) && library.dli_fname
                             ? strstr(library.dli_fname, "/tally/native/")
                             : NULL;

    *packages = *interpreter = '\0';
    if (!inside) return;
    snprintf(packages, TALLY_PATH_MOST, "%.*s", (int)(inside - library.dli_fname),
             library.dli_fname);
    snprintf(interpreter, TALLY_PATH_MOST, "%.4000s", packages);
    for (int up = 0; up < 3 && strrchr(interpreter, '/'); up++)
        *strrchr(interpreter, '/') = '\0';
    snprintf(interpreter + strlen(interpreter), 16, "/bin/python3");
}

static tally_status try_interpreter(tally_python *p, const char *interpreter,
                                    char *packages)
{
    json_auto_t *reply = NULL;

    TALLY_TRY(spawn(p, interpreter, packages));
    const tally_status status =
        tally_python_call(p, json_pack("{s:s}", "script", p->script->source), &reply);

    if (status && p->child) end_child(p);
    return status;
}

tally_status tally_python_open(tally_python *p, const tally_script *script,
                               const char *purpose)
{
    char packages[TALLY_PATH_MOST], own[TALLY_PATH_MOST], why[400] = "";
    const char *chosen = getenv("TALLY_PYTHON");
    const char *interpreters[] = {own, getenv("PYTHON"), "python3", "/usr/bin/python3"};
    const bool is_chosen = chosen && *chosen;

    *p = (tally_python){.script = script};
    find_wheel(packages, own);
    if (is_chosen) interpreters[0] = chosen;
    for (size_t i = 0; i < (is_chosen ? 1 : sizeof interpreters / sizeof *interpreters);
         i++) {
        if (!interpreters[i] || !*interpreters[i]) continue;
        if (try_interpreter(p, interpreters[i], packages) == TALLY_OK) {
            tally_error_clear();
            return TALLY_OK;
        }
        if (!*why)
            snprintf(why, sizeof why, "%.200s: %.180s", interpreters[i],
                     tally_error_sentence());
    }
    tally_python_close(p);
    return TALLY_FAIL(UNSUPPORTED,
                      "%s needs Python with %s (%s); run %s, or set TALLY_PYTHON to an "
                      "interpreter that has it",
                      purpose, script->package, why, script->install);
}

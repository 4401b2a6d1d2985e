/* child.c — the processes that the supervisor starts. */

#include "cli/elastic/child.h"

#include "base/status.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* ---- commands ---- */

void command_add(command_line *c, const char *format, ...)
{
    va_list arguments;
    char *word;

    va_start(arguments, format);
    if (vasprintf(&word, format, arguments) < 0) word = NULL;
    va_end(arguments);
    if (!tally_arena_adopt(&c->memory, word)) return;
    if (tally_array_reserve(&c->words, &c->capacity, c->count + 2, sizeof *c->words))
        c->memory.failed = true;
    else
        c->words[c->count++] = word;
}

void command_add_all(command_line *c, char *const *words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        command_add(c, "%s", words[i]);
}

void command_add_split(command_line *c, const char *text)
{
    while (*(text += strspn(text, " \t"))) {
        const size_t length = strcspn(text, " \t");

        command_add(c, "%.*s", (int)length, text);
        text += length;
    }
}

void command_close(command_line *c)
{
    free(c->words);
    tally_arena_free(&c->memory);
    *c = (command_line){0};
}

/* ---- processes ---- */

void child_reset_signals(void)
{
    static const int changed[] = {SIGPIPE, SIGTERM, SIGINT, SIGHUP,
                                  SIGUSR1, SIGUSR2, SIGXFSZ};

    for (size_t i = 0; i < sizeof changed / sizeof *changed; i++)
        signal(changed[i], SIG_DFL);
}

void child_close_stream(int *descriptor)
{
    if (*descriptor >= 0) close(*descriptor);
    *descriptor = -1;
}

/* The read and write ends of the pipes for standard input, output and error. */
typedef struct pipes {
    int in[2], out[2], error[2];
} pipes;

[[noreturn]] static void become(char *const *words, const pipes *p,
                                child_streams streams, int death_signal, pid_t parent)
{
    setsid();
    child_reset_signals();
    prctl(PR_SET_PDEATHSIG, death_signal);
    if (getppid() != parent) _exit(1);
    if (streams != CHILD_ERROR)
        dup2(streams == CHILD_DIALOG ? p->in[0]
                                     : open("/dev/null", O_RDONLY | O_CLOEXEC),
             STDIN_FILENO);
    if (streams != CHILD_ERROR) dup2(p->out[1], STDOUT_FILENO);
    if (streams != CHILD_OUTPUT)
        dup2(streams == CHILD_DIALOG ? p->out[1] : p->error[1], STDERR_FILENO);
    execvp(words[0], words);
    dprintf(STDERR_FILENO, "cannot run %s: %s\n", words[0], strerror(errno));
    _exit(127);
}

tally_status child_start(child *c, const command_line *command, child_streams streams,
                         int death_signal)
{
    pipes p = {
        {-1, -1},
        {-1, -1},
        {-1, -1}
    };
    const pid_t parent = getpid();
    pid_t pid = -1;

    TALLY_TRY(tally_arena_check(&command->memory, "a command"));
    if ((streams == CHILD_ERROR || pipe2(p.out, O_CLOEXEC) == 0) &&
        (streams != CHILD_DIALOG || pipe2(p.in, O_CLOEXEC) == 0) &&
        (streams < CHILD_ERROR || pipe2(p.error, O_CLOEXEC) == 0))
        pid = fork();
    if (pid == 0) become(command->words, &p, streams, death_signal, parent);
    const int error = errno;

    child_close_stream(&p.in[0]);
    child_close_stream(&p.out[1]);
    child_close_stream(&p.error[1]);
    if (pid > 0) {
        *c = (child){pid, p.in[1], p.out[0], p.error[0]};
        return TALLY_OK;
    }
    child_close_stream(&p.in[1]);
    child_close_stream(&p.out[0]);
    child_close_stream(&p.error[0]);
    return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT, "cannot start %s: %s%s",
                              command->words[0], strerror(error),
                              error == EMFILE ? "; raise ulimit -Hn" : "");
}

void child_mask_sigterm(int how)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    pthread_sigmask(how, &set, NULL);
}

tally_status child_start_protected(child *c, const command_line *command,
                                   child_streams streams, int death_signal)
{
    child_mask_sigterm(SIG_BLOCK);
    const tally_status status = child_start(c, command, streams, death_signal);

    child_mask_sigterm(SIG_UNBLOCK);
    return status;
}

/* It stays a zombie until child_kill, so that no other session gets its id. */
bool child_has_ended(child *c)
{
    siginfo_t info = {0};

    if (c->ended || !c->pid) return true;
    if (waitid(P_PID, (id_t)c->pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
        !info.si_pid)
        return false;
    c->ended = true;
    c->code = info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
    return true;
}

/* mpirun gives each of its children a process group. */
void child_kill(child *c)
{
    const struct dirent *entry;

    if (!c->pid) return;
    kill(c->pid, SIGKILL);
    DIR *processes = opendir("/proc");

    while (processes && (entry = readdir(processes))) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (pid > 0 && getsid(pid) == c->pid) kill(pid, SIGKILL);
    }
    if (processes) closedir(processes);
    while (waitpid(c->pid, NULL, 0) < 0 && errno == EINTR) {
    }
    c->pid = 0;
}

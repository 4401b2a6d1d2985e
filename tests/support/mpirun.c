/* mpirun.c — runs the MPI launcher of a test, and ends it if it deadlocks after its ranks are gone.
 *
 * After an abort, the mpirun of Open MPI 4 sometimes blocks forever in PMIx_server_finalize, where
 * neither SIGTERM nor its --timeout ends it.  This wrapper then kills it, and exits with the code
 * that mpirun was about to return.
 *
 * The wrapper has the launcher's name: that of LAUNCHER, or one that it looks up in PATH.  The
 * launcher inherits its arguments and streams, gets its signals, and dies with it. */

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CHECKS = 4 }; /* in a row, half a second apart, that must find a deadlock */

/* ---- starting the launcher ---- */

static bool is_this_program(const char *path)
{
    struct stat own, other;

    return stat("/proc/self/exe", &own) == 0 && stat(path, &other) == 0 &&
           own.st_dev == other.st_dev && own.st_ino == other.st_ino;
}

static void remove_from_path(const char *name)
{
    const char *path = getenv("PATH");
    char *kept = path ? calloc(strlen(path) + 2, 1) : NULL, file[PATH_MAX];
    size_t used = 0;

    if (!kept) return;
    for (size_t n; *path; path += n + (path[n] == ':')) {
        n = strcspn(path, ":");
        snprintf(file, sizeof file, "%.*s/%s", (int)n, path, name);
        if (!is_this_program(file))
            used +=
                (size_t)sprintf(kept + used, "%s%.*s", used ? ":" : "", (int)n, path);
    }
    setenv("PATH", kept, 1);
    free(kept);
}

static void become_launcher(char **words)
{
    static char configured[] = LAUNCHER;
    char *name = basename(words[0]);

    remove_from_path(name);
    /* As it finalizes, mpirun has no handler, and may still write to a dead rank. */
    signal(SIGPIPE, SIG_IGN);
    /* Open MPI behaves differently when it is called by a path. */
    words[0] =
        name != words[0] && strcmp(name, basename(configured)) == 0 ? configured : name;
    execvp(words[0], words);
    fprintf(stderr, "cannot run %s: %s\n", words[0], strerror(errno));
    _exit(127);
}

/* ---- recognizing the deadlock ---- */

static FILE *open_proc(pid_t pid, const char *name)
{
    char path[64];

    snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    return fopen(path, "r");
}

static bool read_line(pid_t pid, const char *name, char line[512])
{
    FILE *file = open_proc(pid, name);
    const bool found = file && fgets(line, 512, file);

    if (file) fclose(file);
    return found;
}

/* Counts the processes or threads in a folder of /proc that have this parent, and none of
 * these states. */
static int count_tasks(const char *folder, pid_t parent, const char *other_states)
{
    DIR *tasks = opendir(folder);
    char line[512];
    int count = 0;

    for (const struct dirent *task; tasks && (task = readdir(tasks));) {
        const char *name_end =
            read_line(atoi(task->d_name), "stat", line) ? strrchr(line, ')') : NULL;

        count += name_end && atoi(name_end + 4) == parent &&
                 !strchr(other_states, name_end[2]);
    }
    if (tasks) closedir(tasks);
    return count;
}

/* A launcher that waits for remote ranks has no children either, but it waits in poll. */
static bool is_deadlocked(pid_t pid)
{
    char call[512], threads[64];

    snprintf(threads, sizeof threads, "/proc/%d/task", pid);
    return read_line(pid, "syscall", call) && atoi(call) == SYS_futex &&
           count_tasks(threads, getpid(), "S") == 0 &&
           count_tasks("/proc", pid, "Z") == 0;
}

/* ---- its exit code ---- */

/* The value of the variable's symbol in a program or library; 0: it is not defined there. */
static unsigned long find_status_symbol(const char *path)
{
    char line[64] = "";

    setenv("OBJECT", path, 1);
    FILE *nm =
        popen("nm -D --defined-only \"$OBJECT\" 2>&1 | grep ' orte_exit_status$'", "r");

    if (!nm) return 0;
    const bool found = fgets(line, sizeof line, nm);

    pclose(nm);
    return found ? strtoul(line, NULL, 16) : 0;
}

static unsigned long find_status_address(pid_t pid)
{
    FILE *maps = open_proc(pid, "maps");
    char line[PATH_MAX + 128];
    unsigned long start = 0, offset, symbol = 0;

    while (maps && !symbol && fgets(line, sizeof line, maps)) {
        line[strcspn(line, "\n")] = '\0';
        if (sscanf(line, "%lx-%*x %*s %lx", &start, &offset) == 2 && offset == 0 &&
            strchr(line, '/'))
            symbol = find_status_symbol(strchr(line, '/'));
    }
    if (maps) fclose(maps);
    /* A program that is not position-independent has addresses in its symbols. */
    return symbol && symbol < start ? start + symbol : symbol;
}

/* mpirun has reaped the ranks, so only its memory still has their exit code. */
static int pending_exit_code(pid_t pid)
{
    const unsigned long address = find_status_address(pid);
    FILE *memory = address ? open_proc(pid, "mem") : NULL;
    int code;

    if (!memory || pread(fileno(memory), &code, sizeof code, (off_t)address) < 0)
        code = 128 + SIGKILL;
    if (memory) fclose(memory);
    return code;
}

/* ---- waiting ---- */

static int end_like(int status)
{
    sigset_t fatal;

    if (WIFEXITED(status)) return WEXITSTATUS(status);
    prctl(PR_SET_DUMPABLE, 0);
    signal(WTERMSIG(status), SIG_DFL);
    raise(WTERMSIG(status));
    sigemptyset(&fatal);
    sigaddset(&fatal, WTERMSIG(status));
    sigprocmask(SIG_UNBLOCK, &fatal, NULL);
    return 128 + WTERMSIG(status);
}

static int supervise(pid_t pid, const sigset_t *signals)
{
    static const struct timespec period = {.tv_nsec = 500000000};
    siginfo_t info;
    int status;

    for (int checks = 0; checks < CHECKS;) {
        const int number = sigtimedwait(signals, &info, &period);

        if (waitpid(pid, &status, WNOHANG) == pid) return end_like(status);
        if (number < 0)
            checks = is_deadlocked(pid) ? checks + 1 : 0;
        else if (number != SIGCHLD &&
                 info.si_code != SI_KERNEL) /* a terminal's reach both */
            kill(pid, number);
    }
    const int code = pending_exit_code(pid);

    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    fprintf(stderr, "killed mpirun (process %d), which deadlocked after its ranks\n",
            pid);
    return code;
}

int main(int count, char **words)
{
    const pid_t wrapper = getpid();
    sigset_t all, before;

    (void)count;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    signal(SIGCHLD, SIG_DFL);
    const pid_t pid = fork();

    if (pid < 0) {
        perror("cannot start mpirun");
        return 127;
    }
    if (pid > 0) return supervise(pid, &all);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != wrapper) return 127;
    sigprocmask(SIG_SETMASK, &before, NULL);
    become_launcher(words);
}

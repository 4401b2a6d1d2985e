/* processes.c — the processes of a launch on this host, as /proc shows them. */

#include "cli/launch/monitor/processes.h"

#include "base/allocation.h"

#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>

/* Returns what follows the prefix in the first record of /proc/PID/NAME that has it, or NULL.  The
 * caller frees it. */
static char *find_record(pid_t pid, const char *name, int separator, const char *prefix)
{
    const size_t length = strlen(prefix);
    char path[64], *record = NULL;
    size_t capacity = 0;
    bool found = false;

    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    FILE *file = fopen(path, "re");

    if (!file) return NULL;
    while (!found && getdelim(&record, &capacity, separator, file) > 0)
        found = strncmp(record, prefix, length) == 0;
    fclose(file);
    if (found) return memmove(record, record + length, strlen(record) - length + 1);
    free(record);
    return NULL;
}

/* Returns 0 after the last. */
static pid_t next_process(DIR *processes)
{
    for (const struct dirent *entry; processes && (entry = readdir(processes));) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (pid > 0) return pid;
    }
    return 0;
}

/* NOLINTBEGIN(clang-analyzer-unix.Malloc): it does not know that TALLY_SCOPED frees */
static bool is_running_child(pid_t pid, pid_t parent)
{
    TALLY_SCOPED char *number = find_record(pid, "status", '\n', "PPid:");

    if (!number || strtol(number, NULL, 10) != parent) return false;
    TALLY_SCOPED char *zombie = find_record(pid, "status", '\n', "State:\tZ");

    return !zombie;
}

static bool has_signal(pid_t pid, const char *field, int number)
{
    TALLY_SCOPED char *mask = find_record(pid, "status", '\n', field);

    return mask && (strtoull(mask, NULL, 16) >> (number - 1) & 1);
}

/* For a trap on EXIT, bash catches all fatal signals, even the first two here, and still dies of
 * them.  Open MPI's mpirun may catch those as well, but it also forwards SIGCONT. */
static bool is_shell_with_exit_trap(pid_t pid)
{
    return has_signal(pid, "SigCgt:", SIGTRAP) &&
           has_signal(pid, "SigCgt:", SIGVTALRM) &&
           !has_signal(pid, "SigCgt:", SIGCONT);
}

static bool has_handler(pid_t pid, int number)
{
    return has_signal(pid, "SigCgt:", number) && !is_shell_with_exit_trap(pid);
}

/* srun blocks the signals, and one of its threads waits for them. */
bool processes_catches(pid_t pid, int number)
{
    return has_handler(pid, number) || has_signal(pid, "SigBlk:", number);
}

pid_t processes_find_launcher(pid_t started)
{
    TALLY_SCOPED char *name = find_record(started, "status", '\n', "Name:");

    if (!name || processes_catches(started, SIGUSR1)) return started;
    DIR *processes = opendir("/proc");
    pid_t launcher = 0;

    for (pid_t pid; !launcher && (pid = next_process(processes));)
        if (is_running_child(pid, started)) launcher = processes_find_launcher(pid);
    if (processes) closedir(processes);
    return launcher;
}

bool processes_signal_ranks(const char *entry, int number)
{
    DIR *processes = opendir("/proc");
    bool found = false;

    for (pid_t pid; (pid = next_process(processes));) {
        TALLY_SCOPED char *rest = find_record(pid, "environ", '\0', entry);

        if (!rest || *rest) continue;
        TALLY_SCOPED char *rank = find_record(pid, "environ", '\0', "MPI_LOCALRANKID=");

        found |= rank != NULL;
        if (rank && has_handler(pid, number)) kill(pid, number);
    }
    if (processes) closedir(processes);
    return found;
}

bool processes_is_blocked(pid_t pid)
{
    TALLY_SCOPED char *call = find_record(pid, "syscall", '\n', "");

    if (!call || strtol(call, NULL, 10) != SYS_futex) return false;
    DIR *processes = opendir("/proc");
    bool has_child = false;

    for (pid_t other; !has_child && (other = next_process(processes));)
        has_child = is_running_child(other, pid);
    if (processes) closedir(processes);
    return !has_child;
}

/* NOLINTEND(clang-analyzer-unix.Malloc) */

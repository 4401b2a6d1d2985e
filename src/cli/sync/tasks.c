/* tasks.c — works on each host in a process of its own. */

#include "cli/sync/tasks.h"

#include "tally/layout.h"

#include "cli/sync/remote.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { MAX_TASKS = 8, TICK_MS = 10 };

/* ---- one host ---- */

/* The result of a task, in memory that the task shares with its parent. */
typedef struct sync_result {
    sync_host host;
    tally_status status;
    char message[1024];
} sync_result;

/* An inherited pipe would hide the end of the supervisor's other children. */
static void close_descriptors(void)
{
    DIR *all = opendir("/proc/self/fd");

    for (const struct dirent *entry; all && (entry = readdir(all));) {
        const int descriptor = (int)strtol(entry->d_name, NULL, 10);

        if (descriptor > STDERR_FILENO && descriptor != dirfd(all)) close(descriptor);
    }
    if (all) closedir(all);
}

tally_status sync_task_run(sync_task *task, const char *host, size_t index,
                           sync_work *work, void *context)
{
    sync_result *r = task->result ? task->result
                                  : mmap(NULL, sizeof *r, PROT_READ | PROT_WRITE,
                                         MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (r == MAP_FAILED) return TALLY_FAIL(MEMORY, "no memory for host %s", host);
    task->result = r;
    r->host.name = host;
    r->host.index = index;
    r->status = TALLY_FILE;
    snprintf(r->message, sizeof r->message, "the process that works on it was killed");
    const pid_t pid = fork();

    if (pid < 0)
        return TALLY_FAIL(MEMORY, "cannot start a process: %s", strerror(errno));
    task->pid = pid;
    if (pid) return TALLY_OK;
    setsid(); /* the parent decides what the signals of a terminal mean */
    signal(SIGPIPE, SIG_IGN);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    close_descriptors();
    r->status = work(context, &r->host);
    snprintf(r->message, sizeof r->message, "%s", tally_error_sentence());
    _exit(0);
}

static bool is_running(sync_task *task)
{
    if (task->pid && waitpid(task->pid, NULL, WNOHANG) != 0) task->pid = 0;
    return task->pid != 0;
}

tally_status sync_task_poll(sync_task *task, bool *ended)
{
    const sync_result *r = task->result;

    *ended = !is_running(task);
    if (!*ended || !r || !r->status) return TALLY_OK;
    return tally_fail(r->status, __FILE__, __LINE__, __func__, "%s", r->message);
}

const char *sync_task_host(const sync_task *task)
{
    return task->result->host.name;
}

void sync_task_close(sync_task *task)
{
    if (task->pid && kill(task->pid, SIGKILL) == 0) waitpid(task->pid, NULL, 0);
    if (task->result) munmap(task->result, sizeof *task->result);
    *task = (sync_task){0};
}

/* ---- all hosts ---- */

tally_status sync_tasks_run(sync_tasks *all, sync_work *work, void *context)
{
    const command_line *hosts = all->hosts;

    if (!all->at) all->at = tally_allocate(hosts->count + 1, sizeof *all->at);
    if (!all->at) return TALLY_FAIL(MEMORY, "no memory for %zu hosts", hosts->count);
    for (size_t started = 0, running = 1; running;
         poll(NULL, 0, running ? TICK_MS : 0)) {
        running = 0;
        for (size_t i = 0; i < started; i++)
            running += is_running(&all->at[i]);
        for (; started < hosts->count && running < MAX_TASKS; started++, running++)
            TALLY_TRY(sync_task_run(&all->at[started], hosts->words[started], started,
                                    work, context));
    }
    return TALLY_OK;
}

tally_status sync_tasks_report(sync_tasks *all, size_t i)
{
    const tally_status status = sync_task_poll(&all->at[i], &(bool){false});

    if (status) sync_say("host %s: %s", all->hosts->words[i], tally_error_sentence());
    return status;
}

void sync_tasks_close(sync_tasks *all)
{
    for (size_t i = 0; all->at && i < all->hosts->count; i++)
        sync_task_close(&all->at[i]);
    free(all->at);
}

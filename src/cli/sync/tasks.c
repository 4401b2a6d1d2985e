/* tasks.c — prepares each host in a process of its own. */

#include "cli/sync/job.h"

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

/* In memory that the task shares with its parent. */
typedef struct sync_result {
    sync_host host;
    tally_status status;
    char message[1024];
} sync_result;

typedef struct steps {
    bool checks, copies;
    sync_run_policy policy;
} steps;

/* An inherited pipe would hide the end of the supervisor's other children. */
static void close_descriptors(int kept)
{
    DIR *all = opendir("/proc/self/fd");

    for (const struct dirent *entry; all && (entry = readdir(all));) {
        const int descriptor = (int)strtol(entry->d_name, NULL, 10);

        if (descriptor > STDERR_FILENO && descriptor != kept &&
            descriptor != dirfd(all))
            close(descriptor);
    }
    if (all) closedir(all);
}

static tally_status perform(sync_job *job, sync_host *host, steps s)
{
    if (s.checks) TALLY_TRY(sync_check(job, host));
    if (!s.copies) return TALLY_OK;
    TALLY_TRY(sync_copy(job, host, s.policy));
    if (dprintf(job->journal, "%s\n", host->name) > 0) return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write to the cache of the launching host: %s",
                      strerror(errno));
}

static tally_status start(sync_task *task, sync_job *job, const char *host, steps s)
{
    sync_result *r = task->result ? task->result
                                  : mmap(NULL, sizeof *r, PROT_READ | PROT_WRITE,
                                         MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (r == MAP_FAILED)
        return TALLY_FAIL(MEMORY, "no memory to prepare host %s", host);
    task->result = r;
    r->host.name = host;
    r->status = TALLY_FILE;
    snprintf(r->message, sizeof r->message, "the process that prepares it was killed");
    const pid_t pid = fork();

    if (pid < 0)
        return TALLY_FAIL(MEMORY, "cannot start a process: %s", strerror(errno));
    task->pid = pid;
    if (pid) return TALLY_OK;
    child_reset_signals();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    close_descriptors(job->journal);
    r->status = perform(job, &r->host, s);
    snprintf(r->message, sizeof r->message, "%s", tally_error_sentence());
    _exit(0);
}

tally_status sync_task_start(sync_task *task, sync_job *job, const char *host,
                             bool with_run)
{
    return start(task, job, host,
                 (steps){true, true, with_run ? SYNC_RUN_UPDATE : SYNC_RUN_REMOVE});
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

void sync_task_close(sync_task *task)
{
    if (task->pid && kill(task->pid, SIGKILL) == 0) waitpid(task->pid, NULL, 0);
    if (task->result) munmap(task->result, sizeof *task->result);
    *task = (sync_task){0};
}

/* ---- all hosts ---- */

static tally_status run_on_all(sync_job *job, const command_line *hosts,
                               sync_task *tasks, steps s)
{
    tally_status status = TALLY_OK;
    size_t failed = 0;

    for (size_t started = 0, running = 1; running; poll(NULL, 0, TICK_MS)) {
        running = 0;
        for (size_t i = 0; i < started; i++)
            running += is_running(&tasks[i]);
        for (; started < hosts->count && running < MAX_TASKS; started++, running++)
            TALLY_TRY(start(&tasks[started], job, hosts->words[started], s));
    }
    for (size_t i = 0; i < hosts->count; i++) {
        const tally_status own = sync_task_poll(&tasks[i], &(bool){false});

        if (!own) continue;
        sync_say("host %s: %s", hosts->words[i], tally_error_sentence());
        if (failed++ == 0) status = own;
    }
    if (!status) return TALLY_OK;
    return tally_fail(status, __FILE__, __LINE__, __func__,
                      "--sync cannot prepare %zu of the hosts%s", failed,
                      s.copies ? "" : "; nothing was copied");
}

tally_status sync_prepare(sync_job *job)
{
    const command_line *hosts = &job->hosts;
    sync_task *tasks = calloc(hosts->count + 1, sizeof *tasks);

    if (!tasks) return TALLY_FAIL(MEMORY, "no memory for %zu hosts", hosts->count);
    tally_status status = run_on_all(job, hosts, tasks, (steps){.checks = true});

    if (!status)
        status = run_on_all(job, hosts, tasks,
                            (steps){.copies = true, .policy = SYNC_RUN_REPLACE});
    for (size_t i = 0; i < hosts->count; i++)
        sync_task_close(&tasks[i]);
    free(tasks);
    return status;
}

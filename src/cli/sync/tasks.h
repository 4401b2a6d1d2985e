/* tasks.h — works on each host in a process of its own. */

#ifndef TALLY_CLI_SYNC_TASKS_H
#define TALLY_CLI_SYNC_TASKS_H

#include "cli/sync/sync.h"

/* What a task writes here, its parent and the host's later tasks see. */
typedef struct sync_host {
    const char *name;
    size_t index;
    char cache[TALLY_PATH_MOST];
    char python[TALLY_PATH_MOST]; /* "": there is none */
} sync_host;

typedef tally_status sync_work(void *context, sync_host *host);

tally_status sync_task_run(sync_task *task, const char *host, size_t index,
                           sync_work *work, void *context);

/* Starts as {hosts}. */
typedef struct sync_tasks {
    const command_line *hosts;
    sync_task *at;
} sync_tasks;

/* Waits for all. */
tally_status sync_tasks_run(sync_tasks *all, sync_work *work, void *context);

/* The result on host i; a failure is printed. */
tally_status sync_tasks_report(sync_tasks *all, size_t i);
void sync_tasks_close(sync_tasks *all);

#define SCOPED_TASKS __attribute__((cleanup(sync_tasks_close))) sync_tasks

#endif

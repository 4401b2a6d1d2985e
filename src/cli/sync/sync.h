/* sync.h — `tally launch --sync`: copies a job to hosts that have only ssh and rsync.
 *
 *     open       list the files of Tally, of its MPI and of the command     contents.h
 *     check      architecture, glibc, rsync, Python and disk of a host      check.c
 *     copy       rsync to the host's mirror of this host's paths            copy.c, base/mirror.h
 *     launch     a remote shell that runs commands in that mirror           shell.c
 *     fetch      rsync the results back                                     fetch.c */

#ifndef TALLY_CLI_SYNC_SYNC_H
#define TALLY_CLI_SYNC_SYNC_H

#include "cli/launch/plan.h"

typedef struct sync_job sync_job;

/* Also fetches what an interrupted launch of the same run has left on its hosts.  Close the job
 * after a failure too. */
tally_status sync_open(sync_job **job, const launch_plan *plan);
void sync_close(sync_job *job);

/* For --dry-run: what would be copied, on standard output. */
void sync_describe(const sync_job *job);

/* Checks all hosts of the plan, and then copies to all. */
tally_status sync_prepare(sync_job *job);

/* Prepares one host of an elastic job in the background.  Starts as {0}. */
typedef struct sync_task {
    pid_t pid;
    struct sync_result *result;
} sync_task;

/* with_run: nothing writes to the run folder yet, so it is copied too. */
tally_status sync_task_start(sync_task *task, sync_job *job, const char *host,
                             bool with_run);

/* Returns the task's failure once it has ended. */
tally_status sync_task_poll(sync_task *task, bool *ended);
void sync_task_close(sync_task *task);

/* Brings the results of a job with this exit code to this host.
 *
 * hosts    NULL: those of the plan
 * first    the host of rank 0, or NULL if that is unknown */
tally_status sync_finish(sync_job *job, const command_line *hosts, const char *first,
                         int code);

/* ---- shell.c ---- */

/* c is a remote shell whose command begins at word `first`.  Under --sync, makes that command run
 * in the host's mirror. */
void sync_redirect(command_line *c, size_t first);

/* Appends what precedes the command of each rank. */
void sync_rank_command(command_line *c, const char *tally);

/* The internal command `tally launch --sync-pipe HOST`, which is the remote shell of rsync. */
tally_status sync_pipe(char *const *words, int *code);

/* The internal command `tally launch --sync-rank PROGRAM...`, which becomes that program in this
 * host's mirror. */
tally_status sync_rank(char *const *words);

#endif

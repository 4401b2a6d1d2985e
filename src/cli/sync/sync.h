/* sync.h — `tally launch --sync`: copies a job to hosts that have only ssh and rsync.
 *
 *     open       list the files of Tally, of its MPI and of the command     contents/
 *     divide     find the part of the data that each host needs             data_parts.c
 *     snapshot   hash them, which gives the job's manifest                  snapshot.c
 *     check      architecture, glibc, rsync, Python and disk of a host      check.c
 *     copy       fill a new folder for the job from the host's store        copy.c, host/
 *     launch     a remote shell that runs commands in that folder           shell.c, base/mirror.h
 *     relaunch   pass files between the launches of an elastic job          relaunch/
 *     fetch      merge what differs from the manifest, remove the folder    fetch/ */

#ifndef TALLY_CLI_SYNC_SYNC_H
#define TALLY_CLI_SYNC_SYNC_H

#include "cli/launch/plan.h"

typedef struct sync_job sync_job;

/* Opens a job, and fetches what an interrupted launch of the same run has left on its hosts.
 * Close the job after a failure too. */
tally_status sync_open(sync_job **job, const launch_plan *plan);
void sync_close(sync_job *job);

/* Prints what would be copied on standard output, for --dry-run. */
void sync_describe(const sync_job *job);

/* Prints every file that would be copied, for --sync-list. */
void sync_list(const sync_job *job);

/* `tally launch --sync-cache ACTION` */
tally_status sync_cache_command(const launch_plan *plan);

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
const char *sync_task_host(const sync_task *task);
void sync_task_close(sync_task *task);

/* Passes the files of an elastic job on in the background.  Set all but the task, whose host is then the
 * one that has failed, or "" for this one. */
typedef struct sync_relay {
    sync_job *job;
    command_line sources, targets; /* other hosts; the first source wins a conflict */
    bool is_periodic;              /* the ranks are running */
    sync_task task;
} sync_relay;

tally_status sync_relay_start(sync_relay *r);

/* Returns false if it cannot be interrupted now, unless it waits. */
bool sync_relay_close(sync_relay *r, bool waits);

/* This host takes part in an elastic job, and so writes to the run folder itself. */
tally_status sync_note_local_ranks(sync_job *job);

/* Brings the results of a job with this exit code to this host.
 *
 * hosts    those that must answer; NULL: those of the plan
 * first    the host of rank 0, or NULL if that is unknown */
tally_status sync_finish(sync_job *job, const command_line *hosts, const char *first,
                         int code);

/* ---- remote commands ---- */

/* c is a remote shell whose command begins at word `first`.  Under --sync, makes that command run
 * in the job's folder. */
void sync_redirect(command_line *c, size_t first);

/* Its first half, for a caller that wraps the command in between: makes it one word for sh. */
void sync_translate(command_line *c, size_t first);

/* Appends what precedes the command of each rank. */
void sync_rank_command(command_line *c, bool trains);

/* The internal command `tally launch --sync-pipe HOST`, which is the remote shell of rsync. */
tally_status sync_pipe(char *const *words, int *code);

/* The internal command `tally launch --sync-rank PROGRAM...`, which becomes that program in the
 * job's folder. */
tally_status sync_rank(char *const *words);

/* The internal command `tally launch --sync-host`: host/folder.c. */
tally_status sync_host_command(char *const *words);

#endif

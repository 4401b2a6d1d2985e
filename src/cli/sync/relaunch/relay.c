/* relay.c — passes a program's files from one launch of an elastic job to the next.
 *
 * They travel through the launching host: a fetch from the hosts that have run, and then an update of
 * those that will.  The ranks of tally train pass their checkpoints on themselves. */

#include "cli/sync/fetch/fetch.h"
#include "cli/sync/job.h"

static tally_status update(void *job, sync_host *host)
{
    return sync_update(job, host);
}

static tally_status update_all(const sync_relay *r, sync_host *failed)
{
    SCOPED_TASKS tasks = {.hosts = &r->targets};

    TALLY_TRY(sync_take_results(r->job));
    TALLY_TRY(sync_tasks_run(&tasks, update, r->job));
    for (size_t i = 0; i < r->targets.count; i++) {
        failed->name = r->targets.words[i];
        TALLY_TRY(sync_task_poll(&tasks.at[i], &(bool){false}));
    }
    return TALLY_OK;
}

/* The names have the same addresses in the parent process. */
static tally_status relay(void *context, sync_host *failed)
{
    const sync_relay *r = context;
    size_t index = SIZE_MAX;
    const sync_ending ending = {
        .required = &r->sources,
        .is_elastic = true,
        .moment = r->is_periodic ? FETCH_WHILE_RUNNING : FETCH_BETWEEN_LAUNCHES,
        .failed_host = &index,
    };

    if (r->job->inputs.trains) return sync_mirror_inputs(r->job);
    const tally_status status = sync_fetch(&r->job->record, &ending);

    if (index < r->sources.count) failed->name = r->sources.words[index];
    return status || !r->targets.count ? status : update_all(r, failed);
}

tally_status sync_relay_start(sync_relay *r)
{
    TALLY_TRY(tally_arena_check(&r->sources.memory, "the hosts"));
    TALLY_TRY(tally_arena_check(&r->targets.memory, "the hosts"));
    return sync_task_run(&r->task, "", 0, relay, r);
}

/* A merge that is killed would leave results that its journal does not have. */
bool sync_relay_close(sync_relay *r, bool waits)
{
    TALLY_SCOPED_LOCK *lock = NULL;

    if (r->task.pid && sync_lock_merge(&lock, waits) == TALLY_BUSY) return false;
    sync_task_close(&r->task);
    command_close(&r->sources);
    command_close(&r->targets);
    *r = (sync_relay){0};
    return true;
}

/* snapshots.c — saves and replicates the in-memory snapshots of virtual ranks.
 *
 *     weights and shared state    every process keeps its own copy
 *     private state of a rank     kept by its process and by the next live one
 *
 * Replication is asynchronous.  The previous replica stays in the store until the new
 * one has arrived in full. */

#include "comm/recovery/snapshots.h"

#include <stdlib.h>
#include <string.h>

bool tally_snapshots_enabled(const tally_comm *c)
{
    return strcmp(c->ops->about.name, "hosted") == 0 &&
           tally_hosted_rank(c)->process->job->options->guard;
}

bool tally_snapshots_single_process(const tally_comm *c)
{
    return tally_hosted_rank(c)->process->recovery->count == 1;
}

bool tally_snapshots_record_step(const tally_comm *c, uint64_t step,
                                 tally_recovery_stats *stats)
{
    tally_recovery *recovery = tally_hosted_rank(c)->process->recovery;
    bool first = recovery->reported_epoch != recovery->epoch;

    if (first)
        *stats = (tally_recovery_stats){
            recovery->count, recovery->base->size, recovery->last_step,
            tally_now(recovery->base) - recovery->loss_time};
    recovery->reported_epoch = recovery->epoch;
    recovery->last_step = step;
    return first;
}

bool tally_snapshots_is_leader(const tally_comm *c)
{
    return tally_hosted_rank(c)->rank == tally_hosted_rank(c)->process->first_rank;
}

static tally_status put(tally_host_process *proc, uint64_t step, int rank, void *bytes,
                        size_t size)
{
    if (tally_snapshot_store_put(&proc->recovery->store, step, rank, bytes, size))
        return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for a snapshot");
}

tally_status tally_snapshots_save_shared(const tally_comm *c, uint64_t step,
                                         void *bytes, size_t size)
{
    tally_host_process *proc = tally_hosted_rank(c)->process;

    pthread_mutex_lock(&proc->lock);
    tally_status status = put(proc, step, TALLY_SNAPSHOT_SHARED, bytes, size);
    pthread_mutex_unlock(&proc->lock);
    return status;
}

/* Sends to the next live process.  The step travels in the envelope's context and
 * tag. */
static tally_status send_replica(tally_host_process *proc, uint64_t step, int rank,
                                 const void *bytes, size_t size)
{
    const tally_recovery *recovery = proc->recovery;
    tally_envelope envelope = {.to = TALLY_SNAPSHOT_DESTINATION,
                               .from = rank,
                               .context = (int32_t)(step >> 31),
                               .tag = (int32_t)(step & INT32_MAX),
                               .bytes = size};
    bool copied;

    if (recovery->count == 1) return TALLY_OK;
    TALLY_TRY(tally_mux_send(&proc->mux,
                             recovery->alive[(recovery->me + 1) % recovery->count],
                             envelope, bytes, NULL, &copied));
    return tally_mux_flush(&proc->mux);
}

tally_status tally_snapshots_save_private(const tally_comm *c, uint64_t step,
                                          void *bytes, size_t size)
{
    int rank = tally_hosted_rank(c)->rank;
    tally_host_process *proc = tally_hosted_rank(c)->process;

    pthread_mutex_lock(&proc->lock);
    tally_status status = send_replica(proc, step, rank, bytes, size);
    if (status)
        free(bytes);
    else
        status = put(proc, step, rank, bytes, size);
    pthread_mutex_unlock(&proc->lock);
    return status;
}

tally_status tally_snapshots_receive_replica(tally_host_process *proc,
                                             const tally_envelope *envelope,
                                             int process, const void *data)
{
    uint64_t step = (uint64_t)envelope->context << 31 | (uint64_t)envelope->tag;
    size_t size = (size_t)envelope->bytes;
    void *buffer = malloc(size + 1);
    tally_letter *letter;

    if (!buffer)
        return TALLY_FAIL(MEMORY, "no memory for a snapshot of %zu bytes", size);
    if (data) return put(proc, step, envelope->from, memcpy(buffer, data, size), size);
    tally_status status = tally_letter_open(&proc->requests, NULL, NULL, envelope->from,
                                            envelope->tag, &letter);

    if (status) {
        free(buffer);
        return status;
    }
    letter->owner = TALLY_SNAPSHOT_OWNER;
    letter->context = envelope->context;
    letter->room = buffer;
    letter->bytes = size;
    return tally_mux_fetch(&proc->mux, process, envelope->ticket, buffer, size, letter);
}

void tally_snapshots_store_replica(tally_host_process *proc, tally_letter *letter)
{
    uint64_t step = (uint64_t)letter->context << 31 | (uint64_t)letter->tag;

    /* Without memory, the previous replica remains. */
    tally_snapshot_store_put(&proc->recovery->store, step, letter->peer, letter->room,
                             letter->bytes);
    letter->owner = 0;
    tally_letter_close(&proc->requests, letter);
}

void tally_snapshots_drop_pending(tally_host_process *proc)
{
    for (tally_letter *letter = proc->requests.all; letter; letter = letter->older)
        if (letter->owner == TALLY_SNAPSHOT_OWNER) free(letter->room);
}

/* ---- after a loss ---- */

bool tally_snapshots_restarted(const tally_comm *c)
{
    return tally_snapshots_enabled(c) &&
           tally_hosted_rank(c)->process->recovery->epoch > 0;
}

static const tally_snapshot *find(const tally_comm *c, int rank)
{
    tally_host_process *proc = tally_hosted_rank(c)->process;

    if (!proc->recovery->step) return NULL;
    pthread_mutex_lock(&proc->lock);
    const tally_snapshot *snapshot =
        tally_snapshot_store_find(&proc->recovery->store, proc->recovery->step, rank);
    pthread_mutex_unlock(&proc->lock);
    return snapshot;
}

const tally_snapshot *tally_snapshots_shared(const tally_comm *c)
{
    return find(c, TALLY_SNAPSHOT_SHARED);
}

const tally_snapshot *tally_snapshots_private(const tally_comm *c)
{
    return find(c, tally_hosted_rank(c)->rank);
}

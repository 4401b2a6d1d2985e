/* replication.c — copies the private state of every virtual rank to another process.
 *
 *     sender      the size, then the arrays of its live state
 *     receiver    the first rank of that process; takes its senders one at a time
 *
 * A rank that both sends and receives posts its receive before it waits for a send, and
 * within a cycle of processes each is the first sender of the next, so they cannot deadlock. */

#include "comm/recovery/replication.h"

#include "base/allocation.h"
#include "comm/collective/blocking.h"
#include "comm/recovery/second_copy.h"
#include "comm/tags.h"
#include "comm/transport/virtual/hosted.h"

#include <stdlib.h>

enum { MAX_REPLICATED_PROCESSES = 2 };

typedef struct outgoing {
    int to;
    const snapshot_array *array; /* the next one */
    size_t left;                 /* bytes of all arrays */
} outgoing;

typedef struct incoming {
    int from;
    unsigned char *bytes;
    size_t size, received;
} incoming;

size_t snapshot_source_bytes(snapshot_source source)
{
    size_t bytes = 0;

    for (size_t i = 0; i < source.count; i++)
        bytes += source.arrays[i].bytes;
    return bytes;
}

static tally_status send_array(tally_comm *c, outgoing *out)
{
    if (out->left == 0) return TALLY_OK;
    while (out->array->bytes == 0)
        out->array++;
    const snapshot_array *array = out->array++;

    out->left -= array->bytes;
    return tally_send(c, out->to, REPLICA_TAG, array->data, array->bytes);
}

/* Sends an array of its own meanwhile. */
static tally_status receive_array(tally_comm *c, incoming *in, outgoing *out)
{
    tally_request request = {.active = false};
    tally_note note = {.bytes = 0};

    TALLY_TRY(tally_irecv(c, in->from, REPLICA_TAG, in->bytes + in->received,
                          in->size - in->received, &request));
    tally_status status = send_array(c, out);

    if (!status) status = tally_wait(c, &request, &note);
    tally_abandon(c, &request);
    in->received += note.bytes;
    return status;
}

static tally_status send_rest(tally_comm *c, outgoing *out)
{
    while (out->left > 0)
        TALLY_TRY(send_array(c, out));
    return TALLY_OK;
}

static tally_status receive_replica(tally_comm *c, uint64_t step, int from,
                                    outgoing *out)
{
    tally_host_process *proc = tally_hosted_rank(c)->process;
    uint64_t size = 0;

    TALLY_TRY(tally_receive(c, from, REPLICA_TAG, &size, sizeof size));
    incoming in = {.from = from, .bytes = malloc(size + 1), .size = size};
    tally_status status = TALLY_OK;

    if (!in.bytes)
        return TALLY_FAIL(MEMORY, "no memory for a snapshot of %zu bytes", in.size);
    while (!status && in.received < in.size)
        status = receive_array(c, &in, out);
    if (status) {
        free(in.bytes);
        return status;
    }
    pthread_mutex_lock(&proc->lock);
    bool stored =
        tally_snapshot_store_put(&proc->recovery->store, step, from, in.bytes, in.size);
    pthread_mutex_unlock(&proc->lock);
    return stored ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a snapshot");
}

/* (*receivers)[p] <- the process that keeps the replicas of process p; owned by the caller. */
static tally_status choose_receivers(const tally_comm *c, const tally_recovery *rec,
                                     int **receivers)
{
    int *hosts = *receivers = calloc((size_t)rec->count, sizeof *hosts);

    if (!hosts) return TALLY_FAIL(MEMORY, "no memory for %d processes", rec->count);
    for (int p = 0; p < rec->count; p++)
        hosts[p] = c->ops->host_of(c, tally_recovery_first_rank(rec, p));
    return second_copy_choose(hosts, rec->count, MAX_REPLICATED_PROCESSES);
}

tally_status replication_run(tally_comm *c, uint64_t step, snapshot_source own)
{
    const tally_host_process *proc = tally_hosted_rank(c)->process;
    const tally_recovery *rec = proc->recovery;
    TALLY_SCOPED int *receivers = NULL;

    TALLY_TRY(choose_receivers(c, rec, &receivers));
    const uint64_t size = snapshot_source_bytes(own);
    outgoing out = {.to = tally_recovery_first_rank(rec, receivers[rec->me]),
                    .array = own.arrays,
                    .left = size};

    TALLY_TRY(tally_send(c, out.to, REPLICA_TAG, &size, sizeof size));
    for (int from = 0; c->rank == proc->first_rank && from < c->size; from++) {
        if (receivers[tally_recovery_index_of_rank(rec, from)] != rec->me) continue;
        TALLY_TRY(receive_replica(c, step, from, &out));
        TALLY_TRY(send_rest(c, &out));
    }
    return send_rest(c, &out);
}

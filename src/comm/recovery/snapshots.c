/* snapshots.c — what ranks keep with a neighbour, to go on from when their process is lost.
 *
 *     weights, what all ranks share    each process has its own copy
 *     what a rank has alone            its process, and the next one that is left
 *
 * Copies leave like any message and nobody waits for them: until one has come whole, the
 * one before is there. */

#include "comm/recovery/snapshots.h"

#include <stdlib.h>
#include <string.h>

static const tally_virtual_rank *resident_of(const tally_comm *c)
{
    const tally_hosted_comm *s = c->inner;

    return s->me;
}

bool tally_snapshots_enabled(const tally_comm *c)
{
    return strcmp(c->ops->about.name, "hosted") == 0 &&
           resident_of(c)->house->terms->options->guard;
}

bool tally_snapshots_single_process(const tally_comm *c)
{
    return resident_of(c)->house->all->count == 1;
}

bool tally_snapshots_record_step(const tally_comm *c, uint64_t step,
                                 tally_recovery_stats *toll)
{
    tally_recovery *all = resident_of(c)->house->all;
    bool first = all->told != all->epoch;

    if (first)
        *toll = (tally_recovery_stats){all->count, all->below->size, all->reached,
                                       tally_now(all->below) - all->since};
    all->told = all->epoch;
    all->reached = step;
    return first;
}

bool tally_snapshots_is_leader(const tally_comm *c)
{
    return resident_of(c)->rank == resident_of(c)->house->first;
}

static tally_status put(tally_host_process *h, uint64_t step, int rank, void *bytes,
                        size_t size)
{
    if (tally_snapshot_store_put(&h->all->vault, step, rank, bytes, size))
        return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory to keep what ranks go on from");
}

tally_status tally_snapshots_save_shared(const tally_comm *c, uint64_t step,
                                         void *bytes, size_t size)
{
    tally_host_process *h = resident_of(c)->house;

    pthread_mutex_lock(&h->lock);
    tally_status status = put(h, step, TALLY_SNAPSHOT_SHARED, bytes, size);
    pthread_mutex_unlock(&h->lock);
    return status;
}

/* To the next process that is left. */
static tally_status send_copy(tally_host_process *h, uint64_t step, int rank,
                              const void *bytes, size_t size)
{
    const tally_recovery *all = h->all;
    tally_envelope address = {.to = TALLY_SNAPSHOT_DESTINATION,
                              .from = rank,
                              .context = (int32_t)(step >> 31),
                              .tag = (int32_t)(step & INT32_MAX),
                              .bytes = size};
    bool copied;

    if (all->count == 1) return TALLY_OK;
    TALLY_TRY(tally_mux_send(&h->wire, all->alive[(all->me + 1) % all->count], address,
                             bytes, NULL, &copied));
    return tally_mux_flush(&h->wire);
}

tally_status tally_snapshots_save_private(const tally_comm *c, uint64_t step,
                                          void *bytes, size_t size)
{
    int rank = resident_of(c)->rank;
    tally_host_process *h = resident_of(c)->house;

    pthread_mutex_lock(&h->lock);
    tally_status status = send_copy(h, step, rank, bytes, size);
    if (status)
        free(bytes);
    else
        status = put(h, step, rank, bytes, size);
    pthread_mutex_unlock(&h->lock);
    return status;
}

tally_status tally_snapshots_receive_replica(tally_host_process *h,
                                             const tally_envelope *to, int process,
                                             const void *data)
{
    uint64_t step = (uint64_t)to->context << 31 | (uint64_t)to->tag;
    size_t size = (size_t)to->bytes;
    void *room = malloc(size + 1);
    tally_request nobody;

    if (!room) return TALLY_FAIL(MEMORY, "no memory for a copy of %zu bytes", size);
    if (data) return put(h, step, to->from, memcpy(room, data, size), size);
    tally_letter *letter = tally_letter_open(&h->desk, &nobody);
    if (!letter) {
        free(room);
        return TALLY_FAIL(MEMORY, "no memory for a message");
    }
    letter->owner = TALLY_SNAPSHOT_OWNER;
    letter->context = to->context;
    letter->tag = to->tag;
    letter->peer = to->from;
    letter->room = room;
    letter->bytes = size;
    return tally_mux_fetch(&h->wire, process, to->ticket, room, size, letter);
}

void tally_snapshots_store_replica(tally_host_process *h, tally_letter *letter)
{
    uint64_t step = (uint64_t)letter->context << 31 | (uint64_t)letter->tag;

    /* Without memory the copy before has to do. */
    tally_snapshot_store_put(&h->all->vault, step, letter->peer, letter->room,
                             letter->bytes);
    letter->owner = 0;
    tally_letter_close(&h->desk, letter);
}

void tally_snapshots_drop_pending(tally_host_process *h)
{
    for (tally_letter *letter = h->desk.all; letter; letter = letter->older)
        if (letter->owner == TALLY_SNAPSHOT_OWNER) free(letter->room);
}

/* ---- after a loss ---- */

bool tally_snapshots_restarted(const tally_comm *c)
{
    return tally_snapshots_enabled(c) && resident_of(c)->house->all->epoch > 0;
}

static const tally_snapshot *find(const tally_comm *c, int rank)
{
    tally_host_process *h = resident_of(c)->house;

    if (!h->all->step) return NULL;
    pthread_mutex_lock(&h->lock);
    const tally_snapshot *d =
        tally_snapshot_store_find(&h->all->vault, h->all->step, rank);
    pthread_mutex_unlock(&h->lock);
    return d;
}

const tally_snapshot *tally_snapshots_shared(const tally_comm *c)
{
    return find(c, TALLY_SNAPSHOT_SHARED);
}

const tally_snapshot *tally_snapshots_private(const tally_comm *c)
{
    return find(c, resident_of(c)->rank);
}

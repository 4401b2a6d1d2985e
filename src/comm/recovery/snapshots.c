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

static const tally_resident *resident_of(const tally_comm *c)
{
    const tally_hosted_seat *s = c->inner;

    return s->me;
}

bool tally_guarded(const tally_comm *c)
{
    return strcmp(c->ops->about.name, "hosted") == 0 &&
           resident_of(c)->house->terms->options->guard;
}

bool tally_guarded_alone(const tally_comm *c)
{
    return resident_of(c)->house->all->count == 1;
}

bool tally_guarded_step(const tally_comm *c, uint64_t step, tally_toll *toll)
{
    tally_survivors *all = resident_of(c)->house->all;
    bool first = all->told != all->epoch;

    if (first)
        *toll = (tally_toll){all->count, all->below->size, all->reached,
                             tally_now(all->below) - all->since};
    all->told = all->epoch;
    all->reached = step;
    return first;
}

bool tally_guarded_leads(const tally_comm *c)
{
    return resident_of(c)->rank == resident_of(c)->house->first;
}

static tally_status put(tally_house *h, uint64_t step, int rank, void *bytes,
                        size_t size)
{
    if (tally_vault_put(&h->all->vault, step, rank, bytes, size)) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory to keep what ranks go on from");
}

tally_status tally_guarded_keep_common(const tally_comm *c, uint64_t step, void *bytes,
                                       size_t size)
{
    tally_house *h = resident_of(c)->house;

    pthread_mutex_lock(&h->lock);
    tally_status status = put(h, step, TALLY_OF_ALL, bytes, size);
    pthread_mutex_unlock(&h->lock);
    return status;
}

/* To the next process that is left. */
static tally_status send_copy(tally_house *h, uint64_t step, int rank,
                              const void *bytes, size_t size)
{
    const tally_survivors *all = h->all;
    tally_address address = {.to = TALLY_TO_VAULT,
                             .from = rank,
                             .context = (int32_t)(step >> 31),
                             .tag = (int32_t)(step & INT32_MAX),
                             .bytes = size};
    bool copied;

    if (all->count == 1) return TALLY_OK;
    TALLY_TRY(tally_wire_send(&h->wire, all->alive[(all->me + 1) % all->count], address,
                              bytes, NULL, &copied));
    return tally_wire_begin(&h->wire);
}

tally_status tally_guarded_keep_own(const tally_comm *c, uint64_t step, void *bytes,
                                    size_t size)
{
    int rank = resident_of(c)->rank;
    tally_house *h = resident_of(c)->house;

    pthread_mutex_lock(&h->lock);
    tally_status status = send_copy(h, step, rank, bytes, size);
    if (status)
        free(bytes);
    else
        status = put(h, step, rank, bytes, size);
    pthread_mutex_unlock(&h->lock);
    return status;
}

tally_status tally_guarded_accept(tally_house *h, const tally_address *to, int process,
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
    letter->owner = TALLY_FOR_VAULT;
    letter->context = to->context;
    letter->tag = to->tag;
    letter->peer = to->from;
    letter->room = room;
    letter->bytes = size;
    return tally_wire_fetch(&h->wire, process, to->ticket, room, size, letter);
}

void tally_guarded_store(tally_house *h, tally_letter *letter)
{
    uint64_t step = (uint64_t)letter->context << 31 | (uint64_t)letter->tag;

    /* Without memory the copy before has to do. */
    tally_vault_put(&h->all->vault, step, letter->peer, letter->room, letter->bytes);
    letter->owner = 0;
    tally_letter_close(&h->desk, letter);
}

void tally_guarded_drop(tally_house *h)
{
    for (tally_letter *letter = h->desk.all; letter; letter = letter->older)
        if (letter->owner == TALLY_FOR_VAULT) free(letter->room);
}

/* ---- after a loss ---- */

bool tally_guarded_again(const tally_comm *c)
{
    return tally_guarded(c) && resident_of(c)->house->all->epoch > 0;
}

static const tally_deposit *find(const tally_comm *c, int rank)
{
    tally_house *h = resident_of(c)->house;

    if (!h->all->step) return NULL;
    pthread_mutex_lock(&h->lock);
    const tally_deposit *d = tally_vault_find(&h->all->vault, h->all->step, rank);
    pthread_mutex_unlock(&h->lock);
    return d;
}

const tally_deposit *tally_guarded_common(const tally_comm *c)
{
    return find(c, TALLY_OF_ALL);
}

const tally_deposit *tally_guarded_own(const tally_comm *c)
{
    return find(c, resident_of(c)->rank);
}

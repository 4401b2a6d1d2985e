/* process_ring.c — the ring all-reduce, taken by the first rank of a process for all of them.
 *
 * In ring.c block b starts at rank b; of N ranks the next N - 1 add to it, and N - 1 more
 * take its sum.  Here it passes the c ranks of a process, first .. last, at once:
 *
 *     stage s    block last - s: it starts here while s < c, else it came as message s - c;
 *                it goes on to the next process as message s
 *
 * The order of each sum, and the bytes between processes, are those of ring.c.  But a
 * vector is read once and written once, and its rank is woken once, not 2 (N - 1) times.
 *
 * The other ranks lend their vectors by posting a receive into them, which an empty message
 * ends.  The first one touches them under the lock of the process, and only while those
 * receives are there: a rank that fails takes its memory back as from any message. */

#include "comm/transport/virtual/process_ring.h"

#include "comm/collective/move.h"
#include "comm/transport/virtual/hosted.h"

#include <stdlib.h>
#include <string.h>

enum {
    CHUNK = 4096 /* values that pass all ranks while they are in the first cache */
};

typedef struct progress {
    int present;         /* ranks of this process that have begun */
    int posted, arrived; /* messages from the left */
    int passed, gone;    /* stages; of those, whose message has left */
} progress;

typedef struct tally_house_ring {
    tally_host_process *house;
    int left, right; /* first ranks of the processes beside this one */
    int messages;    /* each way; none where one process has all ranks */
    bool lasts;      /* the scratch is the wire's, which may lose a process */
    bool spares;     /* the first rank alone gets the sum */
    progress at;
    tally_real *vectors[]; /* of this process's ranks, under the lock */
} ring;

/* Not counted: the books hold what each rank sends in ring.c. */
static tally_status send(tally_comm *c, int to, int tag, const tally_real *v, size_t n,
                         tally_request *r)
{
    *r = (tally_request){.peer = to, .tag = tag, .bytes = n * sizeof *v};
    TALLY_TRY(c->ops->isend(c, to, tag, v, r->bytes, r));
    r->active = true;
    return TALLY_OK;
}

/* An empty message inside a process is done when it is sent. */
static tally_status nod(tally_sum *s, int to)
{
    tally_request r;

    return send(s->task.comm, to, s->tag + 1, NULL, 0, &r);
}

static void count_sent(void *sum, int to, tally_span about, uint64_t bytes)
{
    const tally_sum *s = sum;

    (void)about;
    tally_count_written(s->task.comm, to, s->tag, bytes);
}

static void keep_books(tally_sum *s, bool receives)
{
    tally_comm *c = s->task.comm;
    int left = (c->rank + c->size - 1) % c->size;

    tally_sum_tell(c, TALLY_SUM_RING, s->n, count_sent, s);
    if (!receives)
        tally_count_read(c, left, s->tag,
                         tally_sum_bytes(c, TALLY_SUM_RING, left, s->n));
}

/* ---- a stage ---- */

static tally_span block_of(const tally_sum *s, int stage)
{
    const tally_host_process *h = s->house_ring->house;
    int size = s->task.comm->size, last = h->first + h->count - 1;

    return tally_ring_block((last + size - stage % size) % size, size, s->n);
}

/* How many ranks a stage's block has passed when it is at the first one here; below 0, it
 * starts behind that. */
static int hops_of(const tally_sum *s, int stage)
{
    return stage + 1 - s->house_ring->house->count;
}

/* The vector in which it comes, and from which it leaves: a whole sum goes to its place,
 * unless the wire would copy it on its way there. */
static tally_real *carrier_of(const tally_sum *s, int stage)
{
    bool whole = hops_of(s, stage) >= s->task.comm->size;

    return whole && !s->house_ring->lasts ? s->v : s->scratch;
}

static void add(tally_real *restrict sum, const tally_real *restrict v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        sum[i] += v[i];
}

/* Without other processes a block goes both laps at once. */
static void pass_chunk(const tally_sum *s, int stage, size_t first, size_t n)
{
    const ring *r = s->house_ring;
    int size = s->task.comm->size, count = r->house->count, hops = hops_of(s, stage);
    int end = r->messages && hops + count < 2 * size ? hops + count : 2 * size - 1;
    tally_real *sum = r->messages ? carrier_of(s, stage) + first : s->scratch;

    for (int hop = hops > 0 ? hops : 0; hop < end; hop++) {
        int place = (hop - hops) % count;
        tally_real *v = r->vectors[place] + first;

        if (hop == 0)
            memcpy(sum, v, n * sizeof *v);
        else if (hop < size)
            add(sum, v, n);
        if (hop >= size - 1 && v != sum && (place == 0 || !r->spares))
            memcpy(v, sum, n * sizeof *v);
    }
}

/* Under the lock. */
static tally_status borrow(tally_sum *s)
{
    ring *r = s->house_ring;
    const tally_host_process *h = r->house;

    r->vectors[0] = s->v;
    for (int i = 1; i < h->count; i++) {
        const tally_letter *loan = h->residents[i].mailbox.receives;

        while (loan && (loan->context != 0 || loan->tag != s->tag + 1))
            loan = loan->next;
        if (!loan) return TALLY_FAIL(ABORTED, "rank %d has left a sum", h->first + i);
        if (loan->bytes != s->n * sizeof *s->v)
            return TALLY_FAIL(MISMATCH, "rank %d sums %zu values, rank %d sums %zu",
                              h->first, s->n, h->first + i, loan->bytes / sizeof *s->v);
        r->vectors[i] = loan->room;
    }
    return TALLY_OK;
}

static tally_status pass(tally_sum *s, int stage)
{
    tally_host_process *h = s->house_ring->house;
    tally_span block = block_of(s, stage);

    pthread_mutex_lock(&h->lock);
    tally_status status = borrow(s);
    for (size_t i = 0; !status && i < block.count; i += CHUNK)
        pass_chunk(s, stage, block.first + i,
                   block.count - i < CHUNK ? block.count - i : CHUNK);
    pthread_mutex_unlock(&h->lock);
    return status;
}

/* ---- the first rank ---- */

static tally_request *incoming(tally_sum *s, int message)
{
    return &s->requests[message % TALLY_SUM_DEPTH];
}

static tally_request *outgoing(tally_sum *s, int message)
{
    return &s->requests[TALLY_SUM_DEPTH + message % TALLY_SUM_DEPTH];
}

/* A block's place is free once it has left there, a lap ago. */
static tally_status receive_some(tally_sum *s)
{
    ring *r = s->house_ring;
    tally_comm *c = s->task.comm;
    progress *at = &r->at;

    for (; at->posted < r->messages && at->posted - at->arrived < TALLY_SUM_DEPTH;
         at->posted++) {
        int stage = at->posted + r->house->count;
        tally_span block = block_of(s, stage);

        if (stage - c->size >= at->gone) break;
        TALLY_TRY(tally_irecv(c, r->left, s->tag, carrier_of(s, stage) + block.first,
                              block.count * sizeof *s->v, incoming(s, at->posted)));
    }
    return TALLY_OK;
}

static tally_status pass_one(tally_sum *s)
{
    ring *r = s->house_ring;
    int stage = r->at.passed;
    tally_span block = block_of(s, stage);

    if (stage >= r->house->count + r->at.arrived ||
        stage - r->at.gone >= TALLY_SUM_DEPTH)
        return TALLY_OK;
    TALLY_TRY(pass(s, stage));
    r->at.passed++;
    if (stage >= r->messages) return TALLY_OK;
    return send(s->task.comm, r->right, s->tag, carrier_of(s, stage) + block.first,
                block.count, outgoing(s, stage));
}

/* Counts the oldest of some messages if it is done. */
static tally_status reap(tally_comm *c, tally_request *oldest, int *ended, int begun)
{
    bool done = false;

    if (*ended < begun) TALLY_TRY(tally_test(c, oldest, &done, NULL));
    *ended += done;
    return TALLY_OK;
}

static tally_status go_round(tally_sum *s)
{
    progress *at = &s->house_ring->at, before;
    tally_comm *c = s->task.comm;

    do {
        before = *at;
        TALLY_TRY(receive_some(s));
        TALLY_TRY(pass_one(s));
        TALLY_TRY(reap(c, incoming(s, at->arrived), &at->arrived, at->posted));
        TALLY_TRY(reap(c, outgoing(s, at->gone), &at->gone, at->passed));
    } while (memcmp(at, &before, sizeof before) != 0);
    return TALLY_OK;
}

/* One after the other; the request is that of rank number `present`. */
static tally_status await_lenders(tally_sum *s)
{
    ring *r = s->house_ring;
    tally_comm *c = s->task.comm;

    while (r->at.present < r->house->count) {
        bool done;

        TALLY_TRY(tally_test(c, s->requests, &done, NULL));
        if (!done || ++r->at.present == r->house->count) break;
        TALLY_TRY(
            tally_irecv(c, c->rank + r->at.present, s->tag + 1, NULL, 0, s->requests));
    }
    return TALLY_OK;
}

static tally_status lead(tally_task *t)
{
    tally_sum *s = (tally_sum *)t;
    ring *r = s->house_ring;
    int count = r->house->count;

    if (s->phase < 0) {
        s->phase = 0;
        r->at = (progress){0};
        keep_books(s, r->messages > 0);
    }
    TALLY_TRY(await_lenders(s));
    if (r->at.present == count) TALLY_TRY(go_round(s));
    t->done = r->at.gone == count + r->messages;
    for (int i = 1; t->done && i < count; i++)
        TALLY_TRY(nod(s, t->comm->rank + i));
    return TALLY_OK;
}

/* ---- the others ---- */

static tally_status lend(tally_task *t)
{
    tally_sum *s = (tally_sum *)t;
    int first = s->house_ring->house->first;
    bool done;

    if (s->phase < 0) {
        s->phase = 0;
        keep_books(s, false);
        TALLY_TRY(tally_irecv(t->comm, first, s->tag + 1, s->v, s->n * sizeof *s->v,
                              s->requests));
        TALLY_TRY(nod(s, first));
    }
    TALLY_TRY(tally_test(t->comm, s->requests, &done, NULL));
    t->done = done;
    return TALLY_OK;
}

/* ---- open and close ---- */

bool tally_process_ring_applies(const tally_comm *c)
{
    const tally_host_process *h = tally_hosted_process(c);

    return h && h->all->count < c->size;
}

static tally_status no_memory(const tally_sum *s)
{
    return TALLY_FAIL(MEMORY, "no memory to sum %zu values over %d ranks", s->most,
                      s->task.comm->size);
}

static tally_status open_scratch(tally_sum *s, ring *r)
{
    tally_host_process *h = r->house;

    r->lasts = r->messages > 0 && h->wire.guarded;
    if (r->lasts) {
        pthread_mutex_lock(&h->lock);
        s->scratch = tally_mux_allocate(&h->wire, s->most * sizeof *s->scratch);
        pthread_mutex_unlock(&h->lock);
    } else {
        s->scratch = tally_allocate(r->messages ? s->most : CHUNK, sizeof *s->scratch);
    }
    return s->scratch ? TALLY_OK : no_memory(s);
}

tally_status tally_process_ring_open(tally_sum *s)
{
    const tally_comm *c = s->task.comm;
    tally_host_process *h = tally_hosted_process(c);
    const tally_recovery *all = h->all;
    bool leads = c->rank == h->first, alone = all->count == 1;
    ring *r =
        calloc(1, sizeof *r + (leads ? (size_t)h->count : 0) * sizeof *r->vectors);

    s->house_ring = r;
    if (!r) return no_memory(s);
    r->house = h;
    r->left = tally_recovery_first_rank(all, (all->me + all->count - 1) % all->count);
    r->right = (h->first + h->count) % c->size;
    r->messages = alone ? 0 : 2 * (c->size - 1);
    s->task.advance = leads ? lead : lend;
    s->task.in_order = false;
    return leads ? open_scratch(s, r) : TALLY_OK;
}

void tally_process_ring_leader_only(tally_sum *s)
{
    if (s->algorithm == TALLY_SUM_RING && s->house_ring) s->house_ring->spares = true;
}

void tally_process_ring_close(tally_sum *s)
{
    ring *r = s->house_ring;

    if (r && r->lasts && s->scratch) {
        pthread_mutex_lock(&r->house->lock);
        tally_mux_free(&r->house->wire, s->scratch);
        pthread_mutex_unlock(&r->house->lock);
        s->scratch = NULL;
    }
    free(r);
}

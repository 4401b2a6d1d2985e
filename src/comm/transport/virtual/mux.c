/* mux.c — messages between processes that each run several ranks.
 *
 *     short    one message: address and bytes
 *     long     the address, with a ticket; the bytes follow as a message of their own,
 *              tagged with it, when a receive has asked for them
 *
 * So long ones go straight to where a rank wants them.  The comm below has one rank a
 * process and moves all of it; one receive for addresses is always posted.
 *
 * It may take its time in a call: an MPI offers the core to others when it finds nothing.
 * So ranks only say what is to be sent, and one of them at a time, who has the turn,
 * calls it without the lock that they share. */

#include "comm/transport/virtual/mux.h"

#include <math.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

enum { ADDRESS_TAG = 0, TICKETS = 16000, LABEL = sizeof(tally_envelope) };

/* A message of the comm below: an address with a copy of its bytes, or long bytes. */
struct tally_transfer {
    tally_request r;
    tally_transfer *next;
    tally_letter *letter;    /* whose fate it decides; NULL: nobody's */
    bool is_receive, copies; /* its bytes pass through `room` */
    int process, tag;
    void *data;
    size_t size;
    void *room; /* owned: a copy of long bytes, where the wire is guarded */
    size_t room_size;
    tally_envelope address;
    unsigned char bytes[TALLY_MUX_EAGER_BYTES];
};

_Static_assert(offsetof(tally_transfer, bytes) ==
                   offsetof(tally_transfer, address) + LABEL,
               "bytes follow their address");

/* ---- under the lock ---- */

static tally_transfer *take(tally_transfer **spare)
{
    tally_transfer *p = *spare;

    if (!p) return calloc(1, sizeof *p);
    *spare = p->next;
    p->next = NULL;
    p->letter = NULL;
    p->is_receive = false;
    return p;
}

static void put_back(tally_mux *w, tally_transfer *p)
{
    tally_transfer **spare = p->room ? &w->roomy : &w->spare;

    p->next = *spare;
    *spare = p;
}

static tally_status no_memory(void)
{
    return TALLY_FAIL(MEMORY, "no memory for a message to another process");
}

static bool lies_in(const tally_transfer *p, const void *data)
{
    return (uintptr_t)data - (uintptr_t)p->room < p->room_size;
}

static bool lasts(const tally_mux *w, const void *data)
{
    const tally_transfer *p = w->lasting;

    while (p && !lies_in(p, data))
        p = p->next;
    return p != NULL;
}

/* NULL: no memory. */
static tally_transfer *ask(tally_mux *w, int process, int tag, void *data, size_t size)
{
    bool copies = w->guarded && tag != ADDRESS_TAG && !lasts(w, data);
    tally_transfer *p = take(copies ? &w->roomy : &w->spare);

    if (!p) return NULL;
    p->copies = copies;
    p->process = process;
    p->tag = tag;
    p->data = data;
    p->size = size;
    if (w->asked)
        w->last->next = p;
    else
        w->asked = p;
    w->last = p;
    return p;
}

/* For a copy of all that the parcel is about. */
static bool make_room(tally_transfer *p)
{
    if (p->size <= p->room_size) return true;
    free(p->room);
    p->room = malloc(p->size);
    p->room_size = p->room ? p->size : 0;
    return p->room != NULL;
}

static tally_status send_address(tally_mux *w, int process, const tally_envelope *to,
                                 const void *data, size_t bytes)
{
    tally_transfer *p = ask(w, process, ADDRESS_TAG, NULL, LABEL + bytes);

    if (!p) return no_memory();
    p->data = &p->address;
    p->address = *to;
    if (bytes) memcpy(p->bytes, data, bytes);
    return TALLY_OK;
}

tally_status tally_mux_send(tally_mux *w, int process, tally_envelope to,
                            const void *data, tally_letter *letter, bool *copied)
{
    *copied = to.bytes <= TALLY_MUX_EAGER_BYTES;
    if (*copied) return send_address(w, process, &to, data, (size_t)to.bytes);
    to.ticket = w->ticket = w->ticket % TICKETS + 1;
    TALLY_TRY(send_address(w, process, &to, NULL, 0));
    tally_transfer *p = ask(w, process, to.ticket, (void *)(uintptr_t)data, to.bytes);
    if (!p || (p->copies && !make_room(p))) return no_memory();
    *copied = p->copies;
    if (*copied)
        p->data = memcpy(p->room, data, to.bytes);
    else
        p->letter = letter;
    return TALLY_OK;
}

tally_status tally_mux_fetch(tally_mux *w, int process, int ticket, void *to,
                             size_t bytes, tally_letter *letter)
{
    tally_transfer *p = ask(w, process, ticket, to, bytes);

    if (!p || (p->copies && !make_room(p))) return no_memory();
    p->is_receive = true;
    p->letter = letter;
    return TALLY_OK;
}

/* ---- with the turn, without the lock ---- */

/* The comm's own calls count what goes by a channel, and allow fewer tags. */
static tally_status receive(const tally_mux *w, int from, int tag, void *p, size_t most,
                            tally_request *r)
{
    *r = (tally_request){.is_receive = true,
                         .peer = from,
                         .tag = tally_mux_tag(w->epoch, tag),
                         .bytes = most};
    TALLY_TRY(w->below->ops->irecv(w->below, from, r->tag, p, most, r));
    r->active = true;
    return TALLY_OK;
}

static tally_status send(const tally_mux *w, int to, int tag, const void *p, size_t n,
                         tally_request *r)
{
    *r = (tally_request){.peer = to, .tag = tally_mux_tag(w->epoch, tag), .bytes = n};
    TALLY_TRY(w->below->ops->isend(w->below, to, r->tag, p, n, r));
    r->active = true;
    return TALLY_OK;
}

static tally_status expect_address(tally_mux *w)
{
    return receive(w, TALLY_ANY, ADDRESS_TAG, &w->coming->address,
                   LABEL + TALLY_MUX_EAGER_BYTES, &w->coming->r);
}

/* Most short messages have left when they are sent. */
static tally_status begin(tally_mux *w, tally_transfer *p)
{
    tally_note note;
    bool done = false;

    p->next = w->under_way;
    w->under_way = p;
    if (p->is_receive)
        return receive(w, p->process, p->tag, p->copies ? p->room : p->data, p->size,
                       &p->r);
    TALLY_TRY(send(w, p->process, p->tag, p->data, p->size, &p->r));
    if (!p->letter) TALLY_TRY(w->below->ops->test(w->below, &p->r, &done, &note));
    p->r.active = !done;
    return TALLY_OK;
}

static tally_status begin_all(tally_mux *w, tally_transfer *asked)
{
    for (tally_transfer *p = asked, *next; p; p = next) {
        next = p->next;
        TALLY_TRY(begin(w, p));
    }
    return TALLY_OK;
}

/* *done <- parcels that are no longer under way. */
static void sort(tally_mux *w, tally_transfer **done)
{
    for (tally_transfer **at = &w->under_way; *at;) {
        tally_transfer *p = *at;

        if (p->r.active) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        p->next = *done;
        *done = p;
    }
}

/* w->watched <- the receive for addresses and all that is under way; how many, 0: no
 * memory. */
static size_t watch(tally_mux *w)
{
    size_t count = 1;

    for (const tally_transfer *p = w->under_way; p; p = p->next)
        count++;
    if (count > w->watched_room) {
        tally_request **more = realloc(w->watched, 2 * count * sizeof *more);

        if (!more) return 0;
        w->watched = more;
        w->watched_room = 2 * count;
    }
    w->watched[0] = &w->coming->r;
    count = 1;
    for (tally_transfer *p = w->under_way; p; p = p->next)
        w->watched[count++] = &p->r;
    return count;
}

/* *which: 0 for an address, more for another message, -1 when nothing is done. */
static tally_status look(tally_mux *w, double deadline, int *which, int *process)
{
    size_t count = watch(w);
    tally_note note = {.peer = 0};

    if (!count) return no_memory();
    TALLY_TRY(
        w->below->ops->wait_some(w->below, w->watched, count, deadline, which, &note));
    if (*which >= 0) w->watched[*which]->active = false;
    *process = note.peer;
    return TALLY_OK;
}

/* ---- both ---- */

static tally_status hand_out(tally_mux *w, tally_transfer *done, bool came, int process)
{
    const tally_transfer *p = w->coming;

    for (tally_transfer *next; done; done = next) {
        next = done->next;
        if (done->letter && done->is_receive && done->copies)
            memcpy(done->data, done->room, done->size);
        if (done->letter) w->settle(w->context, done->letter);
        put_back(w, done);
    }
    if (!came) return TALLY_OK;
    TALLY_TRY(w->deliver(w->context, &p->address, process,
                         p->address.ticket ? NULL : p->bytes));
    return expect_address(w);
}

/* With the turn. */
static tally_status begin_asked(tally_mux *w)
{
    tally_status status = TALLY_OK;

    while (!status && w->asked) {
        tally_transfer *asked = w->asked;

        w->asked = NULL;
        pthread_mutex_unlock(w->lock);
        status = begin_all(w, asked);
        pthread_mutex_lock(w->lock);
    }
    return status;
}

/* The lock is free while it waits for the turn: who has that needs it. */
static bool take_turn(tally_mux *w, bool waits)
{
    if (pthread_mutex_trylock(&w->turn) == 0) return true;
    if (!waits) return false;
    pthread_mutex_unlock(w->lock);
    pthread_mutex_lock(&w->turn);
    pthread_mutex_lock(w->lock);
    return true;
}

tally_status tally_mux_flush(tally_mux *w)
{
    if (!w->asked || !take_turn(w, false)) return TALLY_OK;
    tally_status status = begin_asked(w);
    pthread_mutex_unlock(&w->turn);
    return status;
}

tally_status tally_mux_poll(tally_mux *w, double deadline)
{
    int which = -1, process = 0;
    tally_transfer *done = NULL;

    if (!w->coming || !take_turn(w, deadline > 0)) return TALLY_OK;
    tally_status status = begin_asked(w);
    if (!status) {
        pthread_mutex_unlock(w->lock);
        status = look(w, deadline, &which, &process);
        sort(w, &done);
        pthread_mutex_lock(w->lock);
    }
    if (!status) status = hand_out(w, done, which == 0, process);
    if (!status) status = begin_asked(w); /* of others, meanwhile */
    pthread_mutex_unlock(&w->turn);
    return status;
}

/* Only who has the turn knows what is under way. */
void tally_mux_cancel(tally_mux *w, const tally_letter *letter)
{
    if (!w->coming) return;
    take_turn(w, true);
    for (tally_transfer *p = w->under_way; p; p = p->next)
        if (p->letter == letter) {
            if (!w->guarded) tally_abandon(w->below, &p->r);
            p->letter = NULL;
        }
    for (tally_transfer **at = &w->asked; *at;) {
        tally_transfer *p = *at;

        if (p->letter == letter) {
            *at = p->next;
            put_back(w, p);
            continue;
        }
        w->last = p;
        at = &p->next;
    }
    pthread_mutex_unlock(&w->turn);
}

/* ---- rooms that outlast their ranks ---- */

void *tally_mux_allocate(tally_mux *w, size_t bytes)
{
    tally_transfer *p = calloc(1, sizeof *p);
    void *room = p ? tally_allocate(bytes, 1) : NULL;

    if (!room) {
        free(p);
        return NULL;
    }
    p->room = room;
    p->room_size = bytes;
    p->next = w->lasting;
    w->lasting = p;
    return room;
}

static bool is_used(const tally_transfer *room, const tally_transfer *by)
{
    while (by && !lies_in(room, by->data))
        by = by->next;
    return by != NULL;
}

/* One that a message may still use is set adrift with the wire's end. */
void tally_mux_free(tally_mux *w, void *room)
{
    take_turn(w, true);
    tally_transfer **at = &w->lasting;

    while ((*at)->room != room)
        at = &(*at)->next;
    tally_transfer *p = *at;
    if (!is_used(p, w->under_way) && !is_used(p, w->asked)) {
        *at = p->next;
        free(p->room);
        free(p);
    }
    pthread_mutex_unlock(&w->turn);
}

/* ---- start and end ---- */

tally_status tally_mux_check_tags(int epoch, int max_tag)
{
    int needed = tally_mux_tag(epoch + 1, 0) - 1;

    if (needed <= max_tag) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "--guard needs message tags up to %d to continue without %d of "
                      "its processes, and this MPI has MPI_TAG_UB = %d",
                      needed, epoch, max_tag);
}

tally_status tally_mux_open(tally_mux *w, tally_comm *below, bool alone)
{
    pthread_mutex_init(&w->turn, NULL);
    w->below = below;
    if (alone) return TALLY_OK;
    w->coming = take(&w->spare);
    return w->coming ? expect_address(w) : no_memory();
}

static void free_all(tally_transfer *p)
{
    for (tally_transfer *next; p; p = next) {
        next = p->next;
        free(p->room);
        free(p);
    }
}

/* What a lost process was to send or to get is never done, and its memory stays. */
static void set_adrift(tally_transfer **list)
{
    static tally_transfer *adrift;

    for (tally_transfer *p = *list, *next; p; p = next) {
        next = p->next;
        p->next = adrift;
        adrift = p;
    }
    *list = NULL;
}

void tally_mux_close(tally_mux *w)
{
    if (!w->below) return;
    for (tally_transfer *p = w->under_way; p; p = p->next)
        tally_abandon(w->below, &p->r);
    if (w->coming) tally_abandon(w->below, &w->coming->r);
    if (w->guarded) {
        set_adrift(&w->under_way);
        set_adrift(&w->coming);
    }
    set_adrift(&w->lasting);
    free_all(w->under_way);
    free_all(w->asked);
    free_all(w->spare);
    free_all(w->roomy);
    free_all(w->coming);
    free(w->watched);
    pthread_mutex_destroy(&w->turn);
    *w = (tally_mux){0};
}

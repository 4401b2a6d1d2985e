/* mailbox.c — matching sends with receives, for ranks that live in one process.
 *
 * As in MPI: a receive takes the oldest send that fits its comm, sender and tag, and a
 * send goes to the oldest receive.  Data are copied once when the receive is there
 * first, else twice: a buffered send keeps a copy.  Letters are recycled, and copies by
 * powers of two, so a program that repeats itself stops allocating. */

#include "comm/transport/mailbox.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* ---- copies ---- */

static tally_copy *copy_open(tally_desk *desk, size_t bytes)
{
    size_t size = 0;

    while (size + 1 < TALLY_COPY_SIZES && bytes > (size_t)1 << size)
        size++;
    tally_copy *copy = desk->copies[size];
    if (copy) {
        desk->copies[size] = copy->next;
        return copy;
    }
    copy = malloc(sizeof *copy + ((size_t)1 << size));
    if (copy) copy->size = size;
    return copy;
}

static void copy_close(tally_desk *desk, tally_copy *copy)
{
    if (!copy) return;
    copy->next = desk->copies[copy->size];
    desk->copies[copy->size] = copy;
}

/* ---- letters ---- */

tally_letter *tally_letter_of(const tally_request *r)
{
    tally_letter *letter;

    memcpy(&letter, r->room, sizeof letter);
    return letter;
}

static void hold(tally_request *r, tally_letter *letter)
{
    _Static_assert(sizeof(letter) <= sizeof(r->room), "a request holds a pointer");
    memcpy(r->room, &letter, sizeof letter);
}

void tally_letter_let_go(tally_request *r)
{
    hold(r, NULL);
}

tally_status tally_letter_open(tally_desk *desk, tally_request *r,
                               const tally_local_comm *owner, int peer, int tag,
                               tally_letter **letter)
{
    tally_letter *made = *letter = desk->spare ? desk->spare : malloc(sizeof *made);

    if (!made) return TALLY_FAIL(MEMORY, "no memory for a message");
    if (desk->spare) {
        desk->spare = made->next;
    } else {
        made->older = desk->all;
        desk->all = made;
    }
    *made = (tally_letter){.older = made->older,
                           .context = owner ? owner->context : 0,
                           .peer = peer,
                           .tag = tag,
                           .owner = owner ? owner->me : 0,
                           .time = (double)INFINITY};
    if (r) hold(r, made);
    return TALLY_OK;
}

void tally_letter_close(tally_desk *desk, tally_letter *letter)
{
    copy_close(desk, letter->copy);
    letter->copy = NULL;
    letter->next = desk->spare;
    desk->spare = letter;
}

void tally_desk_close(tally_desk *desk)
{
    for (tally_letter *letter = desk->all, *older; letter; letter = older) {
        older = letter->older;
        copy_close(desk, letter->copy);
        free(letter);
    }
    for (size_t size = 0; size < TALLY_COPY_SIZES; size++) {
        for (tally_copy *copy = desk->copies[size], *next; copy; copy = next) {
            next = copy->next;
            free(copy);
        }
    }
    *desk = (tally_desk){0};
}

tally_status tally_letter_finish(tally_desk *desk, tally_request *r, tally_note *note)
{
    tally_letter *letter = tally_letter_of(r);

    if (!letter) return TALLY_OK; /* a buffered send */
    bool too_long = letter->too_long;
    *note = (tally_note){letter->peer, letter->tag, letter->bytes};
    tally_letter_let_go(r);
    tally_letter_close(desk, letter);
    if (!too_long) return TALLY_OK;
    r->active = false;
    return TALLY_FAIL(NETWORK,
                      "the message of %zu bytes from rank %d (tag %d) does not fit "
                      "into a receive buffer of %zu bytes",
                      note->bytes, note->peer, note->tag, r->bytes);
}

/* ---- matching ---- */

static bool fits(const tally_letter *send, const tally_letter *receive)
{
    return send->context == receive->context && send->tag == receive->tag &&
           (receive->peer == TALLY_ANY || receive->peer == send->peer);
}

static void deliver(tally_letter *send, tally_letter *receive)
{
    size_t most = receive->bytes;

    receive->too_long = send->bytes > most;
    receive->bytes = send->bytes;
    receive->peer = send->peer;
    receive->matched = send->matched = true;
    if (send->bytes && send->data && !receive->too_long)
        memcpy(receive->room, send->data, send->bytes);
}

static int list_of(int peer)
{
    return peer == TALLY_ANY ? TALLY_MAILBOX_LISTS : peer % TALLY_MAILBOX_LISTS;
}

static void append(tally_mailbox *m, tally_letter **list, tally_letter *letter)
{
    while (*list)
        list = &(*list)->next;
    letter->next = NULL;
    letter->serial = m->serial++;
    *list = letter;
}

/* The link to the first letter of a list that fits, or `best` if that is older or none does. */
static tally_letter **find(tally_letter **at, const tally_letter *other, bool is_send,
                           tally_letter **best)
{
    while (*at && !(is_send ? fits(other, *at) : fits(*at, other)))
        at = &(*at)->next;
    return *at && (!best || (*at)->serial < (*best)->serial) ? at : best;
}

tally_letter *tally_mailbox_send(tally_mailbox *m, tally_letter *send)
{
    tally_letter **at = find(&m->receives[list_of(send->peer)], send, true,
                             find(&m->receives[list_of(TALLY_ANY)], send, true, NULL));

    if (!at) {
        append(m, &m->sends[list_of(send->peer)], send);
        return NULL;
    }
    tally_letter *receive = *at;

    *at = receive->next;
    deliver(send, receive);
    return receive;
}

tally_letter *tally_mailbox_receive(tally_mailbox *m, tally_letter *receive)
{
    const int list = list_of(receive->peer);
    const bool any = receive->peer == TALLY_ANY;
    tally_letter **at = NULL;

    for (int k = any ? 0 : list; k < (any ? list : list + 1); k++)
        at = find(&m->sends[k], receive, false, at);
    if (!at) {
        append(m, &m->receives[list], receive);
        return NULL;
    }
    tally_letter *send = *at;

    *at = send->next;
    deliver(send, receive);
    return send;
}

const tally_letter *tally_mailbox_posted(const tally_mailbox *m, int context, int peer,
                                         int tag)
{
    const tally_letter *receive = m->receives[list_of(peer)];

    while (receive && (receive->context != context || receive->peer != peer ||
                       receive->tag != tag))
        receive = receive->next;
    return receive;
}

static void take_out(tally_letter **list, const tally_letter *letter)
{
    for (; *list; list = &(*list)->next) {
        if (*list != letter) continue;
        *list = letter->next;
        return;
    }
}

void tally_mailbox_remove(tally_mailbox *m, const tally_letter *letter)
{
    if (letter->peer != TALLY_ANY) take_out(&m->sends[list_of(letter->peer)], letter);
    take_out(&m->receives[list_of(letter->peer)], letter);
}

tally_status tally_mailbox_buffer(tally_mailbox *m, tally_desk *desk,
                                  tally_letter *send)
{
    send->copy = copy_open(desk, send->bytes);
    if (!send->copy) {
        tally_mailbox_remove(m, send);
        return TALLY_FAIL(MEMORY, "no memory to buffer a message of %zu bytes",
                          send->bytes);
    }
    if (send->bytes) memcpy(send->copy->at, send->data, send->bytes);
    send->data = send->copy->at;
    return TALLY_OK;
}

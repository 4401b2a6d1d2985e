/* pushes.c — what a server does with what a worker sends it: piece by piece, decoded
 * and looked at as it comes, then the whole push to the consistency, or refused. */

#include "base/status.h"
#include "comm/comm.h"
#include "train/server/near.h"
#include "train/server/serve.h"
#include "train/synchronous/report.h"

static tally_status expect_piece(tally_store *s, tally_client *p, size_t k)
{
    tally_span piece = s->pieces[k];
    void *to = p->inbox + (piece.first - s->slice.first);

    if (s->coding.coded) to = p->coded + s->piece_at[k];
    return tally_server_receive(s->job, p->rank, TAG_PIECE, to,
                                tally_coding_push_most(&s->coding, piece.count),
                                &p->pieces[k]);
}

tally_status tally_store_expect_push(tally_store *s, tally_client *p)
{
    p->arrived = 0;
    p->finite = p->complete = true;
    p->garbled = false;
    for (size_t k = 0; k < p->piece_count; k++)
        TALLY_TRY(expect_piece(s, p, k));
    TALLY_TRY(tally_server_receive(s->job, p->rank, TAG_PUSH, &p->push, sizeof p->push,
                                   &p->note));
    if (tally_client_assignment(p, 0)->reply.remember)
        TALLY_TRY(tally_recall_expect(s, p));
    return tally_store_expect_buffers(s, p);
}

/* The ring grows once, from a single assignment.  The request counts even if the push is
 * refused, because other servers may accept it. */
static tally_status note_arrival(tally_store *s, tally_client *p, uint32_t in_flight)
{
    tally_arrival event = {TALLY_PUSHED, (int)(p - s->clients)};

    if (p->in_flight == 1 && in_flight > 1 && in_flight <= (uint32_t)p->capacity)
        p->in_flight = event.in_flight = (int)in_flight;
    return tally_arrivals_note(&s->arrivals, event);
}

tally_status tally_store_take_push(tally_store *s, tally_client *p, uint32_t in_flight)
{
    const char *fault = tally_store_find_fault(s, p);
    tally_assignment *answered = tally_client_assignment(p, 0);

    TALLY_TRY(note_arrival(s, p, in_flight));
    for (int k = 0; k < SENDS; k++) /* long done: it was answered */
        TALLY_TRY(tally_wait(s->job->comm, &answered->sends[k], NULL));
    p->presence = p->pending > 1 ? WORKING : PARKED;
    p->ready = p->keeps_buffers = false;
    s->changed = true;
    p->clock++;
    /* One that was given up with a loss, and came all the same, is not counted twice.
     */
    if (++p->received > p->taken) p->taken = p->received;
    if (fault) {
        TALLY_TRY(tally_store_refuse(s, p, fault));
    } else {
        s->in_vain = 0;
        p->tale->computing = p->push.computing;
        p->tale->starved = p->push.starved;
        p->tale->waiting = p->push.waiting;
        p->tale->speed += (double)p->push.score.count;
        if (!tally_store_coordinates(s)) p->ticket = p->push.ticket;
        TALLY_TRY(tally_store_arrive(s, p));
    }
    p->last[(p->received - 1) % IN_FLIGHT_MAX] = p->push.ticket;
    p->oldest = (p->oldest + 1) % p->in_flight;
    return --p->pending > 0 ? tally_store_expect_push(s, p) : TALLY_OK;
}

/* Bytes that the codec cannot have written are the worker's fault, not ours. */
static tally_status decode_piece(tally_store *s, tally_client *p, size_t k,
                                 size_t bytes)
{
    tally_span piece = s->pieces[k];
    uint64_t version = tally_client_assignment(p, 0)->reply.version;
    tally_status status = tally_codec_decode(
        &s->coding.up, (tally_piece){version, piece.first, piece.count},
        p->coded + s->piece_at[k], bytes, p->inbox + (piece.first - s->slice.first));

    if (status != TALLY_FORMAT) return status;
    p->garbled = true;
    tally_error_clear();
    return TALLY_OK;
}

tally_status tally_store_take_piece(tally_store *s, tally_client *p, size_t bytes)
{
    size_t k = p->arrived++;
    tally_span piece = s->pieces[k];

    s->tale->bytes_pushed += bytes;
    if (s->coding.coded)
        TALLY_TRY(decode_piece(s, p, k, bytes));
    else if (bytes != piece.count * sizeof(tally_real))
        p->complete = false;
    if (!tally_all_finite(p->inbox + (piece.first - s->slice.first), piece.count))
        p->finite = false;
    return TALLY_OK;
}

void tally_store_look_at_all(tally_store *s, tally_client *p)
{
    size_t bytes = s->slice.count * sizeof *p->inbox;

    tally_near_hear();
    tally_count_read(s->job->comm, p->rank,
                     tally_server_tag(s->job, p->rank, TAG_PIECE), bytes);
    s->tale->bytes_pushed += bytes;
    p->finite = tally_all_finite(p->inbox, s->slice.count);
}

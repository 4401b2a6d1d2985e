/* transfer.c — the file senders and receivers of a rank, which advance together. */

#include "run/elastic/transfer/transfer.h"

#include <math.h>
#include <stdlib.h>

tally_status transfer_open(file_transfer *t, transfer_link link)
{
    const size_t peers = (size_t)link.comm->size;

    *t = (file_transfer){.link = link,
                         .senders = calloc(peers, sizeof *t->senders),
                         .receivers = calloc(peers, sizeof *t->receivers),
                         .awaited = calloc(2 * peers, sizeof(tally_request *))};
    if (t->senders && t->receivers && t->awaited) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for copies between %zu disks", peers);
}

void transfer_close(file_transfer *t)
{
    for (size_t i = 0; i < t->sender_count; i++)
        file_sender_close(&t->senders[i]);
    for (size_t i = 0; i < t->receiver_count; i++)
        file_receiver_close(&t->receivers[i]);
    free(t->senders);
    free(t->receivers);
    free(t->awaited);
    *t = (file_transfer){0};
}

file_sender *transfer_send_to(file_transfer *t, int peer)
{
    for (size_t i = 0; i < t->sender_count; i++)
        if (t->senders[i].link.peer == peer) return &t->senders[i];
    file_sender *s = &t->senders[t->sender_count++];

    *s = (file_sender){t->link, TRANSFER_MAX_BLOCK_BYTES, (double)INFINITY};
    s->link.peer = peer;
    return s;
}

tally_status transfer_receive_from(file_transfer *t, int peer)
{
    transfer_link link = t->link;

    for (size_t i = 0; i < t->receiver_count; i++)
        if (t->receivers[i].link.peer == peer) return TALLY_OK;
    link.peer = peer;
    return file_receiver_open(&t->receivers[t->receiver_count++], link);
}

static bool is_complete(const file_transfer *t, uint64_t step)
{
    for (size_t i = 0; i < t->sender_count; i++)
        if (!file_sender_is_idle(&t->senders[i])) return false;
    for (size_t i = 0; i < t->receiver_count; i++)
        if (!t->receivers[i].has_ended && t->receivers[i].step < step) return false;
    return true;
}

tally_status transfer_advance(file_transfer *t, uint64_t step, double deadline)
{
    const size_t count = t->receiver_count + t->sender_count;

    for (int which = 0; count && which >= 0;) {
        tally_note note;

        for (size_t i = 0; i < t->receiver_count; i++)
            t->awaited[i] = file_receiver_next(&t->receivers[i]);
        for (size_t i = 0; i < t->sender_count; i++) {
            TALLY_TRY(file_sender_advance(&t->senders[i]));
            t->awaited[t->receiver_count + i] = &t->senders[i].receive;
        }
        TALLY_TRY(tally_wait_some(t->link.comm, t->awaited, count,
                                  is_complete(t, step) ? 0 : deadline, &which, &note));
        if (which >= 0 && (size_t)which < t->receiver_count)
            TALLY_TRY(file_receiver_store(&t->receivers[which], note.bytes));
    }
    return TALLY_OK;
}

tally_status transfer_finish(file_transfer *t, bool cancels)
{
    for (size_t i = 0; i < t->sender_count; i++) {
        t->senders[i].budget = (double)INFINITY;
        file_sender_end(&t->senders[i], cancels);
    }
    TALLY_TRY(transfer_advance(t, UINT64_MAX, (double)INFINITY));
    if (t->link.root) file_receiver_clean(t->link.root);
    transfer_close(t);
    return TALLY_OK;
}

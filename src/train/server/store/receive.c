/* receive.c — the messages of a push, and their decoding.
 *
 *     the pieces of the gradient    unless they are in shared memory
 *     the error feedback            before a checkpoint: recall.c
 *     the state of a plug-in        likewise: plugins.c
 *     the model's buffers           buffers.c
 *     the header                    which completes the push: push.c */

#include "comm/comm.h"
#include "parallel/plugin/context.h"
#include "train/server/store/serve.h"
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

/* Bytes that the codec cannot have written are the worker's fault, not ours. */
tally_status tally_store_decode_push(tally_store *s, tally_client *p)
{
    const uint64_t version = tally_client_assignment(p, 0)->reply.version;

    for (size_t k = 0; s->coding.coded && k < p->piece_count; k++) {
        const tally_piece piece = {version, s->pieces[k].first, s->pieces[k].count};
        tally_real *to = p->inbox + (piece.first - s->slice.first);
        const tally_status status =
            plugin_decode_from(p->rank, &s->coding.up, piece, p->coded + s->piece_at[k],
                               p->pieces[k].bytes, to);

        if (status == TALLY_FORMAT) {
            p->garbled = true;
            tally_error_clear();
            return TALLY_OK;
        }
        TALLY_TRY(status);
        if (!tally_all_finite(to, piece.count)) p->finite = false;
    }
    return TALLY_OK;
}

static tally_status take_piece(tally_store *s, tally_client *p, size_t bytes)
{
    const tally_span piece = s->pieces[p->arrived++];

    if (tally_store_is_remote(s, p)) s->tale->bytes_pushed += bytes;
    if (s->coding.coded) return TALLY_OK;
    if (bytes != piece.count * sizeof(tally_real)) p->complete = false;
    if (!tally_all_finite(p->inbox + (piece.first - s->slice.first), piece.count))
        p->finite = false;
    return TALLY_OK;
}

static void check_shared_gradient(tally_store *s, tally_client *p)
{
    size_t bytes = s->slice.count * sizeof *p->inbox;

    tally_near_hear();
    tally_count_read(s->job->comm, p->rank,
                     tally_server_tag(s->job, p->rank, TAG_PIECE), bytes);
    if (tally_store_is_remote(s, p)) s->tale->bytes_pushed += bytes;
    p->finite = tally_all_finite(p->inbox, s->slice.count);
}

static void take_header(tally_store *s, tally_client *p, size_t bytes)
{
    if (!tally_client_assignment(p, 0)->reply.remember) p->left_good = false;
    if (bytes != sizeof p->push) {
        p->complete = false;
        p->push = (tally_push){0}; /* nothing that it says is to be trusted */
    }
    if (p->near) check_shared_gradient(s, p);
    if (p->push.stop) s->stop_requested = true;
    p->ready = true;
}

tally_request *tally_client_next_receive(tally_client *p)
{
    if (p->arrived < p->piece_count) return &p->pieces[p->arrived];
    if (p->left_due) return &p->left_in;
    if (p->plugin.next) return p->plugin.next;
    return p->buffers_due ? &p->buffers_in : &p->note;
}

tally_status tally_store_receive(tally_store *s, tally_client *p, size_t bytes)
{
    if (p->arrived < p->piece_count) return take_piece(s, p, bytes);
    if (!p->left_due && p->plugin.next) {
        p->plugin_pushes = p->received + 1;
        return plugin_message_receive(&p->plugin, s->job, p->rank);
    }
    if (p->left_due)
        tally_recall_take(s, p, bytes);
    else if (p->buffers_due)
        tally_store_take_buffers(s, p, bytes);
    else
        take_header(s, p, bytes);
    return TALLY_OK;
}

/* vote.c — the vote on a device: it packs the ballot from the tensors, and expands the verdict into them.
 *
 * The host gets two bits for each weight, the sign and whether there is one, and returns one.  The device
 * holds the residual, a scale for each word, and these two planes: 4.31 bytes for each weight. */

#include "kernels/bits/bits.h"
#include "parallel/device/device_exchange.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/voter.h"

/* Parts of the verdict return while later ones are still counted, but not in many short copies. */
enum { MIN_UPLOAD_WORDS = 1 << 16 };

typedef struct ballots {
    device_mirror bits, mask; /* on the device, they then take the verdict */
    size_t end_word;          /* of the part of the verdict that has not returned */
} ballots;

static tally_status open(device_exchange *e)
{
    const size_t bytes = 8 * tally_bits_words(e->gradient->exchange->layout->length);
    ballots *b = e->inner;

    TALLY_TRY(device_mirror_open(&b->bits, &e->arena, bytes));
    return device_mirror_open(&b->mask, &e->arena, bytes);
}

static tally_status give_ballot(void *context, tally_span, tally_view *v)
{
    const ballots *b = context;

    *v = (tally_view){.bits = b->bits.here, .mask = b->mask.here};
    return TALLY_OK;
}

static tally_status start(device_exchange *e, device_tensors tensors, size_t first)
{
    gradient_sync *g = e->gradient;
    ballots *b = e->inner;
    const tally_span span = device_exchange_unsent(e, first);
    const size_t offset = span.first / 8, bytes = 8 * tally_bits_words(span.count);
    sign_feedback_arguments a = tally_vote_feedback(g->exchange, g->round);

    a.tensors = tensors;
    a.span = span;
    a.residual = a.residual ? device_state_slot(&e->state, VOTE_RESIDUAL) : NULL;
    a.scale = a.scale ? device_state_slot(&e->state, VOTE_SCALE) : NULL;
    a.bits = b->bits.there;
    a.mask = b->mask.there;
    TALLY_TRY(device_run(e->device, KERNEL_sign_feedback, &a, device_items(span)));
    TALLY_TRY(device_mirror_download(&b->bits, offset, bytes));
    TALLY_TRY(device_mirror_download(&b->mask, offset, bytes));
    TALLY_TRY(device_wait(e->device));
    return gradient_sync_ready_from(g, span.first, give_ballot, b);
}

/* The parts come last first. */
static tally_status take_verdict(void *context, tally_span part, tally_view verdict)
{
    device_exchange *e = context;
    ballots *b = e->inner;
    uint64_t *bits = b->bits.there, *mask = verdict.mask ? b->mask.there : NULL;
    const size_t first = part.first / 64, words = b->end_word - first;

    if (device_is_host(e->device)) {
        e->result = (device_result){e->device, NULL, verdict.bits, verdict.mask};
        return TALLY_OK;
    }
    e->result = (device_result){e->device, NULL, bits, mask};
    if (first > 0 && words < MIN_UPLOAD_WORDS) return TALLY_OK;
    b->end_word = first;
    if (mask)
        TALLY_TRY(device_copy(e->device, DEVICE_UPLOAD, mask + first,
                              verdict.mask + first, 8 * words));
    return device_copy(e->device, DEVICE_UPLOAD, bits + first, verdict.bits + first,
                       8 * words);
}

static tally_status finish(device_exchange *e)
{
    ((ballots *)e->inner)->end_word =
        tally_bits_words(e->gradient->exchange->layout->length);
    return gradient_sync_finish(e->gradient, take_verdict, e);
}

const device_method device_method_vote = {.suits = tally_vote_takes_ballots,
                                          .has_kernels = true,
                                          .inner_bytes = sizeof(ballots),
                                          .open = open,
                                          .start = start,
                                          .finish = finish};

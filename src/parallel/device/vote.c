/* vote.c — the vote on a device: it packs the ballot from the tensors, and expands the verdict into them.
 *
 * The host gets two bits for each weight, the sign and whether there is one, and returns one.  Zeros add a bit
 * each way.  The device holds the residual, a scale for each word, and three planes: 4.44 bytes for each weight.
 *
 * The 64 coordinates of a word share a scale, so they are packed together.  Where they belong to tensors
 * that arrive at different times, the earlier values wait in a copy. */

#include "base/scalar.h"
#include "kernels/bits/bits.h"
#include "parallel/device/device_exchange.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/voter.h"

/* Parts of the verdict return while later ones are still counted, but not in many short copies. */
enum { MIN_UPLOAD_WORDS = 1 << 16 };

typedef struct ballots {
    device_mirror bits, mask; /* on the device, they then take the verdict */
    size_t end_word;          /* of the part of the verdict that has not returned */
    /* For each tensor, the word in which it ends: a device_tensor with a copy of its values, and how
     * many of these have arrived. */
    device_mirror edges;
    size_t *arrived;
} ballots;

static bool suits(const device_exchange *e)
{
    return tally_vote_takes_ballots(e->gradient->exchange);
}

static tally_status open_edges(device_exchange *e)
{
    const tally_layout *layout = e->gradient->exchange->layout;
    const size_t n = layout->count;
    ballots *b = e->inner;
    tally_real *values;

    TALLY_TRY(device_arena_allocate(&e->arena, DEVICE_MEMORY, 64 * n * sizeof *values,
                                    (void *)&values));
    TALLY_TRY(device_arena_allocate(&e->arena, DEVICE_PINNED, n * sizeof *b->arrived,
                                    (void *)&b->arrived));
    TALLY_TRY(device_mirror_open(&b->edges, &e->arena, n * sizeof(device_tensor)));
    for (size_t t = 0; t < n; t++) {
        const tally_span tensor = layout->tensors[t].span;
        const size_t first = (tensor.first + tensor.count) / 64 * 64;
        const tally_span word = {first, tally_min(layout->length - first, 64)};

        ((device_tensor *)b->edges.here)[t] =
            (device_tensor){word, values + 64 * t, NULL, 1, DEVICE_REAL};
        b->arrived[t] = 0;
    }
    return device_mirror_upload(&b->edges, 0, n * sizeof(device_tensor));
}

static tally_status open(device_exchange *e)
{
    const size_t bytes = 8 * tally_bits_words(e->gradient->exchange->layout->length);
    ballots *b = e->inner;

    TALLY_TRY(device_mirror_open(&b->bits, &e->arena, bytes));
    TALLY_TRY(device_mirror_open(&b->mask, &e->arena, bytes));
    return open_edges(e);
}

/* ---- the ballot ---- */

static tally_status pack(device_exchange *e, device_tensors tensors, tally_span words)
{
    const ballots *b = e->inner;
    sign_feedback_arguments a =
        tally_vote_feedback(e->gradient->exchange, e->gradient->round);

    a.tensors = tensors;
    a.span = words;
    a.residual = a.residual ? device_state_slot(&e->state, VOTE_RESIDUAL) : NULL;
    a.scale = a.scale ? device_state_slot(&e->state, VOTE_SCALE) : NULL;
    a.bits = b->bits.there;
    a.mask = b->mask.there;
    a.nonzero = e->nonzeros.bits;
    a.has_zeros = e->nonzeros.flags.there;
    return device_run(e->device, KERNEL_sign_feedback, &a, device_items(words));
}

/* Copies a part of a word, and packs the word once it is complete. */
static tally_status take_edge(device_exchange *e, device_tensors tensors,
                              tally_span part)
{
    if (part.count == 0) return TALLY_OK;
    const tally_layout *layout = e->gradient->exchange->layout;
    const size_t t =
        (size_t)(tally_layout_tensor(layout, part.first / 64 * 64) - layout->tensors);
    const ballots *b = e->inner;
    const device_tensor word = ((const device_tensor *)b->edges.here)[t];
    const load_arguments a = {tensors, part,
                              (tally_real *)word.values + part.first % 64};

    TALLY_TRY(device_run(e->device, KERNEL_load, &a, 1));
    b->arrived[t] += part.count;
    if (b->arrived[t] < word.span.count) return TALLY_OK;
    b->arrived[t] = 0;
    return pack(e, (device_tensors){(const device_tensor *)b->edges.there + t, 1},
                word.span);
}

static tally_status take(device_exchange *e, device_tensors tensors, tally_span span)
{
    const size_t end = span.first + span.count,
                 from = tally_min(tally_round_up(span.first, 64), end);
    const size_t to = end == e->gradient->exchange->layout->length
                          ? end
                          : tally_max(end / 64 * 64, from);

    TALLY_TRY(take_edge(e, tensors, (tally_span){span.first, from - span.first}));
    TALLY_TRY(pack(e, tensors, (tally_span){from, to - from}));
    return take_edge(e, tensors, (tally_span){to, end - to});
}

static tally_status give_ballot(void *context, tally_span, tally_view *v)
{
    const ballots *b = context;

    *v = (tally_view){.bits = b->bits.here, .mask = b->mask.here};
    return TALLY_OK;
}

static tally_status start(device_exchange *e, size_t first)
{
    ballots *b = e->inner;
    const tally_span span = device_exchange_unsent(e, first);
    const size_t offset = span.first / 8, bytes = 8 * tally_bits_words(span.count);

    TALLY_TRY(device_mirror_download(&b->bits, offset, bytes));
    TALLY_TRY(device_mirror_download(&b->mask, offset, bytes));
    TALLY_TRY(device_nonzeros_download_flags(&e->nonzeros, span));
    TALLY_TRY(device_wait(e->device));
    return gradient_sync_ready_from(e->gradient, span.first, give_ballot, b);
}

/* ---- the verdict ---- */

/* The parts come last first. */
static tally_status take_verdict(void *context, tally_span part, tally_view verdict)
{
    device_exchange *e = context;
    ballots *b = e->inner;
    const bool has_zero_mask = verdict.mask && verdict.mask == e->nonzeros.host_bits;
    uint64_t *bits = b->bits.there, *mask = verdict.mask ? b->mask.there : NULL;
    const size_t first = part.first / 64, words = b->end_word - first;

    if (device_is_host(e->device)) {
        e->result = (device_result){e->device, NULL, verdict.bits, verdict.mask};
        return TALLY_OK;
    }
    e->result =
        (device_result){e->device, NULL, bits, has_zero_mask ? e->nonzeros.bits : mask};
    if (first > 0 && words < MIN_UPLOAD_WORDS) return TALLY_OK;
    b->end_word = first;
    if (has_zero_mask && first == 0)
        TALLY_TRY(device_nonzeros_place_mask(&e->nonzeros));
    if (mask && !has_zero_mask)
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

const device_method device_method_vote = {.suits = suits,
                                          .has_kernels = true,
                                          .inner_bytes = sizeof(ballots),
                                          .open = open,
                                          .take = take,
                                          .start = start,
                                          .finish = finish};

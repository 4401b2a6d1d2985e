/* zero_mask.c — which weights are frozen: their result is zero.  The others are live.
 *
 * The exact zeros of each step would take as many bytes as the vote.  They would also withhold the error
 * feedback of a rare feature, which arrives in the steps after its gradient.  So the ranks keep a common
 * set, and send its changes:
 *
 * - All weights start frozen.  One becomes live in the step in which any rank has a gradient for it.
 * - A program that masks a tensor makes steady gradients vanish.  If all ranks lose more of them than is
 *   usual, as after a ReLU, the zeros of that step are frozen at once.
 * - Any other weight is frozen after a whole period without a gradient.
 *
 * A step without changes costs a byte for each tensor.  A tensor without any gradient gets a zero result,
 * and its history sits out the step.  Each backward pass of a training step has its own history. */

#include "parallel/buckets/zero_mask.h"

#include "base/scalar.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/collective/records/bit_union.h"
#include "kernels/bits/bits.h"
#include "kernels/device/device.h"
#include "parallel/exchange/exchange.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

/* In steps.  A gradient is steady if it has not been zero in this window and the one before. */
enum { PERIOD = 128, WINDOW = 16 };

/* Losses are unusual beyond so many times their recent peak. */
static const float LOSS_MARGIN = 2, PEAK_DECAY = 1 - 1.0F / WINDOW;

/* What a rank reports of a tensor.  All ranks get the OR. */
enum {
    HAS_GRADIENT = 1 << 0,
    WAKES = 1 << 1,          /* a frozen weight has one */
    HAS_USUAL_LOSS = 1 << 2, /* of steady gradients */
    HAS_SEEN_ALL = 1 << 3    /* live weights, in this period */
};

/* The history of a pass has a record for each tensor, and then these planes.  Only LIVE is common to the
 * ranks.  A tensor has whole words of a plane, and their other bits count as having a gradient. */
enum { LIVE, SEEN, ZERO_NOW, ZERO_BEFORE, PLANES };

typedef struct record {
    float peak;   /* of this rank's losses that were not frozen */
    uint16_t age; /* steps of the period; common to the ranks */
    uint8_t has_frozen;
    uint8_t is_dense; /* this rank's last gradient, and another one changes no plane */
} record;

typedef struct tensor {
    tally_span span;
    size_t words;
    record *record;
    uint64_t *nonzero, *live, *seen, *zero_now, *zero_before;
} tensor;

/* ---- where things are ---- */

static size_t tensor_count(const zero_mask *z)
{
    return z->exchange->layout->count;
}

static size_t plane_words(const zero_mask *z)
{
    return z->first_words[tensor_count(z)];
}

static size_t pass_bytes(const zero_mask *z)
{
    return tensor_count(z) * sizeof(record) +
           PLANES * plane_words(z) * sizeof(uint64_t);
}

static tensor tensor_of(const zero_mask *z, size_t pass, size_t i)
{
    record *records = (void *)((char *)z->state.at[0] + pass * pass_bytes(z));
    const size_t first = z->first_words[i], stride = plane_words(z);
    uint64_t *planes = (uint64_t *)(void *)(records + tensor_count(z)) + first;

    return (tensor){.span = z->exchange->layout->tensors[i].span,
                    .words = z->first_words[i + 1] - first,
                    .record = records + i,
                    .nonzero = z->nonzero + first,
                    .live = planes + LIVE * stride,
                    .seen = planes + SEEN * stride,
                    .zero_now = planes + ZERO_NOW * stride,
                    .zero_before = planes + ZERO_BEFORE * stride};
}

/* The bits of the tensor's word w that are not its own. */
static uint64_t foreign_bits(tensor t, size_t w)
{
    const size_t end = t.span.first + t.span.count;
    const uint64_t before = w == 0 ? ~(UINT64_MAX << t.span.first % 64) : 0;

    return before | (w + 1 == t.words && end % 64 ? UINT64_MAX << end % 64 : 0);
}

/* ---- what this rank reports ---- */

/* The steady gradients of live weights that are zero in this step. */
static float count_losses(tensor t)
{
    size_t count = 0;

    for (size_t w = 0; w < t.words; w++) {
        const uint64_t lost =
            t.live[w] & ~(t.nonzero[w] | t.zero_now[w] | t.zero_before[w]);

        if (lost) count += (size_t)__builtin_popcountll(lost);
    }
    return (float)count;
}

/* Returns whether the tensor has a gradient in its words `own`; *is_dense: everywhere. */
static bool scan(tensor t, const uint64_t *own, bool *is_dense)
{
    const size_t edges[] = {0, t.words - 1};
    uint64_t any = 0, all = UINT64_MAX;

    for (size_t w = 1; w + 1 < t.words; w++) {
        any |= own[w];
        all &= own[w];
    }
    for (size_t k = 0; k < 2; k++) {
        any |= own[edges[k]] & ~foreign_bits(t, edges[k]);
        all &= own[edges[k]] | foreign_bits(t, edges[k]);
    }
    *is_dense = all == UINT64_MAX;
    return any;
}

/* Fills t.nonzero, unless the tensor stays dense: then all is live, and nothing depends on it. */
static uint8_t report(tensor t, const uint64_t *bits)
{
    const uint64_t *own = bits + t.span.first / 64;
    uint64_t waking = 0, unseen = 0;
    bool is_dense;

    if (t.words == 0) return 0;
    const bool has_gradient = scan(t, own, &is_dense);

    if (!is_dense) t.record->is_dense = false;
    if (t.record->is_dense) return HAS_GRADIENT | HAS_USUAL_LOSS | HAS_SEEN_ALL;
    memcpy(t.nonzero, own, t.words * sizeof *own);
    t.nonzero[0] |= foreign_bits(t, 0);
    t.nonzero[t.words - 1] |= foreign_bits(t, t.words - 1);
    if (!has_gradient) return 0;
    for (size_t w = 0; w < t.words; w++) {
        waking |= t.nonzero[w] & ~t.live[w];
        unseen |= t.live[w] & ~(t.seen[w] | t.nonzero[w]);
    }
    const bool is_usual = count_losses(t) <= LOSS_MARGIN * t.record->peak;

    return HAS_GRADIENT | (waking ? WAKES : 0) | (is_usual ? HAS_USUAL_LOSS : 0) |
           (unseen ? 0 : HAS_SEEN_ALL);
}

/* z->flags <- those of all ranks, then whether any has an unverified state, then this rank's. */
static tally_status exchange_reports(zero_mask *z)
{
    const size_t n = tensor_count(z);

    for (size_t i = 0; i < n; i++)
        z->flags[i] = z->flags[n + 1 + i] = report(tensor_of(z, z->pass, i), z->bits);
    z->flags[n] = !z->is_verified;
    return bit_union_of_flags(z->exchange->comm, z->reductions, z->flags, n + 1);
}

/* Clears the states unless their common parts are equal: some ranks may have restored none. */
static tally_status verify(zero_mask *z)
{
    uint64_t hash = 0;

    for (size_t pass = 0; pass < z->state.bytes[0] / pass_bytes(z); pass++)
        for (size_t i = 0; i < tensor_count(z); i++) {
            const tensor t = tensor_of(z, pass, i);

            hash = XXH3_64bits_withSeed(t.live, t.words * sizeof *t.live,
                                        hash + t.record->age);
        }
    uint64_t range[] = {hash, ~hash};

    TALLY_TRY(tally_merge_min_pair(z->exchange->comm, range));
    z->is_verified = true;
    if (range[0] == ~range[1]) return TALLY_OK;
    memset(z->state.at[0], 0, z->state.bytes[0]);
    return exchange_reports(z);
}

/* ---- changes of the live weights ---- */

typedef enum change { NO_CHANGE, WAKE, FREEZE_ZEROS, FREEZE_UNSEEN } change;

static change change_of(tensor t, uint8_t flags, bool freezes)
{
    if (!(flags & HAS_GRADIENT)) return NO_CHANGE;
    if (!freezes) return flags & WAKES ? WAKE : NO_CHANGE;
    if (!(flags & HAS_USUAL_LOSS)) return FREEZE_ZEROS;
    return t.record->age + 1 >= PERIOD && !(flags & HAS_SEEN_ALL) ? FREEZE_UNSEEN
                                                                  : NO_CHANGE;
}

/* The weights that this rank wakes; or all but those that it would freeze. */
static void propose(tensor t, change c, uint64_t *message)
{
    for (size_t w = 0; w < t.words; w++)
        message[w] = c == WAKE           ? t.nonzero[w] & ~t.live[w]
                     : c == FREEZE_ZEROS ? t.nonzero[w] | ~t.live[w]
                                         : t.nonzero[w] | ~t.live[w] | t.seen[w];
}

static tally_status change_live(zero_mask *z, bool freezes)
{
    uint64_t *next = z->message;

    for (size_t i = 0; i < tensor_count(z); i++) {
        const tensor t = tensor_of(z, z->pass, i);
        const change c = change_of(t, z->flags[i], freezes);

        if (c == NO_CHANGE) continue;
        propose(t, c, next);
        next += t.words;
    }
    TALLY_TRY(bit_union(z->exchange->comm, z->reductions, z->message,
                        (size_t)(next - z->message)));
    next = z->message;
    for (size_t i = 0; i < tensor_count(z); i++) {
        const tensor t = tensor_of(z, z->pass, i);
        uint64_t all = UINT64_MAX;

        if (change_of(t, z->flags[i], freezes) == NO_CHANGE) continue;
        for (size_t w = 0; w < t.words; w++) {
            t.live[w] = freezes ? t.live[w] & next[w] : t.live[w] | next[w];
            all &= t.live[w];
        }
        t.record->has_frozen = all != UINT64_MAX;
        next += t.words;
    }
    return TALLY_OK;
}

/* ---- the end of a step ---- */

static void remember_zeros(tensor t)
{
    uint64_t live_zeros = 0;

    t.record->peak = fmaxf(t.record->peak, count_losses(t));
    for (size_t w = 0; w < t.words; w++) {
        t.seen[w] |= t.nonzero[w];
        t.zero_now[w] |= ~t.nonzero[w];
        live_zeros |= t.live[w] & ~t.nonzero[w];
    }
    if (live_zeros) return;
    /* The earlier zeros may be those of a mask that was lifted, and may return. */
    memset(t.zero_now, 0, t.words * sizeof *t.zero_now);
    memset(t.zero_before, 0, t.words * sizeof *t.zero_before);
    t.record->is_dense = !t.record->has_frozen;
}

static void grow_older(tensor t)
{
    record *r = t.record;
    const size_t bytes = t.words * sizeof(uint64_t);

    r->peak *= PEAK_DECAY;
    r->age = (uint16_t)((r->age + 1) % PERIOD);
    if (r->age % WINDOW == 0 && !r->is_dense) {
        memcpy(t.zero_before, t.zero_now, bytes);
        memset(t.zero_now, 0, bytes);
    }
    if (r->age > 0) return;
    memset(t.seen, 0, bytes);
    r->is_dense = false;
}

static void mask_tensor(zero_mask *z, tensor t, bool has_gradient)
{
    uint64_t *mask = z->bits + t.span.first / 64;

    if (t.words == 0 || (has_gradient && !t.record->has_frozen)) return;
    if (!z->has_frozen)
        memset(z->bits, 0xff,
               tally_bits_words(z->exchange->layout->length) * sizeof *z->bits);
    z->has_frozen = true;
    for (size_t w = 0; w < t.words; w++)
        mask[w] &= has_gradient ? t.live[w] : foreign_bits(t, w);
}

static tally_status reserve_pass(zero_mask *z)
{
    size_t capacity = z->state.bytes[0];
    const size_t needed = tally_max(capacity, (z->pass + 1) * pass_bytes(z));

    TALLY_TRY(tally_array_reserve(&z->state.at[0], &capacity, needed, 1));
    z->state.bytes[0] = needed;
    return TALLY_OK;
}

tally_status zero_mask_agree(zero_mask *z)
{
    const size_t n = tensor_count(z);
    const bool is_discarded = z->is_discarded;

    z->has_frozen = z->is_discarded = false;
    if (is_discarded) return TALLY_OK;
    TALLY_TRY(reserve_pass(z));
    TALLY_TRY(exchange_reports(z));
    if (z->flags[n]) TALLY_TRY(verify(z));
    TALLY_TRY(change_live(z, true));
    TALLY_TRY(change_live(z, false));
    for (size_t i = 0; i < n; i++) {
        const tensor t = tensor_of(z, z->pass, i);
        const bool has_gradient = z->flags[i] & HAS_GRADIENT;

        if (z->flags[n + 1 + i] && !t.record->is_dense) remember_zeros(t);
        if (has_gradient) grow_older(t);
        mask_tensor(z, t, has_gradient);
    }
    return TALLY_OK;
}

/* ---- the gradient and the result ---- */

tally_status zero_mask_mark(zero_mask *z, tally_real *g, tally_span span)
{
    const device_tensor vector = {span, g + span.first, NULL, 1, DEVICE_REAL};
    const sign_feedback_arguments a = {
        .tensors = {&vector, 1},
          .span = span, .nonzero = z->bits
    };

    return device_run(&device_host, KERNEL_sign_feedback, &a, device_items(span));
}

void zero_mask_apply(zero_mask *z, tally_span span, tally_view *result)
{
    const size_t first = span.first / 64, end = span.first + span.count;

    if (!z->has_frozen) return;
    if (result->bits) {
        for (size_t w = first; result->mask && w < tally_bits_words(end); w++)
            z->bits[w] &= result->mask[w];
        result->mask = z->bits;
        return;
    }
    for (size_t w = first; w < tally_bits_words(end); w++)
        for (uint64_t frozen = ~z->bits[w]; frozen; frozen &= frozen - 1) {
            const size_t i = 64 * w + (size_t)__builtin_ctzll(frozen);

            if (i >= span.first && i < end && isfinite(result->values[i]))
                result->values[i] = 0;
        }
}

/* ---- open and close ---- */

tally_status zero_mask_open_state(const zero_mask *z, tally_state *state, size_t bytes)
{
    static const tally_slot slots[] = {
        {"history", TALLY_PRIVATE, TALLY_OWN_LENGTH},
        TALLY_END
    };

    *state = (tally_state){0};
    if (!z->exchange) return TALLY_OK;
    const size_t passes = tally_max(bytes / pass_bytes(z), 1);

    TALLY_TRY(tally_state_open(state, slots, z->exchange->layout));
    return tally_state_resize(state, 0, passes * pass_bytes(z) / sizeof(tally_real));
}

void zero_mask_assume_gradients(zero_mask *z)
{
    for (size_t i = 0; z->exchange && i < tensor_count(z); i++) {
        const tensor t = tensor_of(z, 0, i);

        memset(t.live, 0xff, t.words * sizeof *t.live);
        memset(t.zero_now, 0xff, t.words * sizeof *t.zero_now);
    }
}

tally_status zero_mask_open(zero_mask *z, const tally_exchange *x)
{
    const tally_layout *layout = x->layout;
    const size_t n = layout->count;
    tally_arena *arena = &z->arena;

    *z = (zero_mask){0};
    if (!exchange_fills_zeros(x)) return TALLY_OK;
    z->exchange = x;
    z->first_words = tally_arena_allocate(arena, n + 1, sizeof *z->first_words);
    z->flags = tally_arena_allocate(arena, 2 * n + 1, sizeof *z->flags);
    TALLY_TRY(tally_arena_check(arena, "the zeros of %zu tensors", n));
    for (size_t i = 0; i < n; i++) {
        const tally_span s = layout->tensors[i].span;

        z->first_words[i + 1] =
            z->first_words[i] +
            (s.count ? tally_bits_words(s.first % 64 + s.count) : 0);
    }
    z->bits = tally_arena_allocate(arena, tally_bits_words(layout->length), 8);
    z->nonzero = tally_arena_allocate(arena, plane_words(z), 8);
    z->message = tally_arena_allocate(arena, plane_words(z), 8);
    TALLY_TRY(tally_arena_check(arena, "the zeros of %zu weights", layout->length));
    z->reductions = reduce_workspace_new();
    if (!z->reductions) return TALLY_FAIL(MEMORY, "no memory for a reduction");
    return zero_mask_open_state(z, &z->state, 0);
}

void zero_mask_close(zero_mask *z)
{
    reduce_workspace_free(z->reductions);
    tally_state_close(&z->state);
    tally_arena_free(&z->arena);
    *z = (zero_mask){0};
}

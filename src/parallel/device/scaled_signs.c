/* scaled_signs.c — exchange gather with the compressor `sign` on a device, as for embedding tables.
 *
 *     form=all       encode, send to all, sum the messages
 *     form=sharded   encode, send each owner its shard; it sums the messages, encodes the sum and sends it
 *                    to all; decode
 *
 * exchange/gather.c has the equations.  The messages and the state are the same as there, bit for bit.
 * Besides the residual, the device holds a flat vector and the messages. */

#include "base/scalar.h"
#include "comm/progress.h"
#include "kernels/bits/bits.h"
#include "parallel/buckets/zero_mask.h"
#include "parallel/device/device_exchange.h"
#include "parallel/exchange/gather.h"

#include <math.h>
#include <string.h>

/* A thread sums a block, so longer ones leave a GPU idle. */
enum { MAX_SIGN_BLOCK = 4096, MIN_UNIT_VALUES = 2048, ERROR_SLOT = 0 };

/* Where the messages of a bucket begin. */
typedef struct place {
    size_t unit, byte;
} place;

/* The messages of all buckets, one after the other, each on a cache line of its own. */
typedef struct message_list {
    place *places; /* for each bucket, and for the end */
    device_mirror units, bytes;
} message_list;

typedef struct signs {
    size_t block;
    tally_real *values;
    device_mirror vector; /* a device_tensor of all values */
    message_list
        all; /* what this rank sends; with form=sharded then the owners' answers */
    message_list own; /* what it sums, once for each sender; then its answer */
} signs;

static bool suits(const tally_exchange *x)
{
    const size_t block = gather_sign_block(x);

    return block > 0 && block <= MAX_SIGN_BLOCK;
}

/* ---- where the messages lie ---- */

static gather_state *state_of(const device_exchange *e)
{
    return e->gradient->exchange->inner;
}

static int owners_of(const tally_exchange *x)
{
    return ((const gather_state *)x->inner)->form == SHARDED ? peers_of(x)->size : 1;
}

/* The coordinates of bucket k that a rank sums. */
static tally_span part_of(const tally_exchange *x, size_t k, int rank)
{
    const tally_span bucket = x->plan[k];

    if (((const gather_state *)x->inner)->form != SHARDED) return bucket;
    const tally_span s = shard(x, rank, bucket.count);

    return (tally_span){bucket.first + s.first, s.count};
}

static size_t message_bytes(const tally_exchange *x, size_t k, int rank)
{
    return tally_codec_bound(&((const gather_state *)x->inner)->codec,
                             part_of(x, k, rank).count);
}

static size_t padded(size_t bytes)
{
    return tally_round_up(bytes, 64);
}

/* The values [before, before + count) of a message, which is coded in pieces of o->block values or whole.
 * A piece has its signs, and then its scales. */
static signs_unit unit_of(const device_exchange *e, tally_span message, size_t before,
                          size_t count, size_t byte)
{
    const gather_state *o = state_of(e);
    const size_t block = ((const signs *)e->inner)->block;
    const size_t piece = o->block ? count : message.count,
                 within = o->block ? 0 : before;

    byte += tally_codec_bound(&o->codec, before - within);
    return (signs_unit){
        {message.first + before, count},
        byte + within / 8,
        byte + 8 * tally_bits_words(piece) + within / block * sizeof(float)
    };
}

static size_t unit_values(const device_exchange *e)
{
    const size_t block = ((const signs *)e->inner)->block;
    size_t values = tally_round_up(MIN_UNIT_VALUES, block);

    while (values % 64)
        values += block;
    return state_of(e)->block ? state_of(e)->block : values;
}

/* Places the messages for the ranks [first, end), and their units if there is room for them. */
static void lay_out(const device_exchange *e, message_list *list, int first, int end)
{
    const tally_exchange *x = e->gradient->exchange;
    const size_t most = unit_values(e);
    signs_unit *units = list->units.here;
    place next = {0};

    for (size_t k = 0; k < x->plan_count; k++) {
        list->places[k] = next;
        for (int rank = first; rank < end; rank++) {
            const tally_span message = part_of(x, k, rank);

            for (size_t at = 0; at < message.count; at += most, next.unit++)
                if (units)
                    units[next.unit] = unit_of(
                        e, message, at, tally_min(message.count - at, most), next.byte);
            next.byte += padded(message_bytes(x, k, rank));
        }
    }
    list->places[x->plan_count] = next;
}

static place end_of(const device_exchange *e, const message_list *list)
{
    return list->places[e->gradient->exchange->plan_count];
}

static tally_status open_list(device_exchange *e, message_list *list, int first,
                              int end, size_t copies)
{
    const size_t places = e->gradient->exchange->plan_count + 1;

    TALLY_TRY(device_arena_allocate(&e->arena, DEVICE_PINNED, places * sizeof(place),
                                    (void *)&list->places));
    lay_out(e, list, first, end);
    const place size = end_of(e, list);

    TALLY_TRY(device_mirror_open(&list->bytes, &e->arena, copies * size.byte + 64));
    TALLY_TRY(device_mirror_open(&list->units, &e->arena,
                                 (size.unit + 1) * sizeof(signs_unit)));
    lay_out(e, list, first, end);
    return device_mirror_upload(&list->units, 0, size.unit * sizeof(signs_unit));
}

static tally_status open(device_exchange *e)
{
    const tally_exchange *x = e->gradient->exchange;
    const tally_group *peers = peers_of(x);
    signs *s = e->inner;

    s->block = gather_sign_block(x);
    TALLY_TRY(device_arena_allocate(&e->arena, DEVICE_MEMORY,
                                    x->layout->length * sizeof *s->values,
                                    (void *)&s->values));
    TALLY_TRY(device_mirror_open(&s->vector, &e->arena, sizeof(device_tensor)));
    *(device_tensor *)s->vector.here = (device_tensor){
        {0, x->layout->length},
        s->values, NULL, 1, DEVICE_REAL
    };
    TALLY_TRY(device_mirror_upload(&s->vector, 0, sizeof(device_tensor)));
    TALLY_TRY(open_list(e, &s->all, 0, owners_of(x), 1));
    return open_list(e, &s->own, peers->me, peers->me + 1, (size_t)peers->size);
}

/* ---- the kernels ---- */

static tally_status take(device_exchange *e, device_tensors tensors, tally_span span)
{
    const load_arguments a = {tensors, span, ((signs *)e->inner)->values + span.first};

    return device_run(e->device, KERNEL_load, &a, device_items(span));
}

/* Brings the host a list's messages of the buckets [first, end). */
static tally_status encode(device_exchange *e, const message_list *list, size_t first,
                           size_t end)
{
    const signs *s = e->inner;
    const place from = list->places[first], to = list->places[end];
    const double rate = gather_rate(e->gradient->exchange);
    const bool is_answer = list == &s->own;
    const encode_signs_arguments a = {
        .units = (const signs_unit *)list->units.there + from.unit,
        .block = s->block,
        .values = s->values,
        .residual = device_state_slot(&e->state, ERROR_SLOT),
        .messages = list->bytes.there,
        .factor = is_answer ? 1 : (tally_real)(1 / rate),
        .divisor = is_answer ? (tally_real)rate : 1,
        .rate = (tally_real)rate};

    TALLY_TRY(device_run(e->device, KERNEL_encode_signs, &a, to.unit - from.unit));
    TALLY_TRY(device_mirror_download(&list->bytes, from.byte, to.byte - from.byte));
    return device_wait(e->device);
}

/* The flat vector <- the sum of the host's copies of a list, for the buckets [first, end). */
static tally_status decode(device_exchange *e, const message_list *list, size_t senders,
                           size_t first, size_t end)
{
    const signs *s = e->inner;
    const place from = list->places[first], to = list->places[end];
    const decode_signs_arguments a = {.units = (const signs_unit *)list->units.there +
                                               from.unit,
                                      .block = s->block,
                                      .messages = list->bytes.there,
                                      .senders = senders,
                                      .stride = end_of(e, list).byte,
                                      .values = s->values};

    for (size_t r = 0; r < senders; r++)
        TALLY_TRY(device_mirror_upload(&list->bytes, r * a.stride + from.byte,
                                       to.byte - from.byte));
    return device_run(e->device, KERNEL_decode_signs, &a, to.unit - from.unit);
}

/* Precedes encode, which overwrites the values. */
static tally_status mark_nonzeros(device_exchange *e, tally_span span)
{
    const signs *s = e->inner;
    const sign_feedback_arguments a = {
        .tensors = {s->vector.there, 1},
        .span = span,
        .nonzero = e->nonzeros.bits,
        .has_zeros = e->nonzeros.flags.there
    };

    if (!a.nonzero) return TALLY_OK;
    TALLY_TRY(device_run(e->device, KERNEL_sign_feedback, &a, device_items(span)));
    return device_nonzeros_download_flags(&e->nonzeros, span);
}

/* ---- the messages ---- */

static tally_status start(device_exchange *e, size_t first)
{
    gradient_sync *g = e->gradient;
    const tally_exchange *x = g->exchange;
    const signs *s = e->inner;

    TALLY_TRY(mark_nonzeros(e, device_exchange_unsent(e, first)));
    TALLY_TRY(encode(e, &s->all, first, g->unsent));
    while (g->unsent > first) {
        const size_t k = --g->unsent;
        gather_bucket *p = &state_of(e)->buckets[k];
        const char *next = (const char *)s->all.bytes.here + s->all.places[k].byte;

        for (int q = 0; q < peers_of(x)->size; q++) {
            p->at[q] = next;
            p->bytes[q] = message_bytes(x, k, q);
            p->most[q] = message_bytes(x, k, peers_of(x)->me);
            if (owners_of(x) > 1) next += padded(p->bytes[q]);
        }
        p->up.arrived = NULL;
        TALLY_TRY(
            tally_alltoall_start(&p->up, &(tally_letters){p->at, p->bytes}, p->most));
    }
    return TALLY_OK;
}

static tally_status start_answer(device_exchange *e, size_t k)
{
    const tally_exchange *x = e->gradient->exchange;
    const message_list *own = &((const signs *)e->inner)->own;
    gather_bucket *p = &state_of(e)->buckets[k];

    for (int q = 0; q < peers_of(x)->size; q++) {
        p->at[q] = (const char *)own->bytes.here + own->places[k].byte;
        p->bytes[q] = message_bytes(x, k, peers_of(x)->me);
        p->most[q] = message_bytes(x, k, q);
    }
    p->back.arrived = NULL;
    p->back.task.of_some =
        true; /* its place among the collectives differs between the ranks */
    return tally_alltoall_start(&p->back, &(tally_letters){p->at, p->bytes}, p->most);
}

/* Copies a rank's message to the host's side of a list. */
static tally_status copy_letter(const device_exchange *e, const tally_alltoall *from,
                                int sender, size_t bytes, char *to)
{
    if (bytes == 0) return TALLY_OK;
    if (from->bytes[sender] != bytes)
        return TALLY_FAIL(MISMATCH,
                          "rank %d has sent scaled signs of %zu bytes, expected %zu",
                          tally_group_rank(peers_of(e->gradient->exchange), sender),
                          from->bytes[sender], bytes);
    memmove(to, from->letter[sender], bytes);
    return TALLY_OK;
}

/* A value that is not finite shows in its scale.  messages: the host's copy of a list. */
static tally_status check_scales(const device_exchange *e, const message_list *list,
                                 size_t k, const char *messages)
{
    const size_t block = ((const signs *)e->inner)->block;
    const signs_unit *units = list->units.here;
    int are_finite = true;

    for (size_t u = list->places[k].unit; u < list->places[k + 1].unit; u++) {
        const float *scales = (const void *)(messages + units[u].scales);
        const size_t count = tally_divide_up(units[u].span.count, block);

        for (size_t b = 0; b < count; b++)
            are_finite &= isfinite(scales[b]) != 0;
    }
    if (are_finite) return TALLY_OK;
    return TALLY_FAIL(
        DIVERGED,
        "step %llu: a rank's vector cannot be encoded as scaled signs: it is not finite",
        (unsigned long long)e->gradient->round + 1);
}

static tally_status receive_messages(device_exchange *e, size_t k)
{
    const tally_exchange *x = e->gradient->exchange;
    const message_list *own = &((const signs *)e->inner)->own;
    const tally_alltoall *up = &state_of(e)->buckets[k].up;

    for (int q = 0; q < peers_of(x)->size; q++) {
        char *copy = (char *)own->bytes.here + (size_t)q * end_of(e, own).byte;

        TALLY_TRY(copy_letter(e, up, q, message_bytes(x, k, peers_of(x)->me),
                              copy + own->places[k].byte));
        TALLY_TRY(check_scales(e, own, k, copy));
    }
    return TALLY_OK;
}

static tally_status receive_answers(device_exchange *e, size_t k)
{
    const tally_exchange *x = e->gradient->exchange;
    const message_list *all = &((const signs *)e->inner)->all;
    tally_alltoall *back = &state_of(e)->buckets[k].back;
    char *next = (char *)all->bytes.here + all->places[k].byte;

    TALLY_TRY(tally_alltoall_wait(back));
    for (int q = 0; q < peers_of(x)->size; q++) {
        TALLY_TRY(copy_letter(e, back, q, message_bytes(x, k, q), next));
        next += padded(message_bytes(x, k, q));
    }
    return check_scales(e, all, k, all->bytes.here);
}

/* The first bucket from which on all messages have arrived. */
static size_t first_arrived(const device_exchange *e)
{
    const gradient_sync *g = e->gradient;
    size_t first = g->unfinished;
    TALLY_SCOPED_PROGRESS(g->exchange->comm);

    while (first > g->unsent && state_of(e)->buckets[first - 1].up.task.done)
        first--;
    return first;
}

/* Sums the messages that have arrived, and answers them.  The caller does it, and not the progress thread,
 * which has no stream. */
static tally_status advance(device_exchange *e)
{
    const signs *s = e->inner;
    const size_t first = first_arrived(e), end = e->gradient->unfinished;

    if (first == end) return TALLY_OK;
    while (e->gradient->unfinished > first)
        TALLY_TRY(receive_messages(e, --e->gradient->unfinished));
    TALLY_TRY(
        decode(e, &s->own, (size_t)peers_of(e->gradient->exchange)->size, first, end));
    if (state_of(e)->form == ALL) return TALLY_OK;
    TALLY_TRY(encode(e, &s->own, first, end));
    for (size_t k = end; k-- > first;)
        TALLY_TRY(start_answer(e, k));
    return TALLY_OK;
}

static tally_status mask_result(device_exchange *e)
{
    zero_mask *z = e->gradient->zeros;

    if (!z) return TALLY_OK;
    TALLY_TRY(zero_mask_agree(z));
    if (!z->has_frozen) return TALLY_OK;
    e->result.mask = e->nonzeros.bits;
    return device_nonzeros_place_mask(&e->nonzeros);
}

static tally_status finish(device_exchange *e)
{
    const gradient_sync *g = e->gradient;
    const signs *s = e->inner;

    e->result = (device_result){e->device, s->values};
    TALLY_TRY(mask_result(e));
    while (g->unfinished > 0) {
        TALLY_TRY(tally_alltoall_wait(&state_of(e)->buckets[g->unfinished - 1].up));
        TALLY_TRY(advance(e));
    }
    if (state_of(e)->form == ALL) return TALLY_OK;
    for (size_t k = g->exchange->plan_count; k-- > 0;)
        TALLY_TRY(receive_answers(e, k));
    return decode(e, &s->all, 1, 0, g->exchange->plan_count);
}

const device_method device_method_scaled_signs = {.suits = suits,
                                                  .has_kernels = true,
                                                  .inner_bytes = sizeof(signs),
                                                  .open = open,
                                                  .take = take,
                                                  .start = start,
                                                  .advance = advance,
                                                  .finish = finish};

/* gather.c — exchange gather on a GPU, for the mean of any compressor that has kernels.
 *
 *     form=all       encode, send to all, sum the messages
 *     form=sharded   encode, send each owner its shard; it sums the messages, encodes the sum and sends it
 *                    to all; decode
 *
 * exchange/gather.c has the equations.  The messages and the state are the same as there, bit for bit.  Besides
 * the residual, the device holds a flat vector and the messages.  One that a rank sends to itself stays there.
 *
 * Only the caller's thread has a stream.  Where the messages travel while the program computes, the progress
 * thread therefore answers them on the host. */

#include "parallel/exchange/gather.h"

#include "base/scalar.h"
#include "comm/progress.h"
#include "parallel/buckets/zero_mask.h"
#include "parallel/device/device_exchange.h"
#include "parallel/device/messages.h"
#include "parallel/exchange/interleave.h"

enum { ERROR_SLOT, OWNER_SLOT };

/* At the end, the buckets are taken in groups of at least so many values.  Each costs some launches and a wait. */
enum { MIN_GROUP_VALUES = 1 << 22, TRANSPOSED_VALUES = 4096 };

/* `out` and `answers` have the messages of all buckets for one owner, then for the next. */
typedef struct compressed {
    device_messages out, in, answers; /* `in` has a copy for each other rank */
    /* With interleaved shards. */
    tally_real *workspace;
    device_mirror parts;
    size_t *first_parts; /* of each bucket, and the end */
} compressed;

static gather_state *state_of(const device_exchange *e)
{
    return e->gradient->exchange->inner;
}

static bool suits(const device_exchange *e)
{
    if (device_is_host(e->device) || !gather_is_plain(e->gradient->exchange))
        return false;
    const gather_state *o = state_of(e);

    return device_messages_support(&o->codec, o->error) &&
           (o->form == ALL || (device_messages_support(&o->back, o->owner) &&
                               !(e->overlaps && o->owner)));
}

/* ---- where the messages lie ---- */

static const tally_group *peers(const device_exchange *e)
{
    return peers_of(e->gradient->exchange);
}

static bool is_sharded(const device_exchange *e)
{
    return state_of(e)->form == SHARDED;
}

static bool host_answers(const device_exchange *e)
{
    return is_sharded(e) && e->overlaps;
}

static int count_owners(const device_exchange *e)
{
    return is_sharded(e) ? peers(e)->size : 1;
}

/* The messages of some buckets that a rank sums. */
static message_range owned_by(const device_exchange *e, int rank, message_range buckets)
{
    const size_t first =
        is_sharded(e) ? (size_t)rank * e->gradient->exchange->plan_count : 0;

    return (message_range){first + buckets.first, first + buckets.end};
}

static size_t message_for(const device_exchange *e, int rank, size_t k)
{
    return owned_by(e, rank, (message_range){k}).first;
}

static size_t copy_of(const device_exchange *e, int sender)
{
    return (size_t)(sender - (sender > peers(e)->me));
}

static tally_span span_of(const device_exchange *e, message_range buckets)
{
    const tally_span *plan = e->gradient->exchange->plan, last = plan[buckets.end - 1];

    return (tally_span){plan[buckets.first].first,
                        last.first + last.count - plan[buckets.first].first};
}

static tally_status open_messages(device_exchange *e)
{
    const tally_exchange *x = e->gradient->exchange;
    const gather_state *o = state_of(e);
    const size_t buckets = x->plan_count, count = (size_t)count_owners(e) * buckets;
    compressed *c = e->inner;
    TALLY_SCOPED tally_span *spans = tally_allocate(count, sizeof *spans);

    if (!spans) return TALLY_FAIL(MEMORY, "no memory for %zu messages", count);
    for (size_t i = 0; i < count; i++)
        spans[i] = gather_owned_span(x, i % buckets, (int)(i / buckets));
    const device_messages_plan out = {&o->codec, o->block, spans, count, 1, true},
                               answers = {&o->back, o->block, spans,
                                          count,    1,        !host_answers(e)},
                               in = {&o->codec, o->block,
                                     spans + message_for(e, peers(e)->me, 0), buckets,
                                     (size_t)peers(e)->size - 1};

    TALLY_TRY(device_messages_open(&c->out, e->device, out));
    if (!host_answers(e)) TALLY_TRY(device_messages_open(&c->in, e->device, in));
    return is_sharded(e) ? device_messages_open(&c->answers, e->device, answers)
                         : TALLY_OK;
}

/* ---- interleaved shards ---- */

static tally_status open_parts(device_exchange *e)
{
    const tally_exchange *x = e->gradient->exchange;
    const size_t most = x->layout->length / TRANSPOSED_VALUES + x->plan_count;
    compressed *c = e->inner;
    size_t count = 0;

    TALLY_TRY(device_arena_allocate(&e->arena, DEVICE_MEMORY,
                                    x->layout->length * sizeof *c->workspace,
                                    (void *)&c->workspace));
    TALLY_TRY(device_arena_allocate(&e->arena, DEVICE_PINNED,
                                    (x->plan_count + 1) * sizeof *c->first_parts,
                                    (void *)&c->first_parts));
    TALLY_TRY(device_mirror_open(&c->parts, &e->arena, most * sizeof(transposed_part)));
    for (size_t k = 0; k < x->plan_count; k++) {
        const tally_span bucket = x->plan[k];

        c->first_parts[k] = count;
        for (size_t at = 0; at < bucket.count; at += TRANSPOSED_VALUES)
            ((transposed_part *)c->parts.here)[count++] = (transposed_part){
                {bucket.first + at, tally_min(bucket.count - at, TRANSPOSED_VALUES)},
                bucket
            };
    }
    c->first_parts[x->plan_count] = count;
    return device_mirror_upload(&c->parts, 0, count * sizeof(transposed_part));
}

/* `vector` may be NULL.  Between steps, all have their order. */
static tally_status reorder(device_exchange *e, tally_real *vector,
                            message_range buckets, bool undoes)
{
    const compressed *c = e->inner;

    if (!vector || !c->workspace) return TALLY_OK;
    const size_t first = c->first_parts[buckets.first];
    const tally_span span = span_of(e, buckets);
    const transpose_arguments a = {(const transposed_part *)c->parts.there + first,
                                   vector, c->workspace, INTERLEAVE_COLUMNS, undoes};

    TALLY_TRY(device_run(e->device, KERNEL_transpose, &a,
                         c->first_parts[buckets.end] - first));
    return device_copy(e->device, DEVICE_WITHIN, vector + span.first,
                       c->workspace + span.first, span.count * sizeof *vector);
}

static tally_status open(device_exchange *e)
{
    TALLY_TRY(device_exchange_open_vector(e));
    TALLY_TRY(open_messages(e));
    return state_of(e)->transposed ? open_parts(e) : TALLY_OK;
}

static void close(device_exchange *e)
{
    compressed *c = e->inner;

    device_messages_close(&c->out);
    device_messages_close(&c->in);
    device_messages_close(&c->answers);
}

/* ---- out ---- */

static tally_real *residual_of(const device_exchange *e)
{
    return state_of(e)->error ? device_state_slot(&e->state, ERROR_SLOT) : NULL;
}

static tally_status take(device_exchange *e, device_tensors tensors, tally_span span)
{
    const load_arguments a = {tensors, span, e->vector + span.first};

    return device_run(e->device, KERNEL_load, &a, device_items(span));
}

static tally_status mark_nonzeros(device_exchange *e, tally_span span)
{
    const sign_feedback_arguments a = {.tensors = device_exchange_vector_table(e),
                                       .span = span,
                                       .nonzero = e->nonzeros.bits,
                                       .has_zeros = e->nonzeros.flags.there};

    if (!a.nonzero) return TALLY_OK;
    TALLY_TRY(device_run(e->device, KERNEL_sign_feedback, &a, device_items(span)));
    return device_nonzeros_download_flags(&e->nonzeros, span);
}

static tally_status write_messages(device_exchange *e, message_range buckets)
{
    const tally_exchange *x = e->gradient->exchange;
    const compressed *c = e->inner;
    tally_real *residual = residual_of(e);

    if (residual)
        TALLY_TRY(device_add(e->device, span_of(e, buckets), e->vector,
                             (tally_real)(1 / gather_faded_rate(x, gather_rate(x))),
                             residual, e->vector));
    TALLY_TRY(reorder(e, e->vector, buckets, false));
    for (int q = 0; q < count_owners(e); q++) {
        const message_range r = owned_by(e, q, buckets);

        TALLY_TRY(device_messages_encode(&c->out, r, e->vector, e->gradient->round));
        if (q != peers(e)->me || !is_sharded(e) || host_answers(e))
            TALLY_TRY(device_messages_download(&c->out, r));
        if (residual)
            TALLY_TRY(
                device_messages_keep(&c->out, r, e->vector, residual, gather_rate(x)));
    }
    return device_wait(e->device);
}

static tally_status send_bucket(device_exchange *e, size_t k)
{
    const compressed *c = e->inner;
    gather_bucket *p = &state_of(e)->buckets[k];

    for (int q = 0; q < peers(e)->size; q++) {
        if (q > 0 && !is_sharded(e)) {
            p->at[q] = p->at[0];
            p->bytes[q] = p->bytes[0];
        } else if (q == peers(e)->me && is_sharded(e) && !host_answers(e)) {
            p->bytes[q] = 0;
        } else {
            p->bytes[q] = device_messages_get(&c->out, message_for(e, q, k), &p->at[q]);
        }
    }
    return gather_start_encoded(p, e->gradient->round, host_answers(e));
}

static tally_status start(device_exchange *e, size_t first)
{
    gradient_sync *g = e->gradient;

    TALLY_TRY(mark_nonzeros(e, device_exchange_unsent(e, first)));
    TALLY_TRY(write_messages(e, (message_range){first, g->unsent}));
    while (g->unsent > first)
        TALLY_TRY(send_bucket(e, --g->unsent));
    return TALLY_OK;
}

/* ---- in ---- */

/* A compressor refuses a message that it cannot have written from finite values. */
static tally_status explain(const device_exchange *e, int sender, tally_status status)
{
    if (status != TALLY_FORMAT) return status;
    return TALLY_FAIL(DIVERGED,
                      "step %llu: the vector that rank %d sends cannot be encoded: %s",
                      (unsigned long long)e->gradient->round + 1,
                      tally_group_rank(peers(e), sender), tally_error_sentence());
}

/* Uploads what a rank has sent for some buckets.  r: these messages in the list. */
static tally_status receive(device_exchange *e, const device_messages *list,
                            size_t copy, message_range r, int sender)
{
    const bool are_answers = list == &((const compressed *)e->inner)->answers;

    for (size_t i = r.first; i < r.end; i++) {
        const gather_bucket *p =
            &state_of(e)->buckets[i % e->gradient->exchange->plan_count];
        const tally_alltoall *from = are_answers ? &p->back : &p->up;

        TALLY_TRY(explain(e, sender,
                          device_messages_put(list, copy, i, from->letter[sender],
                                              from->bytes[sender])));
    }
    return device_messages_upload(list, copy, r);
}

static tally_status check_own(const device_exchange *e, const device_messages *list,
                              message_range r)
{
    for (size_t i = r.first; i < r.end; i++)
        TALLY_TRY(explain(e, peers(e)->me, device_messages_check(list, i)));
    return TALLY_OK;
}

/* With the roundings of the aggregate `mean`, for which each message, times their number, estimates the sum. */
static tally_status sum_messages(device_exchange *e, message_range buckets)
{
    const compressed *c = e->inner;
    const int me = peers(e)->me;
    const tally_real n = (tally_real)peers(e)->size;
    const message_range own = owned_by(e, me, buckets);

    if (!is_sharded(e)) TALLY_TRY(check_own(e, &c->out, own));
    for (int q = 0; q < peers(e)->size; q++) {
        if (q != me) TALLY_TRY(receive(e, &c->in, copy_of(e, q), buckets, q));
        TALLY_TRY(q == me ? device_messages_decode(&c->out, 0, own, e->vector, n, q > 0)
                          : device_messages_decode(&c->in, copy_of(e, q), buckets,
                                                   e->vector, n, q > 0));
    }
    return device_messages_combine(
        &c->out, own,
        (combine_arguments){
            .to = e->vector, .y = e->vector, .scale = 1, .factor = 1, .divisor = n});
}

static tally_real *owner_residual_of(const device_exchange *e)
{
    const gather_state *o = state_of(e);

    return o->owner ? device_state_slot(&e->state,
                                        o->owner == o->error ? ERROR_SLOT : OWNER_SLOT)
                    : NULL;
}

static tally_status answer(device_exchange *e, message_range buckets)
{
    const device_messages *answers = &((const compressed *)e->inner)->answers;
    const message_range own = owned_by(e, peers(e)->me, buckets);
    const double rate = gather_rate(e->gradient->exchange);
    tally_real *residual = owner_residual_of(e);

    if (residual)
        TALLY_TRY(
            device_messages_combine(answers, own,
                                    (combine_arguments){.to = e->vector,
                                                        .x = e->vector,
                                                        .y = residual,
                                                        .scale = 1,
                                                        .factor = 1,
                                                        .divisor = (tally_real)rate}));
    TALLY_TRY(device_messages_encode(answers, own, e->vector, e->gradient->round));
    TALLY_TRY(device_messages_download(answers, own));
    if (residual)
        TALLY_TRY(device_messages_keep(answers, own, e->vector, residual, rate));
    TALLY_TRY(device_wait(e->device));
    for (size_t k = buckets.end; k-- > buckets.first;) {
        const void *message;
        const size_t bytes =
            device_messages_get(answers, message_for(e, peers(e)->me, k), &message);

        TALLY_TRY(gather_start_answer(&state_of(e)->buckets[k], message, bytes));
    }
    return TALLY_OK;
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

/* Sums the messages that have arrived, and answers them. */
static tally_status advance(device_exchange *e)
{
    const message_range buckets = {first_arrived(e), e->gradient->unfinished};

    e->gradient->unfinished = buckets.first;
    if (buckets.first == buckets.end || host_answers(e)) return TALLY_OK;
    TALLY_TRY(sum_messages(e, buckets));
    return is_sharded(e) ? answer(e, buckets) : TALLY_OK;
}

/* Waits for the messages, or the answers, of a group of buckets that ends at *end, which moves to its start. */
static tally_status wait_for_group(device_exchange *e, bool for_answers, size_t *end)
{
    for (size_t values = 0; *end > 0 && values < MIN_GROUP_VALUES;) {
        gather_bucket *p = &state_of(e)->buckets[--*end];

        TALLY_TRY(tally_alltoall_wait(for_answers ? &p->back : &p->up));
        values += p->whole.count;
    }
    return TALLY_OK;
}

static tally_status read_answers(device_exchange *e, message_range buckets)
{
    const device_messages *answers = &((const compressed *)e->inner)->answers;

    for (int q = 0; q < peers(e)->size; q++) {
        const message_range r = owned_by(e, q, buckets);

        TALLY_TRY(q == peers(e)->me && !host_answers(e) ? check_own(e, answers, r)
                                                        : receive(e, answers, 0, r, q));
        TALLY_TRY(device_messages_decode(answers, 0, r, e->vector, 1, false));
    }
    TALLY_TRY(reorder(e, e->vector, buckets, true));
    return reorder(e, residual_of(e), buckets, true);
}

static tally_status mask_result(device_exchange *e)
{
    const tally_span all = {0, e->gradient->exchange->layout->length};
    const store_arguments a = {device_exchange_vector_table(e), all, e->vector,
                               .mask = e->result.mask};

    e->result.mask = NULL;
    return a.mask ? device_run(e->device, KERNEL_store, &a, device_items(all))
                  : TALLY_OK;
}

static tally_status finish(device_exchange *e)
{
    e->result = (device_result){e->device, e->vector};
    TALLY_TRY(device_exchange_agree_on_zeros(e));
    for (size_t end; (end = e->gradient->unfinished) > 0;) {
        TALLY_TRY(wait_for_group(e, false, &end));
        TALLY_TRY(advance(e));
    }
    for (size_t first = e->gradient->exchange->plan_count, end;
         is_sharded(e) && (end = first) > 0;) {
        TALLY_TRY(wait_for_group(e, true, &first));
        TALLY_TRY(read_answers(e, (message_range){first, end}));
    }
    return mask_result(e);
}

const device_method device_method_gather = {.suits = suits,
                                            .has_kernels = true,
                                            .inner_bytes = sizeof(compressed),
                                            .open = open,
                                            .take = take,
                                            .start = start,
                                            .advance = advance,
                                            .finish = finish,
                                            .close = close};

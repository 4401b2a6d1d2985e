/* owner_exchange.c — reduces each matrix to one rank, which replies with the optimizer's update.
 *
 *     start    each part of a bucket goes to its owner, compressed, during the backward pass
 *     finish   for each round: an owner sums its next matrix, computes the update, and sends it
 *              to all ranks while it works on the next round
 *
 * The other tensors return as sums, in the last round.  With back=coded an update has 4 bits per
 * value and a sum has 16.  An owner reads its own reply too, so all ranks get the same bits.
 *
 * In two levels, each host first sums a part on one of its ranks: the owner, or else the rank that
 * also relays the owner's replies (relay.h).  Only that rank compresses the part.
 *
 * State, private to a rank: the momentum of its matrices, and the error feedback of what it sends. */

#include "parallel/buckets/owner_exchange.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "base/spec/pairs.h"
#include "comm/collective/reduce.h"
#include "comm/collective/shards.h"
#include "comm/two_level.h"
#include "kernels/vector/arrays.h"
#include "parallel/buckets/owner_plan.h"
#include "parallel/codec/memory.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/gather.h"
#include "parallel/exchange/levels.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { MOMENTUM, RESIDUAL }; /* the slots */

/* The messages of a bucket, or the replies of a round.  The arrays have an entry for each rank. */
typedef struct transfer {
    tally_alltoall alltoall;
    size_t *sent, *received; /* bytes */
    void **out;
    shard_transfer host_sum; /* of a bucket, in two levels */
    const tally_exchange *exchange;
} transfer;

typedef struct owners {
    tally_arena arena;
    owner_plan plan;
    two_level levels;
    const tally_nodes *hosts; /* NULL in the flat form */
    tally_codec gradient_codec, update_codec, sum_codec;
    tally_slot slots[3];
    transfer *transfers;         /* the buckets, then the rounds */
    tally_real *decoded, *error; /* one part; a slot or NULL */
    tally_real *g;               /* of the current step */
    uint64_t step;
    bool is_finished;
} owners;

static tally_codec *codec_of(owners *o, const owner_part *p, int direction)
{
    if (direction == OWNER_UP) return &o->gradient_codec;
    return p->matrix ? &o->update_codec : &o->sum_codec;
}

static size_t bytes_of(owners *o, const owner_part *p, int direction)
{
    return tally_codec_bound(codec_of(o, p, direction), p->span.count);
}

static size_t padded_bytes(owners *o, const owner_part *p, int direction)
{
    return tally_round_up(bytes_of(o, p, direction), 8);
}

/* Whether rank q sends gradients to an owner.  In two levels, the relays of its replies do. */
static bool contributes(const owners *o, int q, int owner)
{
    return tally_relay_sends(o->hosts, owner, owner, q) &&
           (!o->hosts || o->hosts->node[q] != o->hosts->node[owner]);
}

/* ---- a step ---- */

static tally_piece piece_of(const owners *o, const owner_part *p)
{
    return (tally_piece){o->step, p->span.first, p->span.count};
}

static void *outgoing(const owners *o, const owner_part *p, int direction)
{
    return (char *)o->transfers[p->transfer[direction]].out[p->owner] +
           p->offset[direction];
}

static tally_status encode(owners *o, const owner_part *p, int direction)
{
    size_t bytes;

    return tally_codec_encode(codec_of(o, p, direction), piece_of(o, p),
                              o->g + p->span.first, outgoing(o, p, direction), &bytes);
}

static tally_status decode(owners *o, const owner_part *p, int direction, int sender,
                           tally_real *v)
{
    const char *message = o->transfers[p->transfer[direction]].alltoall.letter[sender];

    return tally_codec_decode(codec_of(o, p, direction), piece_of(o, p),
                              message + p->offset[direction], bytes_of(o, p, direction),
                              v);
}

/* A compressor refuses values that are not finite.  The other ranks wait for this one, so it goes
 * on with NaN, and the trainer reports the divergence on all ranks. */
static tally_status nan_if_refused(tally_status status, tally_real *v, size_t count)
{
    if (status != TALLY_FORMAT) return status;
    tally_error_clear();
    for (size_t i = 0; i < count; i++)
        v[i] = (tally_real)NAN;
    return TALLY_OK;
}

/* The residual stays in units of the gradient, which is what the momentum sums. */
static tally_status encode_gradient(owners *o, const owner_part *p)
{
    if (!o->error) return encode(o, p, OWNER_UP);
    tally_real *g = o->g + p->span.first, *error = o->error + p->span.first;

    tally_memory_add(error, 1, p->span.count, g);
    TALLY_TRY(encode(o, p, OWNER_UP));
    return nan_if_refused(
        tally_memory_keep(&o->gradient_codec, piece_of(o, p), outgoing(o, p, OWNER_UP),
                          bytes_of(o, p, OWNER_UP), 1, g, error, NULL),
        g, p->span.count);
}

static tally_status start_transfer(transfer *t)
{
    return tally_alltoall_start(&t->alltoall,
                                &(tally_letters){(const void *const *)t->out, t->sent},
                                t->received);
}

static tally_status send_bucket(void *context)
{
    transfer *t = context;
    owners *o = t->exchange->inner;

    for (const owner_part *p = o->plan.parts; p < o->plan.parts + o->plan.part_count;
         p++)
        if (&o->transfers[p->transfer[OWNER_UP]] == t && t->sent[p->owner])
            TALLY_TRY(encode_gradient(o, p));
    return start_transfer(t);
}

static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    owners *o = x->inner;
    transfer *t = &o->transfers[k];

    if (k + 1 == x->plan_count) {
        o->g = v.values;
        o->step = step;
        o->is_finished = false;
    }
    return o->hosts ? shard_transfer_start(&t->host_sum, o->g) : send_bucket(t);
}

static tally_status write_reply(const tally_exchange *x, owners *o, const owner_part *p)
{
    TALLY_TRY(tally_alltoall_wait(&o->transfers[p->transfer[OWNER_UP]].alltoall));
    for (int q = 0; q < x->comm->size; q++) {
        if (!contributes(o, q, p->owner)) continue;
        TALLY_TRY(nan_if_refused(decode(o, p, OWNER_UP, q, o->decoded), o->decoded,
                                 p->span.count));
        tally_vector_add(1, o->decoded, p->span.count, o->g + p->span.first);
    }
    if (p->matrix)
        TALLY_TRY(o->plan.work.update(o->plan.work.context,
                                      (size_t)(p->matrix - o->plan.work.matrices), o->g,
                                      x->state.at[MOMENTUM]));
    return encode(o, p, OWNER_DOWN);
}

static tally_status send_round(const tally_exchange *x, owners *o, size_t k)
{
    transfer *t = &o->transfers[k];

    for (size_t i = o->plan.part_count; i-- > 0;)
        if (o->plan.parts[i].transfer[OWNER_DOWN] == k &&
            o->plan.parts[i].owner == x->comm->rank)
            TALLY_TRY(write_reply(x, o, &o->plan.parts[i]));
    return start_transfer(t);
}

/* The first call of a step finishes all buckets. */
static tally_status finish(tally_exchange *x, size_t bucket, tally_view *result)
{
    owners *o = x->inner;

    (void)bucket;
    *result = (tally_view){.values = o->g};
    if (o->is_finished) return TALLY_OK;
    o->is_finished = true;
    /* The progress thread may use the compressor until the last sum has been sent. */
    if (o->hosts) TALLY_TRY(tally_task_wait(&o->transfers[0].host_sum.task));
    for (size_t k = x->plan_count; k < o->plan.transfer_count; k++)
        TALLY_TRY(send_round(x, o, k));
    for (size_t k = 0; k < o->plan.transfer_count; k++) {
        TALLY_TRY(tally_alltoall_wait(&o->transfers[k].alltoall));
        for (const owner_part *p = o->plan.parts;
             p < o->plan.parts + o->plan.part_count; p++) {
            tally_real *v = o->g + p->span.first;

            if (p->transfer[OWNER_DOWN] == k)
                TALLY_TRY(nan_if_refused(decode(o, p, OWNER_DOWN, p->owner, v), v,
                                         p->span.count));
        }
    }
    return TALLY_OK;
}

static void bill_part(const tally_exchange *x, const owner_part *p, int direction,
                      tally_bill *bill)
{
    owners *o = x->inner;
    const int me = x->comm->rank;
    const tally_bytes bytes = {p->span.count * sizeof(tally_real),
                               bytes_of(o, p, direction),
                               padded_bytes(o, p, direction)};

    if (direction == OWNER_UP && contributes(o, me, p->owner))
        tally_bill_add(bill, p->owner, p->span, bytes);
    for (int q = 0; direction == OWNER_DOWN && q < x->comm->size; q++)
        if (tally_relay_sends(o->hosts, p->owner, me, q))
            tally_bill_add(bill, q, p->span, bytes);
}

/* The bytes of round k are counted with those of bucket k. */
static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    const owners *o = x->inner;

    (void)step;
    for (const owner_part *p = o->plan.parts; p < o->plan.parts + o->plan.part_count;
         p++)
        for (int direction = OWNER_UP; direction <= OWNER_DOWN; direction++)
            if (p->transfer[direction] % x->plan_count == k)
                bill_part(x, p, direction, bill);
    if (o->hosts)
        reduce_scatter_tell(&o->transfers[k].host_sum, tally_bill_values,
                            &(tally_billed){
                                bill, {0, x->layout->length},
                                 NULL
        });
}

/* ---- a resume with other levels or hosts ---- */

static bool is_zero(const tally_real *v, tally_span s)
{
    for (size_t i = s.first; i < s.first + s.count; i++)
        if (v[i] != 0) return false;
    return true;
}

static bool uses_slot(const owners *o, size_t slot, int rank, const owner_part *p)
{
    return slot == MOMENTUM ? rank == p->owner : contributes(o, rank, p->owner);
}

/* Only the sum of a slot over the ranks matters.  If any of it is misplaced, the ranks that use a part
 * get equal shares of its sum. */
static tally_status redistribute(const tally_exchange *x, size_t slot)
{
    const owners *o = x->inner;
    const owner_part *end = o->plan.parts + o->plan.part_count;
    const int me = x->comm->rank,
              users = slot == MOMENTUM ? 1 : o->levels.peers.size - 1;
    tally_real *v = x->state.at[slot];
    int32_t misplaced = 0;

    for (const owner_part *p = o->plan.parts; p < end; p++)
        if (!uses_slot(o, slot, me, p) && !is_zero(v, p->span)) misplaced = 1;
    TALLY_TRY(
        tally_all_reduce_once(x->comm, &misplaced, 1, TALLY_INT32, TALLY_LARGEST));
    if (misplaced == 0) return TALLY_OK;
    TALLY_TRY(tally_all_reduce_once(
        x->comm, v, x->layout->length,
        sizeof *v == sizeof(float) ? TALLY_FLOAT32 : TALLY_FLOAT64, TALLY_ADD));
    for (const owner_part *p = o->plan.parts; p < end; p++) {
        tally_real *part = v + p->span.first;

        if (uses_slot(o, slot, me, p))
            tally_vector_scale(1 / (tally_real)users, part, p->span.count, part);
        else
            memset(part, 0, p->span.count * sizeof *part);
    }
    return TALLY_OK;
}

/* ---- open and close ---- */

static tally_status open_transfer(const tally_exchange *x, owners *o, size_t k)
{
    enum { CACHE_LINE = 64 };

    const int direction = k < x->plan_count ? OWNER_UP : OWNER_DOWN, me = x->comm->rank;
    const size_t ranks = (size_t)x->comm->size;
    transfer *t = &o->transfers[k];
    size_t inbox = 0;

    t->exchange = x;
    t->sent = tally_arena_allocate(&o->arena, ranks, sizeof *t->sent);
    t->received = tally_arena_allocate(&o->arena, ranks, sizeof *t->received);
    t->out = tally_arena_allocate(&o->arena, ranks, sizeof *t->out);
    TALLY_TRY(tally_arena_check(&o->arena, "messages to %zu ranks", ranks));
    size_t *owned = direction == OWNER_UP ? t->sent : t->received;

    for (owner_part *p = o->plan.parts; p < o->plan.parts + o->plan.part_count; p++) {
        if (p->transfer[direction] != k) continue;
        p->offset[direction] = owned[p->owner];
        owned[p->owner] += padded_bytes(o, p, direction);
    }
    const size_t own = owned[me];
    void *reply =
        direction == OWNER_DOWN ? tally_arena_allocate(&o->arena, own, 1) : NULL;

    for (int q = 0; q < x->comm->size; q++) {
        t->sent[q] = direction == OWNER_DOWN ? own
                     : contributes(o, me, q) ? owned[q]
                                             : 0;
        if (direction == OWNER_UP && contributes(o, q, me)) t->received[q] = own;
        t->out[q] = direction == OWNER_UP && t->sent[q]
                        ? tally_arena_allocate(&o->arena, t->sent[q], 1)
                        : reply;
        if (q != me) inbox += tally_round_up(t->received[q], CACHE_LINE);
    }
    TALLY_TRY(tally_arena_check(&o->arena, "messages to %zu ranks", ranks));
    return tally_alltoall_open_among(&t->alltoall, x->comm, tally_group_all(x->comm),
                                     TALLY_TAG(x->channel, 2 * k),
                                     tally_divide_up(inbox, tally_max(ranks - 1, 1)),
                                     direction == OWNER_DOWN ? o->hosts : NULL);
}

/* The member of this host that sums the parts of an owner. */
static int summing_member(const owners *o, int owner)
{
    const int *ranks = o->levels.host.ranks;
    int member = 0;

    while (ranks[member] != owner && !contributes(o, ranks[member], owner))
        member++;
    return member;
}

/* The buckets take turns in one inbox. */
static tally_status open_host_sums(const tally_exchange *x, owners *o)
{
    shard_part *parts =
        tally_arena_allocate(&o->arena, o->plan.part_count, sizeof *parts);
    size_t max = 0;

    TALLY_TRY(tally_arena_check(&o->arena, "%zu parts of tensors", o->plan.part_count));
    for (size_t k = 0, i = 0; k < x->plan_count; k++) {
        transfer *t = &o->transfers[k];
        shard_layout layout = {o->levels.host, x->plan[k].count, parts + i};

        for (; i < o->plan.part_count && o->plan.parts[i].transfer[OWNER_UP] == k;
             i++, layout.part_count++)
            parts[i] = (shard_part){o->plan.parts[i].span,
                                    summing_member(o, o->plan.parts[i].owner)};
        TALLY_TRY(reduce_scatter_open_among(
            &t->host_sum, x->comm, TALLY_TAG(x->channel, 2 * k + 1), &layout, NULL));
        t->host_sum.after = k + 1 < x->plan_count ? &t[1].host_sum.task : NULL;
        t->host_sum.finished = send_bucket;
        t->host_sum.context = t;
        max = tally_max(max, reduce_scatter_inbox_among(&layout));
    }
    tally_real *inbox = tally_arena_allocate(&o->arena, max, sizeof *inbox);

    for (size_t k = 0; k < x->plan_count; k++)
        o->transfers[k].host_sum.inbox = inbox;
    return tally_arena_check(&o->arena, "the sums of a host, of %zu values", max);
}

static tally_status open_plan(const tally_exchange *x, owners *o, owner_work work,
                              bool wants_two_levels)
{
    TALLY_TRY(two_level_open(&o->levels, x->comm, wants_two_levels));
    if (!two_level_is_flat(&o->levels)) o->hosts = x->comm->topology;
    o->transfers =
        tally_arena_allocate(&o->arena, 2 * x->plan_count, sizeof *o->transfers);
    return owner_plan_make(&o->plan, x, work, wants_two_levels, &o->arena);
}

static tally_status open_compression(tally_exchange *x, owners *o, const gather *g)
{
    const uint64_t rank = (uint64_t)x->comm->rank;
    const bool is_coded = g->back == CODED;
    size_t max = 1;

    for (size_t i = 0; i < o->plan.part_count; i++)
        max = tally_max(max, o->plan.parts[i].span.count);
    TALLY_TRY(tally_codec_open(&o->gradient_codec, x->codec, max, x->seed, rank));
    TALLY_TRY(tally_codec_open(&o->update_codec, is_coded ? OWNER_UPDATE_CODEC : "fp32",
                               max, x->seed, rank));
    TALLY_TRY(tally_codec_open(&o->sum_codec, is_coded ? "bf16" : "fp32", max, x->seed,
                               rank));
    if (o->gradient_codec.ops->variable)
        return TALLY_FAIL(
            OPTION,
            "exchange gather: form=owner needs a compressor whose messages have a fixed size");
    tally_codec_allow_nearest(&o->update_codec);
    o->slots[MOMENTUM] = (tally_slot){"momentum", TALLY_PRIVATE, TALLY_EACH_WEIGHT};
    if (gather_choose_memory(g, &o->gradient_codec) != NONE)
        o->slots[RESIDUAL] = (tally_slot){"residual", TALLY_PRIVATE, TALLY_EACH_WEIGHT};
    TALLY_TRY(tally_state_open(&x->state, o->slots, x->layout));
    if (o->slots[RESIDUAL].name) o->error = x->state.at[RESIDUAL];
    o->decoded = tally_arena_allocate(&o->arena, max, sizeof *o->decoded);
    return tally_arena_check(&o->arena, "a matrix of %zu values", max);
}

static void close(tally_exchange *x)
{
    owners *o = x->inner;

    if (!o) return;
    for (size_t k = 0; k < o->plan.transfer_count; k++) {
        shard_transfer_close(&o->transfers[k].host_sum);
        tally_alltoall_close(&o->transfers[k].alltoall);
    }
    two_level_close(&o->levels);
    tally_codec_close(&o->gradient_codec);
    tally_codec_close(&o->update_codec);
    tally_codec_close(&o->sum_codec);
    tally_arena_free(&o->arena);
    free(o);
}

static const tally_exchange_ops ops = {
    .about = {.name = "gather", .brings = "provides optional_state coupled_state"},
    .bytes = "B(d - s) + (n - 1) R(s), s = values that the rank owns",
    .form = TALLY_NUMBERS,
    .codes = true,
    .start = start,
    .finish = finish,
    .wire = wire,
    .close = close,
};

const char *owner_exchange_update_codec(const tally_exchange *x)
{
    return x->ops == &ops ? ((const owners *)x->inner)->update_codec.ops->about.name
                          : NULL;
}

tally_status owner_exchange_restore(tally_exchange *x)
{
    for (size_t slot = 0; x->ops == &ops && slot < x->state.count; slot++)
        TALLY_TRY(redistribute(x, slot));
    return TALLY_OK;
}

bool owner_exchange_is_selected(const char *spec)
{
    return tally_spec_provides(&tally_exchange_family, spec, "matrix_owners") &&
           tally_substring_is(tally_spec_value(NULL, spec, "form"), "owner");
}

tally_status owner_exchange_open(tally_exchange *x, const char *spec, owner_work work)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_exchange_open_with(x, &ops));
    owners *o = x->inner = calloc(1, sizeof *o);

    if (!o) return TALLY_FAIL(MEMORY, "no memory for exchange gather");
    TALLY_TRY(open_plan(x, o, work, exchange_wants_two_levels(spec)));
    TALLY_TRY(tally_family_open(&tally_exchange_family, spec, &about, &options));
    tally_status status = open_compression(x, o, options);

    tally_options_close(about, options);
    for (size_t k = 0; k < o->plan.transfer_count && !status; k++)
        status = open_transfer(x, o, k);
    return status || !o->hosts ? status : open_host_sums(x, o);
}

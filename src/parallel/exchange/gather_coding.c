/* gather_coding.c — the arithmetic of exchange gather: error feedback, encoding, aggregation
 * and decoding.  gather.c has the equations.
 *
 * For the mean with a separable compressor, a message is a sequence of blocks.  The threads
 * divide the blocks of all messages of a bucket, however short each message is, and a block
 * stays in the cache from its first pass to its last.  Each of the three phases is one parallel
 * region, so the progress thread waits for the team at most once per bucket.
 *
 * Otherwise a message is a single block, and each pass over it is divided among the threads. */

#include "base/scalar.h"
#include "base/text.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/aggregate/aggregate.h"
#include "parallel/codec/memory.h"
#include "parallel/codec/separable.h"
#include "parallel/exchange/gather.h"
#include "parallel/exchange/interleave.h"
#include "parallel/plugin/context.h"

#include <math.h>
#include <string.h>

enum { MIN_BLOCK = 2048, MAX_BLOCK = 4096 }; /* values */

static tally_piece piece_of(const gather_bucket *p, tally_span part)
{
    return (tally_piece){
        .step = p->step, .first = p->s.first + part.first, .count = part.count};
}

/* The codec's sentence says what is not finite.  In two levels, any rank of the host may be
 * the cause. */
static tally_status lost(const gather_bucket *p, const char *does)
{
    const tally_group *host = &((const gather_state *)p->x->inner)->levels.host;
    char ranks[400];
    size_t used = 0;

    for (int q = 0; q < host->size; q++)
        tally_text_append(ranks, sizeof ranks, &used, q ? ", %d" : "%d",
                          tally_group_rank(host, q));
    return TALLY_FAIL(
        DIVERGED, "step %llu: the vector that %s %s %s cannot be encoded: %s",
        (unsigned long long)p->step + 1, host->size > 1 ? "the host of ranks" : "rank",
        ranks, does, tally_error_sentence());
}

/* ---- blocks ---- */

bool gather_takes_plain_mean(const tally_exchange *x)
{
    const tally_aggregate *a = &x->aggregator;

    return a->bucket <= 1 && tally_provides(&a->ops->about, NULL, "plain_mean") &&
           tally_family_has_built_in(&tally_aggregate_family, a->ops->about.name);
}

size_t gather_block_size(const tally_exchange *x)
{
    const gather_state *o = x->inner;

    if (!gather_takes_plain_mean(x)) return 0;
    for (size_t size = MIN_BLOCK; size <= MAX_BLOCK; size *= 2)
        if (tally_codec_is_separable(&o->codec, size) &&
            tally_codec_is_separable(&o->back, size))
            return size;
    return 0;
}

typedef struct block {
    int owner;       /* the rank that aggregates it */
    tally_span part; /* of the bucket */
    size_t before;   /* values of its message that precede it */
    bool is_last;
} block;

typedef tally_status block_work(gather_bucket *p, block b);

typedef struct block_loop {
    gather_bucket *p;
    block_work *work;
    int first_owner;
    size_t size, per_message;
} block_loop;

static tally_span owned_by(const gather_bucket *p, int owner)
{
    const gather_state *o = p->x->inner;

    return o->form == SHARDED ? shard(p->x, owner, p->s.count)
                              : (tally_span){0, p->s.count};
}

static tally_status run_blocks(const void *context, size_t first, size_t end)
{
    const block_loop *l = context;

    for (size_t i = first; i < end; i++) {
        const int owner = l->first_owner + (int)(i / l->per_message);
        const tally_span all = owned_by(l->p, owner);
        const size_t before = i % l->per_message * l->size;

        if (before > 0 && before >= all.count) continue;
        const size_t left = all.count - before;
        const tally_span part = {all.first + before, tally_min(left, l->size)};

        TALLY_TRY(l->work(l->p, (block){owner, part, before, left <= l->size}));
    }
    return TALLY_OK;
}

/* Calls `work` for each block that these ranks own.  An empty message has one block.
 * passes: how many values `work` reads for each value of a block. */
static tally_status each_block(gather_bucket *p, int first_owner, int owners,
                               int passes, block_work *work)
{
    const gather_state *o = p->x->inner;
    const size_t longest = tally_max(owned_by(p, 0).count, 1);
    const size_t size = o->block ? tally_min(o->block, longest) : longest;
    const block_loop l = {p, work, first_owner, size, tally_divide_up(longest, size)};
    const size_t count = (size_t)owners * l.per_message;

    return o->block ? tally_try_range(count, size * (size_t)passes, run_blocks, &l)
                    : run_blocks(&l, 0, count);
}

/* The last block takes the rest of the message, so a wrong size is refused there. */
static tally_status decode_block(const gather_bucket *p, const tally_alltoall *from,
                                 int sender, block b, tally_real *v)
{
    tally_codec *k = from == &p->up ? p->up_codec : p->back_codec;
    const size_t offset = tally_codec_bound(k, b.before);
    const size_t bytes = b.is_last && b.part.count > 0
                             ? tally_max(from->bytes[sender], offset) - offset
                             : tally_codec_bound(k, b.part.count);

    return plugin_decode_from(tally_group_rank(peers_of(p->x), sender), k,
                              piece_of(p, b.part),
                              (const char *)from->letter[sender] + offset, bytes, v);
}

/* ---- memory ---- */

/* v <- p. */
static void add_memory(const gather_bucket *p, tally_span part)
{
    const tally_exchange *x = p->x;
    const gather_state *o = x->inner;
    const tally_real beta = (tally_real)((const gather *)x->options)->beta;
    const size_t first = p->s.first + part.first;
    tally_real *v = p->v + part.first;

    if (!o->error || p->up_codec == &o->plain) return;
    if (o->velocity) {
        tally_real *u = o->velocity + first;

        tally_vector_scale(beta, u, part.count, u);
        tally_vector_add(1, v, part.count, u);
        tally_vector_copy(u, part.count, v);
    }
    tally_memory_add(o->error + first, gather_faded_rate(x, p->rate), part.count, v);
}

/* e <- what the message leaves out.  When that is not finite, a robust aggregate drops
 * or outvotes the message, so nothing of it is remembered; else it is the end. */
static tally_status keep_memory(gather_bucket *p, tally_span part, const void *message,
                                size_t bytes)
{
    const tally_exchange *x = p->x;
    const gather_state *o = x->inner;
    tally_piece piece = piece_of(p, part);
    tally_real *error = o->error + piece.first;
    tally_real *velocity = o->velocity ? o->velocity + piece.first : NULL;
    tally_status status = tally_memory_keep(p->up_codec, piece, message, bytes, p->rate,
                                            p->v + part.first, error, velocity);

    if (status != TALLY_FORMAT) return status;
    if (!x->aggregator.ops->robust) return lost(p, "sends");
    tally_error_clear();
    memset(error, 0, part.count * sizeof *error);
    if (velocity) memset(velocity, 0, part.count * sizeof *velocity);
    return TALLY_OK;
}

/* ---- out ---- */

/* An empty message is not sent, so the other ranks would wait for it forever. */
static tally_status encode(const tally_exchange *x, tally_codec *k, tally_piece piece,
                           const tally_real *v, void *to, size_t *bytes)
{
    TALLY_TRY(tally_codec_encode(k, piece, v, to, bytes));
    if (*bytes || peers_of(x)->size == 1 || !tally_codec_bound(k, piece.count))
        return TALLY_OK;
    return TALLY_FAIL(MISMATCH, "compressor %s: encode must write at least one byte",
                      k->ops->about.name);
}

/* p->at points into p->out. */
static unsigned char *message_for(const gather_bucket *p, int owner)
{
    return p->out + ((const unsigned char *)p->at[owner] - p->out);
}

static tally_status write_block(gather_bucket *p, block b)
{
    const gather_state *o = p->x->inner;
    const size_t offset = tally_codec_bound(p->up_codec, b.before);
    unsigned char *to = message_for(p, b.owner) + offset;
    size_t bytes;

    if (o->block) add_memory(p, b.part);
    TALLY_TRY(encode(p->x, p->up_codec, piece_of(p, b.part), p->v + b.part.first, to,
                     &bytes));
    if (b.is_last) p->bytes[b.owner] = offset + bytes;
    return o->error && p->up_codec != &o->plain ? keep_memory(p, b.part, to, bytes)
                                                : TALLY_OK;
}

/* For an array with a value for each weight, which may be NULL.  Between steps, all have their order. */
static void reorder(const gather_bucket *p, tally_real *all, bool undoes)
{
    const gather_state *o = p->x->inner;

    if (all && o->transposed)
        interleave(all + p->s.first, p->s.count, undoes, o->transposed);
}

tally_status gather_write_messages(gather_bucket *p)
{
    const tally_exchange *x = p->x;
    const gather_state *o = x->inner;
    const int messages = o->form == SHARDED ? peers_of(x)->size : 1;
    const size_t expected = tally_codec_bound(p->up_codec, mine(x, p->s.count).count);
    const unsigned char *to = p->out;

    for (int q = 0; q < peers_of(x)->size; q++) {
        p->most[q] = expected;
        p->at[q] = to;
        if (o->form == SHARDED)
            to += tally_round_up(tally_codec_bound(p->up_codec, owned_by(p, q).count),
                                 64);
    }
    if (!o->block) add_memory(p, (tally_span){0, p->s.count});
    reorder(p, p->v - p->s.first, false);
    reorder(p, o->velocity, false);
    TALLY_TRY(each_block(p, 0, messages, 1, write_block));
    reorder(p, o->velocity, true);
    if (!o->owner) reorder(p, o->error, true);
    for (int q = 0; x->tamper && q < messages; q++)
        if (p->bytes[q])
            x->tamper(x->tamper_context, p->step, message_for(p, q), p->bytes[q]);
    for (int q = messages; q < peers_of(x)->size; q++)
        p->bytes[q] = p->bytes[0];
    return TALLY_OK;
}

/* ---- the aggregate ---- */

/* In the order of the ranks, so that all get the same bits. */
static tally_status add_sums(void *partial, double *v, size_t m)
{
    return tally_merge_sum(partial, v, m);
}

/* With form=all, other threads are writing their results outside the block. */
static bool is_finite(const gather_bucket *p, block b)
{
    const gather_state *o = p->x->inner;
    const tally_span s = o->form == ALL ? b.part : (tally_span){0, p->s.count};

    for (size_t i = s.first; i < s.first + s.count; i++)
        if (!isfinite(p->v[i])) return false;
    return true;
}

/* A compressor refuses a message that it cannot have written from finite values. */
static tally_status refuse(const gather_bucket *p, const char *what, int peer,
                           tally_status status)
{
    if (status == TALLY_FORMAT) status = TALLY_DIVERGED;
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s from rank %d: %s", what,
                      tally_group_rank(peers_of(p->x), peer), tally_error_sentence());
}

/* row <- q_r */
static tally_status read_row(const gather_bucket *p, block b, int r, tally_real *row)
{
    const tally_status status = decode_block(p, &p->up, r, b, row);

    if (!status) return TALLY_OK;
    if (status == TALLY_FORMAT && p->x->aggregator.ops->robust) {
        for (size_t i = 0; i < b.part.count; i++)
            row[i] = (tally_real)INFINITY;
        return TALLY_OK;
    }
    /* A rank whose own values are not finite reports that, whichever message it reads first. */
    if (status == TALLY_FORMAT && p->v && !is_finite(p, b)) return lost(p, "sends");
    return refuse(p, "message", r, status);
}

/* Adds each row as it is decoded, with the roundings of aggregate/mean.c. */
static tally_status average_block(const gather_bucket *p, block b, tally_real *result)
{
    const int ranks = peers_of(p->x)->size;
    const tally_real n = (tally_real)ranks;
    alignas(64) tally_real sum[MAX_BLOCK], row[MAX_BLOCK];

    TALLY_TRY(read_row(p, b, 0, row));
    tally_vector_scale(n, row, b.part.count, sum);
    for (int r = 1; r < ranks; r++) {
        TALLY_TRY(read_row(p, b, r, row));
        tally_vector_add(n, row, b.part.count, sum);
    }
    for (size_t i = 0; i < b.part.count; i++)
        result[i] = sum[i] / n;
    return TALLY_OK;
}

/* Each row is n q_r, an estimate of the whole gradient. */
static tally_status combine(gather_bucket *p, block b, tally_real *result)
{
    tally_exchange *x = p->x;
    gather_state *o = x->inner;
    const tally_rows rows = {
        .n = (size_t)peers_of(x)->size,
        .first = p->s.first + b.part.first,
        .count = b.part.count,
        .step = p->step,
        .at = o->row,
        .sum = o->form == SHARDED ? add_sums : tally_rows_unsharded,
        .context = &o->partial,
    };

    if (o->block) return average_block(p, b, result);
    for (int r = 0; r < peers_of(x)->size; r++) {
        TALLY_TRY(read_row(p, b, r, o->row[r]));
        if (rows.n > 1)
            tally_vector_scale((tally_real)rows.n, o->row[r], rows.count, o->row[r]);
    }
    return tally_aggregate_combine(&x->aggregator, rows, result);
}

static tally_status combine_in_place(gather_bucket *p, block b)
{
    return combine(p, b, p->v + b.part.first);
}

tally_status gather_combine_all(gather_bucket *p)
{
    return each_block(p, 0, 1, peers_of(p->x)->size, combine_in_place);
}

/* ---- the owners' answers ---- */

typedef struct correction {
    const tally_real *memory;
    tally_real rate, *result;
} correction;

static void add_owner_memory(const void *context, size_t first, size_t end)
{
    const correction c = *(const correction *)context;

    for (size_t i = first; i < end; i++)
        c.result[i] += c.memory[i] / c.rate;
}

static tally_status answer_block(gather_bucket *p, block b)
{
    const gather_state *o = p->x->inner;
    const tally_piece piece = piece_of(p, b.part);
    const size_t offset = tally_codec_bound(p->back_codec, b.before);
    alignas(64) tally_real workspace[MAX_BLOCK];
    tally_real *result = o->block ? workspace : o->result;
    tally_real *memory =
        o->owner && p->back_codec != &o->plain ? o->owner + piece.first : NULL;
    size_t bytes;

    TALLY_TRY(combine(p, b, result));
    if (memory)
        tally_share_range(piece.count, 1, add_owner_memory,
                          &(correction){memory, (tally_real)p->rate, result});
    TALLY_TRY(encode(p->x, p->back_codec, piece, result, p->answer + offset, &bytes));
    if (b.is_last) p->bytes[b.owner] = offset + bytes;
    if (!memory) return TALLY_OK;
    const tally_status status = tally_memory_keep(
        p->back_codec, piece, p->answer + offset, bytes, p->rate, result, memory, NULL);

    return status == TALLY_FORMAT ? lost(p, "returns") : status;
}

tally_status gather_write_answer(gather_bucket *p)
{
    return each_block(p, peers_of(p->x)->me, 1, peers_of(p->x)->size, answer_block);
}

static tally_status read_answer(gather_bucket *p, block b)
{
    const tally_status status =
        decode_block(p, &p->back, b.owner, b, p->v + b.part.first);

    return status ? refuse(p, "sum", b.owner, status) : TALLY_OK;
}

tally_status gather_read_answers(gather_bucket *p)
{
    TALLY_TRY(each_block(p, 0, peers_of(p->x)->size, 1, read_answer));
    reorder(p, p->v - p->s.first, true);
    reorder(p, ((const gather_state *)p->x->inner)->owner, true);
    return TALLY_OK;
}

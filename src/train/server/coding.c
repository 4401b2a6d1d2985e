/* coding.c — pushes and replies through --codec, with error feedback both ways.
 *
 *     push     worker    p = g + e / rate,  sends C(p),  e <- rate (p - Q(p))
 *              server    takes in Q(p)
 *     reply    server    sends C(w - v)
 *              both      v <- v + a Q(w - v)
 *
 * v: the weights as the worker knows them, which the server knows too; the worker takes
 * its gradients there.  What a reply leaves out is in the next difference: v is the
 * server's memory of each worker.  The first reply of a session is w itself.
 *
 *     a = 1             when Q contracts: E |x - Q(x)|^2 <= omega |x|^2, omega <= 1/2,
 *                       for biased codecs, and under lookahead and local_sgd for
 *                       codecs that contract in the maximum norm
 *     a = 1/(1+omega)   else: an unbiased codec then contracts by omega/(1+omega), and
 *                       v follows w; with a = 1 its noise would grow
 *                       from reply to reply
 *
 * e: Karimireddy et al. 2019, arXiv:1901.09847, Algorithm 2; biased codecs alone.  v:
 * Tang, Lian, Qiu, Yuan, Zhang, Liu, DoubleSqueeze, 2019, arXiv:1905.05957, with the
 * difference to w in place of a sum of errors; a: Mishchenko, Gorbunov, Takac,
 * Richtarik, DIANA, 2019, arXiv:1901.09269, section 3.
 *
 * A reply is predicted, subtracted, encoded, decoded and added in blocks that stay in the cache, if
 * that leaves its size and values unchanged.  Its message is then one message for each block.
 *
 * Sent per gradient: the codec's bytes for d values each way.  Memory: a worker e and
 * one slice; a server two slices of messages for each worker.  Coins are a function of
 * (seed, rank, version of the weights, coordinate). */

#include "train/server/coding.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/codec/memory.h"
#include "parallel/codec/separable.h"
#include "parallel/plugin/context.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK = 2048 }; /* values */

/* fp32 is what training computes in: then nothing is to be coded. */
bool tally_coding_wanted(const char *codec)
{
    return !tally_spec_provides(&tally_codec_family, codec, "uncompressed");
}

/* Each worker gets other replies, so none could follow a state that belongs to their sender. */
const char *tally_coding_reply_codec(const char *codec)
{
    return tally_spec_provides(&tally_codec_family, codec, "per_sender_messages")
               ? "fp32"
               : codec;
}

tally_status tally_coding_open(tally_coding *c, const server_job *job, size_t longest,
                               size_t slice)
{
    uint64_t rank = (uint64_t)job->comm->rank, size = (uint64_t)job->comm->size;

    *c = (tally_coding){.coded = tally_coding_wanted(job->codec)};
    if (!c->coded) return TALLY_OK;
    const plugin_context context = {c, job->comm, job->f ? &job->f->layout : NULL};

    TALLY_TRY(tally_codec_open(&c->up, job->codec, longest, job->seed, rank));
    TALLY_TRY(tally_codec_open(&c->down, tally_coding_reply_codec(job->codec), slice,
                               job->seed, size + rank));
    TALLY_TRY(plugin_attach_codec(&c->up, "messages", context));
    TALLY_TRY(plugin_attach_codec(&c->down, "replies", context));
    const bool is_accurate =
        tally_provides(&c->down.ops->about, c->down.options, "low_distortion");

    c->undamped = is_accurate && job->consistency && job->consistency->reply;
    if (is_accurate && tally_codec_is_separable(&c->down, BLOCK)) return TALLY_OK;
    c->room = tally_allocate(slice + 1, sizeof *c->room);
    if (!c->room) return TALLY_FAIL(MEMORY, "no memory to encode %zu values", slice);
    return TALLY_OK;
}

void tally_coding_close(tally_coding *c)
{
    tally_codec_close(&c->up);
    tally_codec_close(&c->down);
    free(c->room);
    *c = (tally_coding){0};
}

void tally_coding_prefer_nearest(tally_coding *c)
{
    if (c->undamped) tally_codec_allow_nearest(&c->down);
}

bool tally_coding_remembers(const tally_coding *c)
{
    return c->coded && c->up.biased;
}

size_t tally_coding_push_most(const tally_coding *c, size_t count)
{
    return c->coded ? tally_codec_bound(&c->up, count) : count * sizeof(tally_real);
}

size_t tally_coding_reply_most(const tally_coding *c, size_t count)
{
    size_t whole = count * sizeof(tally_real);
    size_t coded = c->coded ? tally_codec_bound(&c->down, count) : 0;

    if (tally_coding_remembers(c)) whole *= 2;
    return coded > whole ? coded : whole;
}

/* What is not finite will be refused, so nothing of it is remembered. */
tally_status tally_coding_push(tally_coding *c, tally_piece piece, double rate,
                               tally_real *v, tally_real *memory, void *message,
                               size_t *bytes)
{
    if (!(rate > 0)) rate = 1;
    if (memory) tally_memory_add(memory, rate, piece.count, v);
    TALLY_TRY(tally_codec_encode(&c->up, piece, v, message, bytes));
    if (!memory) return TALLY_OK;
    tally_status status =
        tally_memory_keep(&c->up, piece, message, *bytes, rate, v, memory, NULL);
    if (!status) return TALLY_OK;
    tally_error_clear();
    memset(memory, 0, piece.count * sizeof *memory);
    return TALLY_OK;
}

size_t tally_coding_reply_block(const tally_coding *c)
{
    return c->room ? 0 : BLOCK;
}

/* a */
tally_real tally_coding_reply_share(const tally_coding *c, size_t count)
{
    const tally_codec *k = &c->down;
    double omega = k->ops->distortion(k, count);

    return c->undamped || k->biased || omega <= 0.5 || isinf(omega)
               ? 1
               : (tally_real)(1 / (1 + omega));
}

static inline tally_real predict(tally_prediction p, size_t i)
{
    return p.previous ? p.w[i] + p.lead * (p.w[i] - p.previous[i]) : p.w[i];
}

typedef struct prediction_job {
    tally_prediction target;
    tally_real *to;
    const tally_real *known;
    size_t at; /* the coordinate of to[0] and known[0] in the target */
} prediction_job;

static void write_prediction(const void *context, size_t first, size_t end)
{
    const prediction_job c = *(const prediction_job *)context;

#pragma GCC unroll 4
    for (size_t i = first; i < end; i++)
        c.to[i] = predict(c.target, i);
}

static void write_difference(const void *context, size_t first, size_t end)
{
    const prediction_job c = *(const prediction_job *)context;

#pragma GCC unroll 4
    for (size_t i = first; i < end; i++)
        c.to[i] = predict(c.target, c.at + i) - c.known[i];
}

void tally_prediction_write(tally_prediction target, size_t count, tally_real *to)
{
    if (target.previous)
        tally_share_range(count, 1, write_prediction, &(prediction_job){target, to});
    else if (target.w != to)
        tally_vector_copy(target.w, count, to);
}

/* A reply that a server writes, or that a worker reads. */
typedef struct reply_job {
    tally_coding *coding;
    tally_piece piece;
    tally_real *known;
    const unsigned char *message;
    unsigned char *out; /* the message, if it is to be written */
    tally_prediction target;
    tally_real share; /* a */
} reply_job;

/* The n values from `at` on, whose message has *bytes from `offset` on. */
static tally_status code_values(const reply_job *r, size_t at, size_t n, size_t offset,
                                size_t *bytes, tally_real *restrict difference)
{
    const tally_piece piece = {r->piece.step, r->piece.first + at, n};
    tally_codec *k = &r->coding->down;
    tally_real *known = r->known + at;

    if (r->out) {
        tally_share_range(n, 1, write_difference,
                          &(prediction_job){r->target, difference, known, at});
        TALLY_TRY(tally_codec_encode(k, piece, difference, r->out + offset, bytes));
    }
    TALLY_TRY(tally_codec_decode(k, piece, r->message + offset, *bytes, difference));
    tally_vector_add(r->share, difference, n, known);
    return TALLY_OK;
}

static tally_status code_blocks(const void *context, size_t first, size_t end)
{
    const reply_job *r = context;
    const tally_codec *k = &r->coding->down;
    const size_t stride = tally_codec_bound(k, BLOCK);
    _Alignas(64) tally_real difference[BLOCK];

    for (size_t b = first; b < end; b++) {
        const size_t n = tally_min(r->piece.count - b * BLOCK, BLOCK);
        size_t bytes = tally_codec_bound(k, n);

        TALLY_TRY(code_values(r, b * BLOCK, n, b * stride, &bytes, difference));
    }
    return TALLY_OK;
}

static tally_status code_reply(reply_job r, size_t *bytes)
{
    const tally_coding *c = r.coding;
    const size_t count = r.piece.count, size = tally_codec_bound(&c->down, count);

    if (r.out) *bytes = size;
    if (count == 0) return TALLY_OK;
    r.share = tally_coding_reply_share(c, count);
    if (c->room) return code_values(&r, 0, count, 0, bytes, c->room);
    if (*bytes != size)
        return TALLY_FAIL(FORMAT, "a reply has %zu bytes for %zu weights, expected %zu",
                          *bytes, count, size);
    return tally_try_range(tally_divide_up(count, BLOCK), BLOCK, code_blocks, &r);
}

tally_status tally_coding_follow(tally_coding *c, tally_piece piece,
                                 const void *message, size_t bytes, tally_real *known)
{
    return code_reply((reply_job){c, piece, known, message}, &bytes);
}

tally_status tally_coding_reply(tally_coding *c, tally_piece piece,
                                tally_prediction target, tally_real *known,
                                void *message, size_t *bytes)
{
    return code_reply((reply_job){c, piece, known, message, message, target}, bytes);
}

/* choco.c — gossip with compressed messages.
 *
 *     q_i = C(x_i - h_i)                  to all neighbors; h: their estimate of x
 *     h_i <- h_i + q_i
 *     x_i <- x_i + pull (sum over j of W_ij h_j - h_i)
 *
 * Koloskova, Stich, Jaggi, Decentralized Stochastic Optimization and Gossip Algorithms
 * with Compressed Communication, 2019, arXiv:1902.00340, Algorithm 2.  C must be
 * contractive, so the messages of an unbiased compressor are scaled by 1 / (1 +
 * distortion).  The default pull follows from the fraction of a vector that the
 * compressor sends.
 *
 * State: h and the sum over j of W_ij h_j, whatever the number of neighbors. */

#include "parallel/plugin/context.h"
#include "train/other/local/gossip/method.h"

#include <math.h>
#include <string.h>

typedef struct coder {
    tally_real *v; /* a difference, then a decoded message */
    void *message;
    tally_real scale; /* on decoded messages */
} coder;

/* 1: all of a vector arrives. */
static double share_sent(const tally_codec *k, size_t length)
{
    double distortion =
        k->ops->distortion ? k->ops->distortion(k, length) : (double)INFINITY;

    if (!k->biased) return 1 / (1 + distortion);
    return distortion < 1 ? 1 - distortion : 0;
}

static tally_status open(gossiper *o, const tally_real *w)
{
    const double least = 0.05; /* for a compressor without a known bound */
    coder *c = o->inner = tally_arena_allocate(&o->memory, 1, sizeof *c);

    if (!c) return TALLY_FAIL(MEMORY, "no memory for a compressor");
    double sent = share_sent(&o->codec, o->length);
    if (isnan(o->pull)) o->pull = fmax(sent, least);
    c->scale = (tally_real)(o->codec.biased ? 1 : fmax(sent, least));
    c->v = tally_arena_allocate(&o->memory, o->length, sizeof *c->v);
    c->message = tally_arena_allocate(&o->memory, o->messages.most, 1);
    for (int k = 0; k < 2; k++) /* ranks begin with the same weights */
        memcpy(o->vector[k], w, o->length * sizeof *w);
    return tally_arena_check(&o->memory, "messages of %zu weights", o->length);
}

/* sum <- sum + weight q, and h likewise where it is given. */
static tally_status receive(gossiper *o, int sender, tally_piece piece,
                            const void *message, size_t bytes, tally_real weight,
                            tally_real *h)
{
    tally_real *sum = o->vector[1];
    coder *c = o->inner;

    TALLY_TRY(plugin_decode_from(sender, &o->codec, piece, message, bytes, c->v));
    for (size_t i = 0; i < o->length; i++) {
        sum[i] += weight * c->scale * c->v[i];
        if (h) h[i] += c->scale * c->v[i];
    }
    return TALLY_OK;
}

static tally_status mix(gossiper *o, uint64_t step, tally_real *w)
{
    const tally_piece piece = {.step = step, .count = o->length};
    const tally_real pull = (tally_real)o->pull;
    tally_real *h = o->vector[0], *sum = o->vector[1];
    coder *c = o->inner;
    size_t bytes;

    for (size_t i = 0; i < o->length; i++)
        c->v[i] = w[i] - h[i];
    TALLY_TRY(tally_codec_encode(&o->codec, piece, c->v, c->message, &bytes));
    TALLY_TRY(gossip_messages_start(&o->messages, step, c->message, bytes));
    TALLY_TRY(receive(o, o->messages.comm->rank, piece, c->message, bytes,
                      o->messages.own, h));
    TALLY_TRY(gossip_messages_wait(&o->messages));
    for (size_t k = 0; k < o->messages.count; k++)
        TALLY_TRY(receive(o, o->messages.from[k], piece,
                          gossip_messages_from(&o->messages, k), o->messages.bytes[k],
                          o->messages.weight[k], NULL));
    for (size_t i = 0; i < o->length; i++)
        w[i] += pull * (sum[i] - h[i]);
    return TALLY_OK;
}

const gossip_method gossip_choco = {.vectors = 2,
                                    .codes = true,
                                    .weigh = gossip_graph_weight,
                                    .open = open,
                                    .mix = mix};

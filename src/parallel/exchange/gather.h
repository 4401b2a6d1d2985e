/* gather.h — the state of exchange gather, which gather_setup.c sizes and gather.c uses. */

#ifndef TALLY_PARALLEL_EXCHANGE_GATHER_H
#define TALLY_PARALLEL_EXCHANGE_GATHER_H

#include "base/allocation.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/collective/shards.h"
#include "comm/two_level.h"
#include "parallel/codec/memory.h"
#include "parallel/exchange/exchange.h"

#include <math.h>

typedef struct gather {
    int form, back, memory;
    double beta, decay, levels;
    uint64_t bucket, warmup;
} gather;

enum { SHARDED, ALL, SUM, AUTO_FORM, OWNER };

enum { FULL, CODED, AUTO_BACK, UNBIASED };

enum { NONE, ERROR, DGC, AUTO_MEMORY, GRADIENT };

/* One bucket in progress. */
typedef struct gather_bucket {
    tally_exchange *x;
    tally_span whole, s; /* s: the slice that this rank exchanges with its peers */
    shard_transfer host_sum, host_result, residual; /* open in two levels */
    uint64_t step;
    double rate;
    tally_codec *up_codec, *back_codec;
    tally_real *v; /* the caller's, at s.first: p, then the result; NULL: it encodes */
    tally_alltoall up, back; /* messages to owners; results to all */
    tally_sum sum;
    unsigned char *out;    /* owned: a message per receiver, or one for all */
    unsigned char *answer; /* owned */
    const void **at;       /* owned: size pointers into out */
    size_t *bytes, *most;  /* owned: size each */
} gather_bucket;

typedef struct gather_state {
    tally_arena arena; /* holds all that is owned here and by the buckets */
    tally_codec codec, back, plain; /* plain: floats, for the warm-up */
    int form, memory;
    two_level levels;
    bool shares_residuals;
    shard_inboxes inboxes;
    size_t block;           /* values that are coded at a time; 0: whole messages */
    tally_real **row;       /* owned: size rows, for one bucket at a time */
    tally_real *result;     /* owned: their aggregate */
    tally_real *transposed; /* owned: for interleave.h; NULL: shards are contiguous */
    tally_merge partial;    /* sums of distances; open when needed */
    tally_real *error, *velocity, *owner; /* the state's; NULL: none.  See back=auto */
    size_t table_length; /* values before those in the state, for the rows of a table */
    tally_slot slots[4]; /* those that are used */
    gather_bucket buckets[];
} gather_state;

/* The ranks that exchange compressed messages with this one.  Arrays have an entry for each. */
static inline const tally_group *peers_of(const tally_exchange *x)
{
    return &((const gather_state *)x->inner)->levels.peers;
}

static inline tally_span shard(const tally_exchange *x, int rank, size_t count)
{
    return tally_sharded_shard(rank, peers_of(x)->size, count);
}

/* The coordinates that this rank aggregates, counted from the start of the span. */
static inline tally_span mine(const tally_exchange *x, size_t count)
{
    const gather_state *o = x->inner;

    return o->form == SHARDED ? shard(x, peers_of(x)->me, count)
                              : (tally_span){0, count};
}

/* The coordinates of bucket k that a rank aggregates, in one level. */
static inline tally_span gather_owned_span(const tally_exchange *x, size_t k, int rank)
{
    const tally_span bucket = x->plan[k];

    if (((const gather_state *)x->inner)->form != SHARDED) return bucket;
    const tally_span s = shard(x, rank, bucket.count);

    return (tally_span){bucket.first + s.first, s.count};
}

/* Resolves memory=auto.  Under form=owner, error feedback lets the codec round to nearest. */
static inline int gather_choose_memory(const gather *g, tally_codec *codec)
{
    enum { VALUES = 1024 };

    const bool rounds_to_nearest =
        g->form == OWNER && g->memory != NONE &&
        tally_codec_bound(codec, VALUES) < VALUES * sizeof(uint16_t);

    if (rounds_to_nearest) tally_codec_allow_nearest(codec);
    if (g->memory != AUTO_MEMORY) return g->memory;
    return codec->biased || rounds_to_nearest ? ERROR : NONE;
}

/* The unit of the residuals in this step. */
static inline double gather_rate(const tally_exchange *x)
{
    return x->rate > 0 && ((const gather_state *)x->inner)->memory != GRADIENT ? x->rate
                                                                               : 1;
}

/* What a residual is divided by when it is added to the next vector. */
static inline double gather_faded_rate(const tally_exchange *x, double rate)
{
    const double decay = ((const gather *)x->options)->decay;

    return isnan(decay) ? rate : rate / decay;
}

enum { REPLY_SPEC_MAX = 128 };

/* gather_reply.c: the compressor of the replies for these messages, in `text` or constant. */
const char *gather_reply_spec(const gather *g, const char *codec, const char *aggregate,
                              char text[REPLY_SPEC_MAX]);

tally_status gather_open(tally_exchange *x);
/* layout: that of the exchange, or of a model that has a table before it. */
tally_status gather_open_state(tally_exchange *x, const tally_layout *layout);
void gather_wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill);
void gather_close(tally_exchange *x);

/* Whether x is a gather in one level that does no more than this: the mean of the decoded messages, with plain
 * error feedback or none. */
bool gather_is_plain(const tally_exchange *x);

/* For such an exchange, whose caller encodes and decodes.  The first sends the messages that p->at and p->bytes
 * have, and with `answers` also sums those that arrive and sends the answer.  Otherwise the second sends that. */
tally_status gather_start_encoded(gather_bucket *p, uint64_t step, bool answers);
tally_status gather_start_answer(gather_bucket *p, const void *message, size_t bytes);

/* ---- gather_host.c ---- */

tally_status gather_open_host(tally_exchange *x);
tally_status gather_open_shared_residuals(tally_exchange *x);
/* Moves the error feedback that lies outside this rank's slice into its vector.  Local. */
void gather_hand_over_memory(const gather_bucket *p);
/* These start p->host_sum, p->residual and p->host_result. */
tally_status gather_start_host_sum(gather_bucket *p);
tally_status gather_share_residual(gather_bucket *p);
tally_status gather_start_host_result(gather_bucket *p);

/* ---- gather_coding.c; all are local, except for an aggregate's partial sums ---- */

/* Whether the aggregate is the built-in mean of the single ranks. */
bool gather_takes_plain_mean(const tally_exchange *x);
size_t gather_block_size(const tally_exchange *x);
/* Encodes p->v, and sets p->at, p->bytes and p->most for each rank. */
tally_status gather_write_messages(gather_bucket *p);
/* p->v <- the aggregate of the messages in p->up. */
tally_status gather_combine_all(gather_bucket *p);
/* p->answer <- their encoded aggregate, whose size goes to this rank's entry of p->bytes. */
tally_status gather_write_answer(gather_bucket *p);
/* p->v <- the answers in p->back. */
tally_status gather_read_answers(gather_bucket *p);

/* The compressor of the results that ranks return; NULL: each computes them itself.  fp32 for another exchange. */
const char *gather_reply_codec(const tally_exchange *x);

#endif

/* flush.c — a dense sum in 4 bits, for the last round of a sparse method.
 *
 *     each rank    quantizes v in blocks, and sends each shard to its owner
 *     an owner     adds what it gets in rank order, quantizes the sum, and sends it to all
 *
 * The quantizer is QSGD's, which is unbiased.  A rank sends less than 9 bits per value, however
 * many ranks there are. */

#include "train/other/local/flush.h"

#include "tally/codec.h"
#include "tally/collective.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/shards.h"
#include "comm/tags.h"
#include "comm/two_level.h"

enum { BLOCK = 256, ALIGNMENT = 8 };

enum { TO_OWNER, FROM_OWNER }; /* the steps that key the random rounding */

typedef struct flush {
    tally_codec codec;
    tally_sharded collective;
    two_level levels;
    size_t length, block_bytes;
} flush;

static tally_piece block_of(const flush *f, uint64_t step, size_t block)
{
    return (tally_piece){step, block * BLOCK,
                         tally_min(f->length - block * BLOCK, BLOCK)};
}

static tally_status encode(flush *f, tally_piece piece, const tally_real *v,
                           void *blocks, size_t i)
{
    size_t size;

    return tally_codec_encode(&f->codec, piece, v, (char *)blocks + i * f->block_bytes,
                              &size);
}

static tally_status decode(flush *f, tally_piece piece, const void *blocks, size_t i,
                           tally_real *v)
{
    return tally_codec_decode(&f->codec, piece,
                              (const char *)blocks + i * f->block_bytes,
                              tally_codec_bound(&f->codec, piece.count), v);
}

static tally_status add_shard(void *context, const void *const *parts, size_t first,
                              size_t blocks, void *result)
{
    flush *f = context;

    for (size_t b = 0; b < blocks; b++) {
        const tally_piece piece = block_of(f, TO_OWNER, first + b);
        tally_real sum[BLOCK] = {0}, part[BLOCK];

        for (int r = 0; r < f->collective.group.size; r++) {
            TALLY_TRY(decode(f, piece, parts[r], b, part));
            for (size_t i = 0; i < piece.count; i++)
                sum[i] += part[i];
        }
        TALLY_TRY(encode(f, block_of(f, FROM_OWNER, first + b), sum, result, b));
    }
    return TALLY_OK;
}

static tally_status sum_blocks(flush *f, tally_comm *c, tally_real *v)
{
    const size_t blocks = tally_divide_up(f->length, BLOCK);

    TALLY_TRY(tally_codec_open(&f->codec, "qsgd:levels=7,norm=inf", BLOCK, 0,
                               (uint64_t)c->rank));
    f->block_bytes = tally_round_up(tally_codec_bound(&f->codec, BLOCK), ALIGNMENT);
    TALLY_SCOPED char *message = tally_allocate(blocks, f->block_bytes);

    if (!message) return TALLY_FAIL(MEMORY, "no memory for the last round");
    for (size_t b = 0; b < blocks; b++)
        TALLY_TRY(encode(f, block_of(f, TO_OWNER, b), v + b * BLOCK, message, b));
    tally_status status = tally_sharded_open_among(
        &f->collective, c, f->levels.peers, TALLY_MIX, MIX_NUMBER, f->block_bytes,
        f->block_bytes, blocks, add_shard, f);

    if (!status) status = tally_sharded_start(&f->collective, message, message, blocks);
    if (!status) status = tally_sharded_wait(&f->collective);
    tally_sharded_close(&f->collective);
    for (size_t b = 0; !status && b < blocks; b++)
        status = decode(f, block_of(f, FROM_OWNER, b), message, b, v + b * BLOCK);
    return status;
}

static tally_status run_transfer(shard_transfer *t, tally_status opened, tally_real *v)
{
    tally_status status = opened ? opened : shard_transfer_start(t, v);

    if (!status) status = tally_task_wait(&t->task);
    shard_transfer_close(t);
    return status;
}

static tally_status sum_slices(flush *f, tally_comm *c, tally_real *v, size_t length)
{
    const shard_layout host = {f->levels.host, length};
    const tally_span slice = two_level_slice(&f->levels, (tally_span){0, length});
    const int tag = MIX_TAG;
    TALLY_SCOPED tally_real *inbox =
        tally_allocate(reduce_scatter_inbox_among(&host), sizeof *inbox);
    shard_transfer t;

    if (!inbox) return TALLY_FAIL(MEMORY, "no memory for the last round");
    TALLY_TRY(run_transfer(&t, reduce_scatter_open_among(&t, c, tag, &host, inbox), v));
    f->length = slice.count;
    if (slice.count) TALLY_TRY(sum_blocks(f, c, v + slice.first));
    return run_transfer(&t, all_gather_open_among(&t, c, tag + 1, &host), v);
}

tally_status mix_flush_sum(tally_comm *c, bool sums_hosts, tally_real *v, size_t length)
{
    flush f = {0};

    if (c->size == 1 || length == 0) return TALLY_OK;
    TALLY_TRY(two_level_open(&f.levels, c, sums_hosts));
    const tally_status status = sum_slices(&f, c, v, length);

    tally_codec_close(&f.codec);
    two_level_close(&f.levels);
    return status;
}

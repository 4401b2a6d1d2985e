/* link.c — one end of the connection between neighboring stages.
 *
 * Without compression the graph reads and writes the buffers of the messages themselves.
 * Every function does nothing where there is no link, as before the first stage. */

#include "train/other/pipeline/link.h"

#include "base/declaration.h"
#include "comm/tags.h"

#include <math.h>

tally_status pipeline_link_open(pipeline_link *l, tally_arena *arena, size_t rows,
                                const char *codec, uint64_t seed, uint64_t stream)
{
    if (!l->depth) return TALLY_OK;
    l->most = rows * l->width;
    if (!tally_spec_provides(&tally_codec_family, codec, "uncompressed"))
        TALLY_TRY(tally_codec_open(&l->codec, codec, l->most, seed, stream));
    l->in = tally_arena_allocate(arena, 2 * l->depth, sizeof *l->in);
    if (!l->in) return TALLY_FAIL(MEMORY, "no memory for %zu messages", l->depth);
    l->out = l->in + l->depth;
    for (link_buffer *b = l->in; b < l->out + l->depth; b++) {
        b->values = tally_arena_allocate(arena, l->most, sizeof *b->values);
        if (l->codec.ops)
            b->encoded =
                tally_arena_allocate(arena, tally_codec_bound(&l->codec, l->most), 1);
    }
    return tally_arena_check(arena, "a message of %zu activations", l->most);
}

void pipeline_link_close(pipeline_link *l)
{
    for (size_t i = 0; l->in && i < 2 * l->depth; i++)
        pipeline_message_close(&l->in[i].message);
    tally_codec_close(&l->codec);
    *l = (pipeline_link){0};
}

static bool compresses(const pipeline_link *l)
{
    return l->training && l->codec.ops;
}

static size_t max_bytes(const pipeline_link *l)
{
    return compresses(l) ? tally_codec_bound(&l->codec, l->most)
                         : l->most * sizeof(tally_real);
}

static int tag_of(const pipeline_link *l)
{
    return l->training ? PIPELINE_LINK_TAG : EVALUATION_LINK_TAG;
}

/* Each micro-batch has its own step, so that random rounding is independent. */
static tally_piece piece_of(const pipeline_link *l, size_t i, size_t rows)
{
    return (tally_piece){.step = (l->step << 20) + i, .count = rows * l->width};
}

tally_status pipeline_link_expect(pipeline_link *l, size_t i)
{
    if (!l->depth) return TALLY_OK;
    link_buffer *b = &l->in[i % l->depth];

    return pipeline_message_receive(&b->message, l->comm, l->peer, tag_of(l),
                                    compresses(l) ? b->encoded : b->values,
                                    max_bytes(l));
}

/* Values that were not finite cannot be decoded.  They become NaN again, so that the run
 * ends as any other that diverges. */
static tally_status decode(pipeline_link *l, link_buffer *b, tally_piece piece)
{
    tally_status status = tally_codec_decode(
        &l->codec, piece, b->encoded, pipeline_message_bytes(&b->message), b->values);

    if (status != TALLY_FORMAT) return status;
    tally_error_clear();
    for (size_t k = 0; k < piece.count; k++)
        b->values[k] = (tally_real)NAN;
    return TALLY_OK;
}

tally_status pipeline_link_receive(pipeline_link *l, size_t i, size_t rows)
{
    if (!l->depth) return TALLY_OK;
    link_buffer *b = &l->in[i % l->depth];
    const size_t expected = rows * l->width * sizeof *b->values;

    TALLY_TRY(pipeline_message_wait(&b->message));
    if (compresses(l)) return rows ? decode(l, b, piece_of(l, i, rows)) : TALLY_OK;
    if (pipeline_message_bytes(&b->message) == expected) return TALLY_OK;
    return TALLY_FAIL(MISMATCH,
                      "stage %d sent %zu bytes for micro-batch %zu, expected %zu",
                      l->peer, pipeline_message_bytes(&b->message), i, expected);
}

tally_status pipeline_link_reserve(pipeline_link *l, size_t i, tally_real **values)
{
    if (!l->depth) return TALLY_OK;
    *values = l->out[i % l->depth].values;
    return pipeline_message_wait(&l->out[i % l->depth].message);
}

tally_status pipeline_link_send(pipeline_link *l, size_t i, size_t rows)
{
    if (!l->depth) return TALLY_OK;
    link_buffer *b = &l->out[i % l->depth];
    const tally_piece piece = piece_of(l, i, rows);
    const bool encodes = compresses(l) && rows > 0;
    const size_t logical = piece.count * sizeof *b->values;
    size_t bytes = logical;

    if (encodes)
        TALLY_TRY(tally_codec_encode(&l->codec, piece, b->values, b->encoded, &bytes));
    if (l->training) {
        l->sent.logical += logical;
        l->sent.predicted +=
            encodes ? tally_codec_bound(&l->codec, piece.count) : bytes;
        l->sent.encoded += bytes;
        l->sent.counted += bytes;
    }
    return pipeline_message_send(&b->message, l->comm, l->peer, tag_of(l),
                                 encodes ? b->encoded : b->values, bytes, max_bytes(l));
}

tally_status pipeline_link_flush(pipeline_link *l)
{
    for (size_t i = 0; i < l->depth; i++)
        TALLY_TRY(pipeline_message_wait(&l->out[i].message));
    return TALLY_OK;
}

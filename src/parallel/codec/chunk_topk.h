/* chunk_topk.h — the options of the compressor chunk_topk, and the sections of its messages. */

#ifndef TALLY_PARALLEL_CODEC_CHUNK_TOPK_H
#define TALLY_PARALLEL_CODEC_CHUNK_TOPK_H

#include "base/scalar.h"
#include "kernels/bits/chunks.h"
#include "parallel/codec/codec.h"

typedef struct chunk_topk {
    double k;
    uint64_t chunk;
    int values, indices;
} chunk_topk;

enum { RICE, PLAIN };

enum { SECTION_VALUES = 1 << 18 }; /* rounded up to whole chunks */

typedef uint64_t section_size;

static inline tally_chunk_format format_of(const chunk_topk *o)
{
    return (tally_chunk_format){(tally_quantizer)o->values, o->indices == RICE};
}

static inline size_t section_values(const chunk_topk *o)
{
    return tally_round_up(SECTION_VALUES, (size_t)o->chunk);
}

/* count: the values of the message, here and below. */
static inline size_t header_bytes(const chunk_topk *o, size_t count)
{
    return count ? (count - 1) / section_values(o) * sizeof(section_size) : 0;
}

static inline size_t stated_size(const unsigned char *header, size_t section)
{
    section_size size;

    memcpy(&size, header + section * sizeof size, sizeof size);
    return (size_t)size;
}

/* ---- reading ---- */

static inline tally_status fail_truncated(void)
{
    return TALLY_FAIL(FORMAT, "compressor chunk_topk: the message is truncated");
}

/* Moves a reader to section s of a message of `size` bytes.  Unless that is the first, it was in the one before. */
static inline tally_status next_section(const chunk_topk *o, size_t count,
                                        const unsigned char *message, size_t size,
                                        size_t s, tally_bit_reader *from)
{
    const size_t at = s ? (size_t)(from->end - message) : header_bytes(o, count);

    if (at > size) return fail_truncated();
    const size_t bytes =
        (s + 1) * section_values(o) >= count ? size - at : stated_size(message, s);

    if (bytes > size - at) return fail_truncated();
    *from =
        (tally_bit_reader){.bits = {.from = message + at}, .end = message + at + bytes};
    return TALLY_OK;
}

/* Writes the entries of a chunk of n values to v; with v NULL it only checks them. */
static inline tally_status read_chunk(const chunk_topk *o, tally_bit_reader *from,
                                      size_t n, tally_real *v)
{
    const size_t c = tally_codec_share(o->k, n);
    tally_chunk_reader chunk = tally_chunk_begin(format_of(o), c, n, from);

    for (size_t j = 0; j < c; j++) {
        const uint64_t next = chunk.next;
        uint64_t i;
        const float x = tally_chunk_read(&chunk, from, &i);

        if (from->overrun) return fail_truncated();
        if (i < next || i >= n)
            return TALLY_FAIL(FORMAT,
                              "compressor chunk_topk: an entry has index %llu in its "
                              "chunk, expected %llu to %zu",
                              (unsigned long long)i, (unsigned long long)next, n - 1);
        if (!isfinite(x))
            return TALLY_FAIL(FORMAT, "compressor chunk_topk: an entry is not finite");
        if (v) v[i] = (tally_real)x;
    }
    return TALLY_OK;
}

static inline tally_status check_section_end(const tally_bit_reader *from)
{
    if (from->bits.from == from->end && tally_unpack_ended(&from->bits))
        return TALLY_OK;
    return TALLY_FAIL(
        FORMAT, "compressor chunk_topk: the message continues after its last entry");
}

#endif

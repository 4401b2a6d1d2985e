/* chunks.h — the bits of one chunk of the compressor chunk_topk.
 *
 * For c of n values: a table of levels, then c pairs of an index and a code. */

#ifndef TALLY_KERNELS_BITS_CHUNKS_H
#define TALLY_KERNELS_BITS_CHUNKS_H

#include "kernels/bits/levels.h"

typedef struct tally_chunk_format {
    tally_quantizer values;
    bool has_gaps; /* as Rice codes; otherwise plain indices */
} tally_chunk_format;

/* The bits of a plain index, or the Rice parameter. */
static inline unsigned tally_chunk_index_bits(tally_chunk_format f, size_t c, size_t n)
{
    return f.has_gaps ? tally_rice_parameter(c, n) : tally_packed_bits(n);
}

static inline size_t tally_chunk_max_bits(tally_chunk_format f, size_t c, size_t n)
{
    return (size_t)TALLY_LEVEL_BITS * tally_levels_bins(f.values) +
           c * tally_levels_code_bits(f.values) +
           (f.has_gaps ? tally_rice_bound(c, n) : c * tally_packed_bits(n));
}

/* The kept values of a chunk. */
typedef struct tally_chunk_entries {
    uint32_t *index; /* ascending */
    float *value;
    unsigned char *code; /* a workspace */
} tally_chunk_entries;

static inline void tally_chunk_write(tally_chunk_format f, tally_chunk_entries e,
                                     size_t c, size_t n, tally_packer *to)
{
    const unsigned index_bits = tally_chunk_index_bits(f, c, n),
                   bits = tally_levels_code_bits(f.values);
    const bool is_quantized = f.values != TALLY_UNQUANTIZED;

    if (is_quantized) tally_levels_write(f.values, e.value, c, e.code, to);
    for (size_t j = 0, next = 0; j < c; next = (size_t)e.index[j++] + 1) {
        if (f.has_gaps)
            tally_rice_write(to, e.index[j] - next, index_bits);
        else
            tally_pack(to, e.index[j], index_bits);
        tally_pack(to, is_quantized ? e.code[j] : tally_float_bits(e.value[j]), bits);
    }
}

typedef struct tally_chunk_reader {
    tally_chunk_format format;
    unsigned index_bits;
    uint64_t levels;
    uint64_t next; /* the least index that a valid chunk has next */
} tally_chunk_reader;

/* Reads the table. */
static inline tally_chunk_reader tally_chunk_begin(tally_chunk_format f, size_t c,
                                                   size_t n, tally_bit_reader *from)
{
    const tally_chunk_reader r = {f, tally_chunk_index_bits(f, c, n),
                                  tally_levels_read(f.values, from), 0};

    return r;
}

/* Reads an entry, and returns its value.  The caller checks it, the index and from->overrun. */
static inline float tally_chunk_read(tally_chunk_reader *r, tally_bit_reader *from,
                                     uint64_t *index)
{
    *index = r->format.has_gaps ? r->next + tally_rice_read(from, r->index_bits)
                                : tally_read_bits(from, r->index_bits);
    r->next = *index + 1;
    const uint32_t code =
        (uint32_t)tally_read_bits(from, tally_levels_code_bits(r->format.values));

    return r->format.values == TALLY_UNQUANTIZED ? tally_bits_float(code)
                                                 : tally_level(r->levels, code);
}

#endif

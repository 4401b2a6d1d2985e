/* coding.h — the kernels that write and read the messages of compressors.  It is a part of kernels.h.
 *
 * The formats are those of parallel/codec.  Each kernel's item i is unit or selection number first + i. */

#ifndef TALLY_KERNELS_DEVICE_KERNEL_CODING_H
#define TALLY_KERNELS_DEVICE_KERNEL_CODING_H

#include "kernels/bits/chunks.h"

/* Consecutive values of a message. */
typedef struct device_unit {
    tally_span span;
    /* A dense message: their offsets in bytes.  The unit begins with a word of codes and with a scale. */
    size_t codes, scales;
    size_t selection; /* a sparse message: the one that it is a part of */
} device_unit;

/* An encoding reads the values.  A decoding to q writes factor q there, or adds that. */
typedef struct device_coding {
    const device_unit *units;
    size_t first;
    tally_real *values;
    unsigned char *messages;
    tally_real factor;
    bool adds;
} device_coding;

/* ---- dense messages: an item is a unit ---- */

typedef struct dense_format {
    device_type type; /* of fp32, bf16 and fp16 */
    unsigned block;   /* of sign and qsgd: the values that share a scale */
    bool has_squares; /* that scale is a root of squares */
    unsigned levels;  /* of qsgd */
} dense_format;

typedef struct dense_arguments {
    device_coding coding;
    dense_format format;
    /* The coins of qsgd: see tally_codec_coins. */
    uint64_t seed, step;
    unsigned purpose;
} dense_arguments;

typedef dense_arguments encode_floats_arguments, decode_floats_arguments,
    encode_signs_arguments, decode_signs_arguments, encode_qsgd_arguments,
    decode_qsgd_arguments;

/* ---- sparse messages ---- */

/* Fewer than 2^32 values, of which those with the `kept` largest magnitudes are sent; of equal ones the first. */
typedef struct device_selection {
    tally_span span;
    size_t kept, first_unit, units;
    size_t first_entry, byte; /* of its entries in their arrays, and of its message */
} device_selection;

/* The cut is the least magnitude that is kept, as the bits of a float.  It is found digit by digit, at the
 * shifts CUT_FIRST_SHIFT, CUT_FIRST_SHIFT - CUT_DIGIT_BITS and so on, and at last at 0. */
enum {
    CUT_DIGIT_BITS = 4,
    CUT_DIGITS = 1 << CUT_DIGIT_BITS,
    CUT_FIRST_SHIFT = 31 - CUT_DIGIT_BITS
};

static inline unsigned cut_next_shift(unsigned shift)
{
    return shift > CUT_DIGIT_BITS ? shift - CUT_DIGIT_BITS : 0;
}

typedef struct unit_counts {
    uint32_t at_least
        [CUT_DIGITS]; /* its magnitudes that reach the cut with each next digit */
    uint32_t before,
        ties; /* at the end: the entries of earlier units, and its own that equal the cut */
} unit_counts;

/* A message of chunk_topk has a slot of fixed size for each chunk: the number of its bits, and then these. */
typedef uint16_t chunk_header;

/*     count_largest   for a unit        its counts at a shift
 *     cut_largest     for a selection   the next digit of its cut
 *     list_largest    for a unit        its entries, once the cut is complete
 *     write_entries   for a unit        a share of the message of topk, from the entries
 *     read_entries    for a unit        its values
 *     write_chunks    for a selection   its slot, from the entries
 *     read_chunks     for a selection   its values */
typedef struct sparse_arguments {
    device_coding coding;
    const device_selection *selections;
    uint32_t *cuts;      /* one for each selection */
    unit_counts *counts; /* one for each unit */
    tally_chunk_entries entries;
    tally_chunk_format format;
    unsigned shift;
} sparse_arguments;

typedef sparse_arguments count_largest_arguments, cut_largest_arguments,
    list_largest_arguments, write_entries_arguments, read_entries_arguments,
    write_chunks_arguments, read_chunks_arguments;

#endif

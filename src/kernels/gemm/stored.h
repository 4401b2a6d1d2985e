/* stored.h — read-only values in the type that a file holds them in, or quantized. */

#ifndef TALLY_KERNELS_GEMM_STORED_H
#define TALLY_KERNELS_GEMM_STORED_H

#include "tally/layout.h"

typedef enum tally_stored_type {
    TALLY_STORED_F32,
    TALLY_STORED_F16,
    TALLY_STORED_BF16,
    TALLY_STORED_F64,
    TALLY_STORED_QUANTIZED /* the first of kernels/quantized/list.def; the others follow */
} tally_stored_type;

/* The type of tally_real. */
#ifdef TALLY_DOUBLE
#    define TALLY_STORED_REAL TALLY_STORED_F64
#else
#    define TALLY_STORED_REAL TALLY_STORED_F32
#endif

/* Values in the CPU's byte order, at any alignment; they may be memory-mapped. */
typedef struct tally_stored {
    const void *at;
    tally_stored_type type;
} tally_stored;

/* The table of a quantized type, for the instruction set in use. */
const struct tally_quantized_ops *tally_stored_quantized(tally_stored_type type);

/* The number of values that a row of n is stored as: a quantized one has whole blocks. */
size_t tally_stored_stride(tally_stored_type type, size_t n);

/* The bytes of such a row. */
size_t tally_stored_bytes(tally_stored_type type, size_t n);

/* Bytes per value, of a type that is not quantized. */
static inline size_t tally_stored_size(tally_stored_type type)
{
    return type == TALLY_STORED_F64 ? 8 : type == TALLY_STORED_F32 ? 4 : 2;
}

/* The values from index `first` on, which starts a block if they are quantized. */
static inline tally_stored tally_stored_from(tally_stored s, size_t first)
{
    s.at = (const char *)s.at + (s.type >= TALLY_STORED_QUANTIZED
                                     ? tally_stored_bytes(s.type, first)
                                     : first * tally_stored_size(s.type));
    return s;
}

/* to <- the n values from index `first` on. */
void tally_stored_read(tally_stored s, size_t first, size_t n, tally_real *to);

#endif

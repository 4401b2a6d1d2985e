/* stored.h — read-only values in the type that a file holds them in. */

#ifndef TALLY_KERNELS_GEMM_STORED_H
#define TALLY_KERNELS_GEMM_STORED_H

#include "tally/layout.h"

typedef enum tally_stored_type {
    TALLY_STORED_F32,
    TALLY_STORED_F16,
    TALLY_STORED_BF16,
    TALLY_STORED_F64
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

/* Bytes per value. */
static inline size_t tally_stored_size(tally_stored_type type)
{
    return type == TALLY_STORED_F64 ? 8 : type == TALLY_STORED_F32 ? 4 : 2;
}

/* The values from index `first` on. */
static inline tally_stored tally_stored_from(tally_stored s, size_t first)
{
    s.at = (const char *)s.at + first * tally_stored_size(s.type);
    return s;
}

/* to <- the n values from index `first` on. */
void tally_stored_read(tally_stored s, size_t first, size_t n, tally_real *to);

#endif

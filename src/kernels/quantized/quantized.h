/* quantized.h — the types in which frozen weights take fewer than 16 bits.
 *
 * A type is one file and one line of list.def.  It stores blocks of consecutive values, each
 * with its own scale.  Its bytes and its values are the same on every CPU. */

#ifndef TALLY_KERNELS_QUANTIZED_QUANTIZED_H
#define TALLY_KERNELS_QUANTIZED_QUANTIZED_H

#include "tally/layout.h"

#include "kernels/machine/isa.h"

enum { TALLY_QUANTIZED_BLOCK = 32 }; /* values */

typedef struct tally_quantized_ops {
    tally_about about;
    size_t block_bytes;
    /* Both functions convert so many blocks.  A block with a value that is not finite, or is
     * beyond the range of float16, becomes one of values that are not finite. */
    void (*quantize)(const float *x, size_t blocks, void *to);
    void (*dequantize)(const void *from, size_t blocks, float *x);
    /* The dot product of a with the values of so many blocks. */
    float (*dot)(const tally_real *a, const void *from, size_t blocks);
} tally_quantized_ops;

#define QUANTIZED(name) extern const tally_quantized_ops tally_quantized_##name;
#include "kernels/quantized/list.def"
#undef QUANTIZED

extern tally_members tally_quantized_members, tally_quantized_members_avx2,
    tally_quantized_members_avx512;

#endif

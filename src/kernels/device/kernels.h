/* kernels.h — the arguments of the kernels, and what each computes.
 *
 * A kernel is one text, which is both C and CUDA C++.  It computes on the lanes of
 * kernels/vector/lanes.h: on a CPU those of a vector register, on a GPU the threads of a warp
 * (warp.h).  Its items are independent, and all devices give the same bits, except for which NaN a
 * NaN is.  All pointers are to the memory of the device that runs it.
 *
 * The weights of a model are numbered by coordinates.  Flat vectors and bits begin at coordinate 0,
 * as in kernels/bits/bits.h.  The headers in kernel/ describe the kernels of single methods. */

#ifndef TALLY_KERNELS_DEVICE_KERNELS_H
#define TALLY_KERNELS_DEVICE_KERNELS_H

#include "tally/layout.h"

/* An item of a kernel that has a span is so many of its coordinates. */
enum { KERNEL_ITEM_VALUES = 1024, KERNEL_FLAG_WORDS = 16 };

/* The values of tally_sync_type. */
typedef enum device_type {
    DEVICE_FLOAT32,
    DEVICE_FLOAT64,
    DEVICE_BFLOAT16,
    DEVICE_FLOAT16,
#ifdef TALLY_DOUBLE
    DEVICE_REAL = DEVICE_FLOAT64
#else
    DEVICE_REAL = DEVICE_FLOAT32
#endif
} device_type;

static inline size_t device_type_bytes(device_type type)
{
    return type == DEVICE_FLOAT32 ? 4 : type == DEVICE_FLOAT64 ? 8 : 2;
}

/* A tensor in a program's memory, aligned to its type.  It stands for the values
 * factor values - factor earlier, and a result r is stored as factor r + earlier. */
typedef struct device_tensor {
    tally_span span;
    void *values;        /* NULL: it stands for zeros, and nothing is stored */
    const void *earlier; /* of the same type; may be NULL */
    tally_real factor;
    device_type type;
} device_tensor;

/* In the order of their spans.  Coordinates that are in none of them are zero. */
typedef struct device_tensors {
    const device_tensor *at;
    size_t count;
} device_tensors;

/* sums[i] <- the sum of the absolute values, or of the squares, of the coordinates from
 * (first + i) block on, up to `block` of them and within one tensor.  Item i is one sum. */
typedef struct magnitudes_arguments {
    device_tensors tensors; /* each begins at a multiple of `block` */
    size_t first, block;
    bool squares;
    tally_real *sums;
} magnitudes_arguments;

/* to[i], or else halves[i], <- coordinate span.first + i of the tensors. */
typedef struct load_arguments {
    device_tensors tensors;
    tally_span span;
    tally_real *to;
    uint16_t *halves;
    device_type type; /* of these */
} load_arguments;

/* Flat vectors of 16-bit values. */
typedef struct half_rows {
    const uint16_t *at;
    size_t count, stride;
    device_type type;
} half_rows;

/* Stores a result in the tensors: values[i] for coordinate span.first + i; or else the sum of the rows;
 * or else -1 where the bit is set and otherwise 1; or else 1.  It is 0 where the mask is clear. */
typedef struct store_arguments {
    device_tensors tensors;
    tally_span span; /* with bits or a mask, it begins at a multiple of 64 */
    const tally_real *values;
    const uint64_t *bits, *mask;
    half_rows rows;
} store_arguments;

/* The signs s of the tensors v, with error feedback: their mean over time is proportional to v.
 *
 *     c <- c + gain (mean |v| - c)        for each word of 64 coordinates; at most growth c
 *     e <- e + v
 *     s  = sign(e + lead v)               0 if both are zero
 *     e <- clamp(e - size c s)            to +- limit size c
 *
 * A value that is not finite counts as zero.  Without a residual, s = sign(v), and 0 for NaN. */
typedef struct sign_feedback_arguments {
    device_tensors tensors;
    tally_span span;              /* begins at a multiple of 64 */
    tally_real *residual, *scale; /* e and c; scale NULL: c = 1 */
    /* s < 0 and s != 0.  The mask may be NULL, and without a residual also the bits. */
    uint64_t *bits, *mask;
    tally_real gain, lead, size, limit, growth;
    /* Each may be NULL.  The bits of v != 0, without NaN; and a flag that is raised for each
     * KERNEL_FLAG_WORDS of them in which one is clear. */
    uint64_t *nonzero;
    unsigned char *has_zeros;
} sign_feedback_arguments;

#include "kernels/device/kernel/coding.h"
#include "kernels/device/kernel/low_rank.h"
#include "kernels/device/kernel/vectors.h"

#ifndef KERNEL_FUNCTION /* warp.h inlines them */
#    define KERNEL_FUNCTION void
#endif

/* Each takes its arguments, and computes the items [first, end). */
#define KERNEL(name)                                                                   \
    KERNEL_FUNCTION kernel_##name(const void *arguments, size_t first, size_t end);
#include "kernels/device/kernels.def"
#undef KERNEL

#endif

/* packed.h — Tally's own matrix multiplication, in float or in 16-bit integers.
 *
 * It converts its operands while it packs them, so b may be stored in any type.  The
 * bits of a result depend only on its row of a and its column of b. */

#ifndef TALLY_KERNELS_GEMM_PACKED_PACKED_H
#define TALLY_KERNELS_GEMM_PACKED_PACKED_H

#include "kernels/gemm/gemm.h"
#include "kernels/machine/stealing.h"

/* Tiles of every kernel divide so many rows and columns. */
enum { TALLY_PACKED_ROWS = 12, TALLY_PACKED_COLUMNS = 32 };

typedef struct tally_packed_kernel tally_packed_kernel;

/* The float kernel of this CPU.  Its bits depend on whether the CPU has FMA. */
const tally_packed_kernel *tally_packed_float(void);

/* The int16 kernels that the instruction set in use allows, fastest first; NULL after
 * the last, which is the portable one.  All give the same bits. */
const tally_packed_kernel *tally_packed_int16(size_t i);

/* "AVX2", for example. */
const char *tally_packed_name(const tally_packed_kernel *kernel);

/* Whether this CPU multiplies 16-bit integers at least as fast as floats. */
bool tally_packed_int16_is_fast(void);

/* Computes g in the calling thread, or returns false with c unchanged: out of memory,
 * or an empty sum. */
bool tally_packed_multiply(const tally_packed_kernel *kernel, const tally_gemm *g);

/* Computes g as one of several parts of a parallel region, which steal rows from each other. */
bool tally_packed_multiply_part(const tally_packed_kernel *kernel, const tally_gemm *g,
                                tally_deque *deques, size_t parts, size_t part);

/* Computes g on so many threads, with the same bits as on one. */
bool tally_packed_cooperate(const tally_packed_kernel *kernel, const tally_gemm *g,
                            size_t threads);

/* Computes a b^T or a b in float without packing, which suits few rows. */
void tally_packed_dots(const tally_gemm *g);

#endif

/* reproducible.h — the mode in which no result depends on the CPU or the threads.
 *
 * In it, each sum has an order that follows from the shapes alone: matrix multiplications use
 * kernels/gemm/packed, convolutions add their weight gradients in fixed blocks, and
 * kernels/vector/elementary.h replaces the C library.  Like the threads, it belongs to the
 * process.  No workspace size depends on it. */

#ifndef TALLY_KERNELS_MACHINE_REPRODUCIBLE_H
#define TALLY_KERNELS_MACHINE_REPRODUCIBLE_H

#include "kernels/machine/isa.h"

/* The mode is on until each begin has had its end.  Thread-safe. */
void tally_reproducible_begin(void);
void tally_reproducible_end(void);
bool tally_is_reproducible(void);

/* Whether this CPU and build give the bits of all others: it takes FMA and float weights. */
bool tally_reproducible_is_supported(void);

/* The instruction set of code with FMA: `otherwise`, but in this mode the one in use, or the
 * first above it that has FMA. */
tally_isa tally_fma_isa(tally_isa otherwise);

/* Into how many partial sums this mode divides `terms`, with at least min_terms in each. */
size_t tally_reproducible_parts(size_t terms, size_t min_terms);

#endif

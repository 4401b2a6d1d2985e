/* subnormals.h — flushes subnormal results to zero, for a part of a thread's work.
 *
 * The momentum of a weight without gradient decays until it is subnormal, where rounding keeps it
 * from reaching zero.  An x86 CPU then takes up to a hundred times as long for each operation on it.
 * Other CPUs define flushing differently, so reproducible runs do without. */

#ifndef TALLY_KERNELS_MACHINE_SUBNORMALS_H
#define TALLY_KERNELS_MACHINE_SUBNORMALS_H

/* Returns the thread's mode, for tally_subnormals_restore. */
unsigned tally_subnormals_flush(void);
void tally_subnormals_restore(unsigned mode);

#endif

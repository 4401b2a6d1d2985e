/* openmp.h — sets the number of OpenMP threads for the libraries that Tally calls. */

#ifndef TALLY_KERNELS_MACHINE_OPENMP_H
#define TALLY_KERNELS_MACHINE_OPENMP_H

/* Sets the OpenMP thread count of the calling thread and returns the previous one.
 * Does nothing and returns 0 if threads is 0 or the process has no OpenMP. */
int tally_openmp_threads(int threads);

/* *function <- a function of that runtime, or NULL. */
void tally_openmp_look_up(const char *name, void *function);

#endif

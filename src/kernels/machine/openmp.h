/* openmp.h — the threads that OpenMP gives to libraries which we call. */

#ifndef TALLY_KERNELS_MACHINE_OPENMP_H
#define TALLY_KERNELS_MACHINE_OPENMP_H

/* From now on libraries use so many threads of OpenMP for calls of this thread; returns
 * the count to put back.  Without OpenMP in this process, and with 0, nothing happens:
 * 0. */
int tally_openmp_threads(int threads);

#endif

/* affinity.h — undoes the binding that an OpenMP runtime applies when it is loaded. */

#ifndef TALLY_KERNELS_MACHINE_AFFINITY_H
#define TALLY_KERNELS_MACHINE_AFFINITY_H

/* Whether OMP_PLACES or a similar variable asks OpenMP to bind threads. */
bool tally_openmp_binds(void);

/* Removes those variables, for the programs that this process starts. */
void tally_openmp_disable_binding(void);

/* If the calling thread is bound to OpenMP's first place, gives it the CPUs of all places. */
void tally_affinity_restore(void);

#endif

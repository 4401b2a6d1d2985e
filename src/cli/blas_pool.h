/* blas_pool.h — keeps OpenBLAS from starting its thread pool, which Tally never uses.
 *
 * OpenBLAS starts a thread for each CPU while it is loaded, and ends the process if it cannot.  The
 * environment cannot be changed that early, so the program is bound to one CPU until then. */

#ifndef TALLY_CLI_BLAS_POOL_H
#define TALLY_CLI_BLAS_POOL_H

/* Before the constructors of the shared libraries; getenv does not work yet.  See preinit.c. */
void blas_pool_narrow_affinity(int count, char **words, char **environment);

/* Once OpenBLAS is loaded.  Does nothing if the affinity was not narrowed. */
void blas_pool_restore_affinity(void);

#endif

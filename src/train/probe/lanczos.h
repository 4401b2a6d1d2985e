/* lanczos.h — the eigenvalues of a matrix that is known by its products alone. */

#ifndef TALLY_TRAIN_PROBE_LANCZOS_H
#define TALLY_TRAIN_PROBE_LANCZOS_H

#include "tally/probe.h"

/* product <- A v, for a symmetric A; the same bits on every rank. */
typedef struct probe_matrix {
    tally_status (*times)(void *context, const tally_real *v, tally_real *product);
    void *context;
} probe_matrix;

/* The Hessian of a surface. */
probe_matrix probe_hessian(tally_surface *s);

/* A on the space of v, A v, A (A v), ... as a tridiagonal matrix, and what it says of A:
 * v' f(A) v = |v|^2 sum over i of weight[i] f(value[i]) */
typedef struct probe_lanczos {
    double rounding;      /* below it values are not known */
    size_t steps;         /* fewer than asked for where that space ended before */
    double *alpha, *beta; /* of the matrix: its diagonal, and what stands beside it */
    double *value;        /* its eigenvalues, ascending */
    double *weight;       /* add up to 1 */
    tally_real *basis;    /* an orthonormal one of the space, vector after vector */
    double *vector; /* of eigenvalue i in that basis: steps numbers from i steps */
} probe_lanczos;

/* start: any vector but 0, as long as the weights.  Collective. */
tally_status probe_lanczos_open(probe_lanczos *l, tally_surface *s, probe_matrix a,
                                const tally_real *start, size_t steps);
void probe_lanczos_close(probe_lanczos *l);

#endif

/* lanczos.h — Lanczos iteration: eigenvalues from matrix-vector products. */

#ifndef TALLY_TRAIN_RESEARCH_PROBE_LANCZOS_H
#define TALLY_TRAIN_RESEARCH_PROBE_LANCZOS_H

#include "tally/probe.h"

/* product <- A v, for a symmetric A; the same bits on every rank. */
typedef struct probe_matrix {
    tally_status (*times)(void *context, const tally_real *v, tally_real *product);
    void *context;
} probe_matrix;

/* The Hessian of a surface. */
probe_matrix probe_hessian(tally_surface *s);

/* A restricted to the Krylov space of v, as a tridiagonal matrix, and its Gauss
 * quadrature: v' f(A) v = |v|^2 sum over i of weight[i] f(value[i]) */
typedef struct probe_lanczos {
    double rounding;      /* the resolution of the eigenvalues */
    size_t steps;         /* fewer than requested after a breakdown */
    double *alpha, *beta; /* diagonal and off-diagonal */
    double *value;        /* its eigenvalues, ascending */
    double *weight;       /* add up to 1 */
    tally_real *basis;    /* orthonormal, one vector after another */
    double *vector;       /* eigenvector i in that basis starts at i × steps */
} probe_lanczos;

/* start: any nonzero vector with the length of the weights.  Collective. */
tally_status probe_lanczos_open(probe_lanczos *l, tally_surface *s, probe_matrix a,
                                const tally_real *start, size_t steps);
void probe_lanczos_close(probe_lanczos *l); /* also after a failure */

/* The type of a local iteration that is closed on every return; starts as {0}. */
#define PROBE_SCOPED_LANCZOS __attribute__((cleanup(probe_lanczos_close))) probe_lanczos

#endif

/* problem.h — the inner and the outer objective of the bilevel problem.
 *
 *     G(w, u) = mean training loss, weighted by c[label], + decay/2 |w|^2,   c = n softmax(u)
 *     F(w)    = mean validation loss */

#ifndef TALLY_TRAIN_RESEARCH_TASK_BILEVEL_PROBLEM_H
#define TALLY_TRAIN_RESEARCH_TASK_BILEVEL_PROBLEM_H

#include "base/allocation.h"
#include "model/custom.h"

typedef struct bilevel_problem {
    tally_objective *f; /* borrowed: weights w, then u */
    custom_net net;
    custom_plan training, hessian, values;
    custom_plan exact; /* `training` in full precision, if that has a reduced one */
    size_t length, classes; /* of w, and of u */
    tally_arena memory;     /* owns all arrays */
    tally_real *zero_u;     /* u = 0, where all classes count alike */
    /* Set before open. */
    double decay;
    double rate;     /* unroll, neumann: of the steps */
    double damping;  /* cg: added to the Hessian */
    size_t products; /* with a Hessian, at most */
    double tolerance;
    /* The samples and variables of the step. */
    tally_samples train, validation;
    const tally_real *w, *u;
    /* As long as w each; path: products + 1 of them for unroll, 4 for others. */
    tally_real *v, *q, *path;
} bilevel_problem;

/* points: vectors of p->path.  p->f->layout gets u.  What was opened is closed also after a
 * failure.  Local. */
tally_status bilevel_open(bilevel_problem *p, custom_specs specs, size_t batch,
                          size_t points);
void bilevel_close(bilevel_problem *p);

/* g <- the gradient by w, without the decay, summed over the ranks that take this step together.
 * Collective over these. */
tally_status bilevel_gradient(bilevel_problem *p, const tally_real *w,
                              const tally_real *u, tally_samples s, tally_real *g);

/* g <- the part of these samples in that gradient at p->u, but in the precision of the run.
 * Local. */
tally_status bilevel_training_gradient(bilevel_problem *p, const tally_real *w,
                                       tally_samples s, tally_real *g,
                                       tally_score *score);

/* Adds the plain loss of these samples to *score.  Local. */
tally_status bilevel_value(bilevel_problem *p, const tally_real *w, tally_samples s,
                           tally_score *score);

/* y <- the Hessian of G by w at a point, times x; by[0..classes) <- this rank's part of the
 * derivative of <x, dG/dw> by u.  Collective as above. */
tally_status bilevel_hessian_product(bilevel_problem *p, const tally_real *w,
                                     const tally_real *x, tally_real *y,
                                     tally_real *by);

/* by <- this rank's part of the gradient by u of F(w(u)), where w(u) solves G. */
typedef tally_status bilevel_method(bilevel_problem *p, tally_real *by);

bilevel_method bilevel_cg, bilevel_neumann, bilevel_unroll;

#endif

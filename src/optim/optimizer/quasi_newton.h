/* quasi_newton.h — what lbfgs, bfgs and sr1 share: a direction, a line search, a pair. */

#ifndef TALLY_OPTIM_OPTIMIZER_QUASI_NEWTON_H
#define TALLY_OPTIM_OPTIMIZER_QUASI_NEWTON_H

#include "tally/rule.h"

/* What a rule knows of the inverse Hessian H. */
typedef struct tally_curvature {
    /* d <- -H g; -g as long as nothing is known. */
    void (*direct)(tally_rule *r, const tally_real *g, tally_real *d);
    /* A step s changed the gradient by y.  room: as long. */
    void (*learn)(tally_rule *r, const tally_real *s, const tally_real *y,
                  tally_real *workspace);
} tally_curvature;

typedef enum tally_search { TALLY_SEARCH_WOLFE, TALLY_SEARCH_NONE } tally_search;

/* The first member of their options, and its option. */
typedef struct tally_quasi_newton {
    int search; /* a tally_search */
} tally_quasi_newton;

#define TALLY_QUASI_NEWTON_OPTIONS                                                     \
    TALLY_OPTION(CHOICE, tally_quasi_newton, search, "wolfe", "wolfe|none",            \
                 "line search: strong Wolfe conditions, or none (step by --lr)")

/* Their first slot: how many pairs they have learned from. */
#define TALLY_QUASI_NEWTON_SLOT                                                        \
    {                                                                                  \
        "pairs", TALLY_SHARED, TALLY_ONCE                                              \
    }

tally_status tally_quasi_newton_open(tally_rule *r);
void tally_quasi_newton_close(tally_rule *r);

/* One step from w, whose gradient is g. */
tally_status tally_quasi_newton_apply(tally_rule *r, const tally_step *t,
                                      const tally_curvature *known, const tally_real *g,
                                      tally_real *w);

#endif

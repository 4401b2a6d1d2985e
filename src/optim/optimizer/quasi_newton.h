/* quasi_newton.h — the step that lbfgs, bfgs and sr1 share. */

#ifndef TALLY_OPTIM_OPTIMIZER_QUASI_NEWTON_H
#define TALLY_OPTIM_OPTIMIZER_QUASI_NEWTON_H

#include "tally/rule.h"

/* An optimizer's approximation H of the inverse Hessian. */
typedef struct tally_curvature {
    /* d <- -H g; -g before the first pair. */
    void (*direction)(tally_rule *r, const tally_real *g, tally_real *d);
    /* Updates H: step s changed the gradient by y.  workspace: a vector of the same
     * length. */
    void (*update)(tally_rule *r, const tally_real *s, const tally_real *y,
                   tally_real *workspace);
} tally_curvature;

typedef enum tally_search { TALLY_SEARCH_WOLFE, TALLY_SEARCH_NONE } tally_search;

/* Their option structs start with this. */
typedef struct tally_quasi_newton {
    int search; /* a tally_search */
} tally_quasi_newton;

#define TALLY_QUASI_NEWTON_OPTIONS                                                     \
    TALLY_OPTION(CHOICE, tally_quasi_newton, search, "wolfe", "wolfe|none",            \
                 "line search: strong Wolfe conditions, or none (step by --lr)")

/* Their first slot: the number of pairs used so far. */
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

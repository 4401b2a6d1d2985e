/* function_oracle.h — an oracle over a test function, for optimizers that re-evaluate
 * the loss. */

#ifndef TEST_FUNCTION_ORACLE_H
#define TEST_FUNCTION_ORACLE_H

#include "tally/rule.h"

typedef struct function_oracle {
    size_t d;
    /* Returns the function's value at `at`; g <- its gradient, d values. */
    double (*value)(void *of, const tally_real *at, tally_real *g);
    void *of;
    const tally_real *here; /* where the step's gradient was taken */
    int looks;              /* evaluations at other points */
} function_oracle;

/* a must not move.  Hessian-vector products are finite differences of gradients. */
tally_oracle function_oracle_open(function_oracle *a);

#endif

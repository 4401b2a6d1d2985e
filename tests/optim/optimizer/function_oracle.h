/* function_oracle.h — an oracle over a function of the test itself, for rules that ask. */

#ifndef TEST_FUNCTION_ORACLE_H
#define TEST_FUNCTION_ORACLE_H

#include "tally/rule.h"

typedef struct function_oracle {
    size_t d;
    /* Returns the function at `at` and fills g, d values, by its gradient there. */
    double (*value)(void *of, const tally_real *at, tally_real *g);
    void *of;
    const tally_real *here; /* where the step's gradient was taken */
    int looks;              /* values that rules asked for elsewhere */
} function_oracle;

/* a must stay where it is.  Products with the Hessian are differences of gradients. */
tally_oracle function_oracle_open(function_oracle *a);

#endif

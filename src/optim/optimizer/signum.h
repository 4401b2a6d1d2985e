/* signum.h — the options of Signum, and its proposal for a table whose rows are sent one by one. */

#ifndef TALLY_OPTIM_OPTIMIZER_SIGNUM_H
#define TALLY_OPTIM_OPTIMIZER_SIGNUM_H

#include "tally/rule.h"

#include <string.h>

typedef struct signum {
    double beta, beta2, decay, embedding_ratio, output_ratio;
    char *output;
    size_t table; /* no option; see signum_skip_unused_rows */
} signum;

/* Among the first so many values, 64 without a gradient then propose zeros instead of their momentum.
 * Other optimizers ignore it. */
static inline void signum_skip_unused_rows(tally_rule *r, size_t values)
{
    if (r->ops && strcmp(r->ops->about.name, "signum") == 0)
        ((signum *)r->options)->table = values;
}

#endif

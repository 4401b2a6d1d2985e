/* signum.h — the options of Signum. */

#ifndef TALLY_OPTIM_OPTIMIZER_SIGNUM_H
#define TALLY_OPTIM_OPTIMIZER_SIGNUM_H

#include "tally/rule.h"

#include <string.h>

typedef struct signum {
    double beta, beta2, decay, embedding_ratio, output_ratio;
    char *output;
    size_t table; /* no option; as in vote_adamw.h */
} signum;

/* NULL for another optimizer. */
static inline signum *signum_options(const tally_rule *r)
{
    return r->ops && strcmp(r->ops->about.name, "signum") == 0 ? r->options : NULL;
}

#endif

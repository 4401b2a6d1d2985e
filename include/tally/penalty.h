/* penalty.h — what is minimised beside the loss: a function of the weights alone. */

#ifndef TALLY_PENALTY_H
#define TALLY_PENALTY_H

#include "tally/objective.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct tally_penalty_ops {
    tally_about about;
    /* g[s] <- g[s] + share times the slope of the penalty at w[s]; w and g start at
     * coordinate 0.  Returns the penalty of w[s], not its share. */
    double (*add)(const void *options, tally_span s, double share, const tally_real *w,
                  tally_real *g);
} tally_penalty_ops;

typedef struct tally_penalty {
    const tally_penalty_ops *ops; /* NULL: no penalty */
    void *options;                /* owned */
} tally_penalty;

TALLY_API tally_status tally_register_penalty(const tally_penalty_ops *ops);

#ifdef __cplusplus
}
#endif
#endif

/* vote_adamw.h — the options of AdamW before a vote, and its L2 penalty. */

#ifndef TALLY_OPTIM_OPTIMIZER_VOTE_ADAMW_H
#define TALLY_OPTIM_OPTIMIZER_VOTE_ADAMW_H

#include "optim/optimizer/two_moments.h"

#include <string.h>

typedef struct vote_adamw {
    tally_two_moments adam;
    double step;
    /* No option.  Among the first so many values, 64 without a gradient propose zeros instead of their
     * momentum, which would move an unused row in every step. */
    size_t table;
} vote_adamw;

/* NULL for another optimizer. */
static inline vote_adamw *vote_adamw_options(const tally_rule *r)
{
    return r->ops && strcmp(r->ops->about.name, "vote_adamw") == 0 ? r->options : NULL;
}

/* Adds this rank's share of the L2 penalty to its gradient, since a proposal does not see the weights.
 * Does nothing for another optimizer. */
static inline void vote_adamw_add_penalty(const tally_rule *r, const tally_step *t,
                                          tally_span s, const tally_real *w,
                                          tally_real *g)
{
    const vote_adamw *o = vote_adamw_options(r);

    if (o && o->adam.l2 > 0)
        tally_decay_into(r->layout, s, t->share * o->adam.l2, w, g);
}

#endif

/* wrapper.h — objectives that wrap another one and share its weights and buffers. */

#ifndef TALLY_OPTIM_WRAPPER_H
#define TALLY_OPTIM_WRAPPER_H

#include "tally/objective.h"

/* An objective that borrows the layouts, buffers and source of `of`.  Its close must call
 * wrapper_release. */
tally_objective wrapper_of(const tally_objective *of, const tally_objective_ops *ops,
                           void *inner);
void wrapper_release(tally_objective *f);

/* Callbacks that forward to the wrapped objective; f->inner is the address of a pointer to
 * it. */
tally_status wrapper_init(tally_objective *f, uint64_t seed, tally_real *w);
tally_status wrapper_fetch(tally_objective *f, tally_samples s);
tally_status wrapper_value(tally_objective *f, const tally_real *w, tally_samples s,
                           tally_score *score);
tally_cost wrapper_cost(const tally_objective *f, tally_samples s);

/* Notifies l that the whole gradient of f is final. */
static inline tally_status objective_notify(const tally_objective *f, tally_listener l)
{
    return l.ready ? l.ready(l.context, (tally_span){0, f->layout.length}) : TALLY_OK;
}

#endif

/* embedding_rate.h — another learning rate for the embeddings, for an elementwise optimizer. */

#ifndef TALLY_OPTIM_OPTIMIZER_EMBEDDING_RATE_H
#define TALLY_OPTIM_OPTIMIZER_EMBEDDING_RATE_H

#include "base/scalar.h"
#include "optim/optimizer/rule.h"

#include <string.h>

/* For an options struct with `double embedding_ratio`. */
#define TALLY_EMBEDDING_RATE_OPTION(type)                                              \
    TALLY_OPTION(                                                                      \
        REAL, type, embedding_ratio, NULL, "(0, inf)",                                 \
        "step size of tensors with embed in their name, as a multiple of --lr; default: 1")

/* Takes the first part that has one learning rate off *s, and returns the factor on its rate.
 * ratio NAN: the part is all of *s. */
static inline double tally_embedding_rate_next(const tally_layout *layout, double ratio,
                                               tally_span *s, tally_span *part)
{
    const tally_tensor *x = ratio > 0 ? tally_layout_tensor(layout, s->first) : NULL;

    *part = *s;
    if (x) part->count = tally_min(s->count, x->span.first + x->span.count - s->first);
    *s = (tally_span){s->first + part->count, s->count - part->count};
    return x && strstr(x->name, "embed") ? ratio : 1;
}

#endif

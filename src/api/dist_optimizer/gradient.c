/* gradient.c — hands the program's gradient to the trainer. */

#include "api/dist_optimizer/dist_optimizer.h"

#include <string.h>

tally_status dist_copy_gradient(const tally_dist_optimizer *o, double factor,
                                tally_real *g, tally_listener listener,
                                tally_score *score)
{
    const tally_span all = {0, o->objective.layout.length};
    const tally_real *from = o->g, scale = (tally_real)factor;

    if (!from) memset(g, 0, dist_vector_bytes(o));
    for (size_t i = 0; from && i < all.count; i++)
        g[i] = scale * from[i];
    score->count++;
    return listener.ready ? listener.ready(listener.context, all) : TALLY_OK;
}

/* axis.h — views a tensor as outer × length × inner values around one axis. */

#ifndef TALLY_GRAPH_OP_AXIS_H
#define TALLY_GRAPH_OP_AXIS_H

#include "tally/graph.h"

typedef struct tally_axis {
    size_t outer, length, inner;
} tally_axis;

static inline tally_axis tally_around(const tally_shape *s, size_t axis)
{
    tally_axis a = {1, s->size[axis], 1};

    for (size_t i = 0; i < s->count; i++) {
        if (i < axis) a.outer *= s->size[i];
        if (i > axis) a.inner *= s->size[i];
    }
    return a;
}

/* The index of the maximum of `length` values with stride `inner`: the first of equal
 * values, or the first NaN. */
static inline size_t tally_find_top(const tally_real *x, tally_axis a)
{
    size_t best = 0;

    for (size_t j = 1; j < a.length; j++) {
        tally_real most = x[best * a.inner];

        if (most == most && !(x[j * a.inner] <= most)) best = j;
    }
    return best;
}

#endif

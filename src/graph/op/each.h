/* each.h — elementwise loops over two operands, with broadcasting.
 *
 * The function arguments are inlined, so each use compiles to its own vector loop. */

#ifndef TALLY_GRAPH_OP_EACH_H
#define TALLY_GRAPH_OP_EACH_H

#include "tally/graph.h"

#include "kernels/vector/lanes.h"

#define TALLY_INLINE static inline __attribute__((always_inline))

/* How two operands are broadcast to a result.  A run is the longest contiguous range of
 * the result over which each operand either advances with every value or is
 * constant. */
typedef struct tally_broadcast {
    size_t run, runs;
    size_t outer; /* axes outside a run */
    size_t size[TALLY_SHAPE_MOST], step[2][TALLY_SHAPE_MOST];
    bool advances[2];
} tally_broadcast;

/* Axis i of s, after padding s in front with 1s to `count` axes. */
static inline size_t tally_size_of(const tally_shape *s, size_t i, size_t count)
{
    return i < count - s->count ? 1 : s->size[i - (count - s->count)];
}

static inline tally_broadcast tally_broadcast_of(const tally_shape *whole,
                                                 const tally_shape *a,
                                                 const tally_shape *b)
{
    const tally_shape *of[2] = {a, b};
    tally_broadcast l = {.run = 1, .runs = 1};
    size_t values[2] = {1, 1}, i = whole->count;
    bool begun = false;

    for (; i > 0; i--) {
        size_t size = whole->size[i - 1];
        bool advances[2];

        for (int k = 0; k < 2; k++)
            advances[k] = tally_size_of(of[k], i - 1, whole->count) == size;
        if (size == 1) continue;
        if (begun && (advances[0] != l.advances[0] || advances[1] != l.advances[1]))
            break;
        begun = true;
        l.run *= size;
        for (int k = 0; k < 2; k++) {
            l.advances[k] = advances[k];
            if (advances[k]) values[k] *= size;
        }
    }
    l.outer = i;
    for (; i > 0; i--) {
        size_t size = whole->size[i - 1];

        l.size[i - 1] = size;
        l.runs *= size;
        for (int k = 0; k < 2; k++) {
            bool advances =
                size > 1 && tally_size_of(of[k], i - 1, whole->count) == size;

            l.step[k][i - 1] = advances ? values[k] : 0;
            if (advances) values[k] *= size;
        }
    }
    return l;
}

/* The offset of run r in operand k. */
static inline size_t tally_broadcast_offset(const tally_broadcast *l, int k, size_t r)
{
    size_t at = 0;

    for (size_t i = l->outer; i > 0 && r > 0; i--) {
        at += r % l->size[i - 1] * l->step[k][i - 1];
        r /= l->size[i - 1];
    }
    return at;
}

/* Loads the next lanes of v, or broadcasts *v. */
static inline tally_lanes tally_load_or_broadcast(bool advances, const tally_real *v,
                                                  size_t i, size_t n)
{
    return advances ? tally_lanes_load(v + i, n - i) : *v - (tally_lanes){0};
}

/* y <- f(a, b) for the values [first, end), with broadcasting. */
TALLY_INLINE void tally_each_pair(const tally_call *c, size_t first, size_t end,
                                  tally_lanes (*f)(tally_lanes a, tally_lanes b))
{
    const tally_values *a = c->x[0], *b = c->x[1];
    tally_broadcast l = tally_broadcast_of(&c->y[0]->shape, &a->shape, &b->shape);

    for (size_t r = first / l.run, at = r * l.run; at < end; r++, at += l.run) {
        const tally_real *u = a->at + tally_broadcast_offset(&l, 0, r);
        const tally_real *v = b->at + tally_broadcast_offset(&l, 1, r);
        tally_real *y = c->y[0]->at + at;
        const size_t n = end - at < l.run ? end - at : l.run;

        for (size_t i = at < first ? first - at : 0; i < n; i += TALLY_LANES)
            tally_lanes_store(f(tally_load_or_broadcast(l.advances[0], u, i, n),
                                tally_load_or_broadcast(l.advances[1], v, i, n)),
                              y + i, n - i);
    }
}

#endif

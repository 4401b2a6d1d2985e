/* attend.h — the options of self-attention, and the size of its KV cache. */

#ifndef TALLY_GRAPH_OP_ATTEND_H
#define TALLY_GRAPH_OP_ATTEND_H

#include "tally/graph.h"

#include <math.h>

typedef struct tally_attend_options {
    size_t heads;
    size_t capacity; /* positions that the KV cache holds; 0: there is no cache */
    size_t kv_heads; /* divides heads; 0: as many as heads */
    size_t window;   /* positions that a query sees, its own included; 0: all */
    size_t longest;  /* tokens of the longest packed sequence; 0: rows are not packed */
    size_t threads;  /* that the workspace is planned for; 0 is 1 */
    size_t uses_fma; /* 1: faster, but the bits depend on the CPU */
    double scale;    /* of the scores; 0: 1 / sqrt(the width of a head) */
    double cap;      /* scores become cap tanh(s / cap); 0: they do not */
    size_t bidirectional; /* 1: a query sees its whole sequence; no window or cache */
} tally_attend_options;

/* Matrices are stored in panels of this many columns, and padded to whole panels. */
enum { TALLY_PANEL = 16 };

static inline size_t tally_attend_padded(size_t n)
{
    return (n + TALLY_PANEL - 1) / TALLY_PANEL * TALLY_PANEL;
}

static inline size_t tally_attend_kv_heads(const tally_attend_options *o)
{
    return o->kv_heads ? o->kv_heads : o->heads;
}

/* The width of a head, for an operand of this shape. */
static inline size_t tally_attend_width(const tally_attend_options *o,
                                        const tally_shape *qkv)
{
    return qkv->size[2] / (o->heads + 2 * tally_attend_kv_heads(o));
}

static inline double tally_attend_scale(const tally_attend_options *o, size_t width)
{
    return o->scale > 0 ? o->scale : 1 / sqrt((double)width);
}

/* Values that the KV cache holds for one key head of this width: keys, then values. */
static inline size_t tally_attend_head_cache(const tally_attend_options *o,
                                             size_t width)
{
    return (width + tally_attend_padded(width)) * tally_attend_padded(o->capacity);
}

/* attend_define.c: both results of the attention y in primitive operations. */
void tally_attend_define(tally_graph *g, const tally_node *y, tally_node **to);

#endif

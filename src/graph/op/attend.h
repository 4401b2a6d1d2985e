/* attend.h — the options of causal self-attention, and the size of its KV cache. */

#ifndef TALLY_GRAPH_OP_ATTEND_H
#define TALLY_GRAPH_OP_ATTEND_H

#include <stddef.h>

typedef struct tally_attend_options {
    size_t heads;
    size_t capacity; /* positions that the KV cache holds; 0: there is no cache */
} tally_attend_options;

/* Queries are processed in blocks of this many.  Sequence lengths and head widths are
 * padded to at most the next multiple of it. */
enum { TALLY_QUERIES = 16 };

static inline size_t tally_attend_padded(size_t n)
{
    return (n + TALLY_QUERIES - 1) / TALLY_QUERIES * TALLY_QUERIES;
}

/* Values that the KV cache holds for one head of this width: keys, then values. */
static inline size_t tally_attend_head_cache(const tally_attend_options *o,
                                             size_t width)
{
    return (width + tally_attend_padded(width)) * tally_attend_padded(o->capacity);
}

#endif

/* prefetcher.h — fetches the next operands while the current ones are multiplied.
 *
 * The hardware prefetches only what a loop is reading, and no short runs that lie far
 * apart.  A kernel that copies a block and then computes on the copy would wait for memory
 * in every copy.  It lists the next block here instead, and requests a few cache lines
 * with each tile. */

#ifndef TALLY_KERNELS_VECTOR_PREFETCHER_H
#define TALLY_KERNELS_VECTOR_PREFETCHER_H

#include "base/scalar.h"

/* So many runs of `bytes` contiguous bytes, `stride` bytes apart. */
typedef struct tally_runs {
    const char *at;
    size_t count, bytes, stride;
} tally_runs;

/* Starts as {0}.  What was added last is fetched first. */
typedef struct tally_prefetcher {
    tally_runs pending[8];
    size_t count;
    size_t offset; /* in the current run */
    size_t lines_per_call;
} tally_prefetcher;

enum { TALLY_CACHE_LINE = 64 };

/* Replaces what is pending by up to 8 blocks, to be fetched in so many calls. */
static inline void tally_prefetcher_start(tally_prefetcher *p, const tally_runs *blocks,
                                          size_t count, size_t calls)
{
    enum { LINES_MOST = 16 }; /* more would fill the queue of misses, and stall */

    size_t lines = 0;

    p->count = p->offset = 0;
    for (size_t i = 0; i < count; i++) {
        lines += blocks[i].count * tally_divide_up(blocks[i].bytes, TALLY_CACHE_LINE);
        if (blocks[i].count > 0) p->pending[p->count++] = blocks[i];
    }
    p->lines_per_call = tally_min(tally_divide_up(lines, calls), LINES_MOST);
}

static inline void tally_prefetcher_advance(tally_prefetcher *p)
{
    for (size_t n = p->lines_per_call; n > 0 && p->count > 0; n--) {
        tally_runs *r = &p->pending[p->count - 1];

        __builtin_prefetch(r->at + p->offset, 0, 2);
        p->offset += TALLY_CACHE_LINE;
        if (p->offset < r->bytes) continue;
        p->offset = 0;
        if (--r->count > 0)
            r->at += r->stride;
        else
            p->count--;
    }
}

#endif

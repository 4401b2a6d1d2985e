/* prefetcher.h — fetches the next operands while the current ones are multiplied.
 *
 * The hardware prefetches only what a loop is reading, and no short runs that lie far
 * apart.  A kernel that copies a block and then computes on the copy would wait for memory
 * in every copy.  It lists the next block here instead, and requests a few cache lines
 * with each tile. */

#ifndef TALLY_KERNELS_VECTOR_PREFETCHER_H
#define TALLY_KERNELS_VECTOR_PREFETCHER_H

#include "base/scalar.h"

#include <stdint.h>

/* So many runs of `bytes` contiguous bytes, `stride` bytes apart. */
typedef struct tally_runs {
    uintptr_t at; /* no pointer: the last runs are rounded up, past the array */
    size_t count, bytes, stride;
} tally_runs;

/* Starts as {0}.  What was added last is fetched first. */
typedef struct tally_prefetcher {
    tally_runs pending[8];
    size_t count;
    size_t offset; /* in the current run */
    size_t groups_per_call;
} tally_prefetcher;

/* A group is one cache line from each of 4 runs.  Few instructions per line matter: the CPU
 * overlaps only about a hundred with the tile before. */
enum { TALLY_CACHE_LINE = 64, TALLY_RUNS_AT_ONCE = 4 };

/* Replaces what is pending by up to 8 blocks, to be fetched in so many calls. */
static inline void tally_prefetcher_start(tally_prefetcher *p, const tally_runs *blocks,
                                          size_t count, size_t calls)
{
    enum { GROUPS_MOST = 4 }; /* more would fill the queue of misses, and stall */

    size_t groups = 0;

    p->count = p->offset = 0;
    for (size_t i = 0; i < count; i++) {
        tally_runs r = blocks[i];

        r.count = tally_divide_up(r.count, TALLY_RUNS_AT_ONCE);
        groups += r.count * tally_divide_up(r.bytes, TALLY_CACHE_LINE);
        if (r.count > 0) p->pending[p->count++] = r;
    }
    p->groups_per_call = tally_min(tally_divide_up(groups, calls), GROUPS_MOST);
}

static inline void tally_prefetcher_advance(tally_prefetcher *p)
{
    for (size_t n = p->groups_per_call; n > 0 && p->count > 0; n--) {
        tally_runs *r = &p->pending[p->count - 1];

        for (size_t i = 0; i < TALLY_RUNS_AT_ONCE; i++)
            __builtin_prefetch((const void *)(r->at + p->offset + i * r->stride), 0, 2);
        p->offset += TALLY_CACHE_LINE;
        if (p->offset < r->bytes) continue;
        p->offset = 0;
        r->at += TALLY_RUNS_AT_ONCE * r->stride;
        if (--r->count == 0) p->count--;
    }
}

#endif

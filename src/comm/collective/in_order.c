/* in_order.c — sums in rank order, whose bits do not depend on the algorithm. */

#include "comm/collective/in_order.h"

#include "base/scalar.h"
#include "kernels/vector/fma.h"
#include "kernels/vector/ranges.h"

#include <string.h>

enum { BLOCK = 1024 }; /* values added at a time, in the first cache */

enum { LINE_VALUES = 64 / sizeof(tally_real) };

typedef struct terms {
    const void *const *each;
    int size;
    tally_real *to, *also;
} terms;

/* `to` may be a or b. */
static void add(const tally_real *a, const tally_real *b, size_t count, tally_real *to)
{
    size_t i = 0;

    for (; i + LINE_VALUES <= count; i += LINE_VALUES) {
        __builtin_prefetch(a + i + BLOCK); /* the hardware stops at each page */
        __builtin_prefetch(b + i + BLOCK);
        UNROLLED
        for (size_t k = 0; k < LINE_VALUES; k += TALLY_LANES)
            store(load(a + i + k) + load(b + i + k), to + i + k);
    }
    for (; i < count; i++)
        to[i] = a[i] + b[i];
}

/* Works in blocks, because the result overwrites this rank's own input. */
static void sum_range(const void *context, size_t begin, size_t end)
{
    const terms *t = context;
    tally_real partial[BLOCK];

    for (size_t at = begin; at < end; at += BLOCK) {
        const size_t count = tally_min(end - at, BLOCK);
        const tally_real *sum = (const tally_real *)t->each[0] + at;

        if (t->size == 1) memmove(t->to + at, sum, count * sizeof *sum);
        for (int r = 1; r < t->size; r++, sum = partial)
            add(sum, (const tally_real *)t->each[r] + at, count,
                r + 1 < t->size ? partial : t->to + at);
        if (t->also) memcpy(t->also + at, t->to + at, count * sizeof *sum);
    }
}

void tally_sum_in_order(const void *const *each, int size, size_t n, tally_real *to,
                        tally_real *also)
{
    tally_share_range(n, (size_t)size, sum_range, &(terms){each, size, to, also});
}

tally_status tally_add_in_order(void *comm, const void *const *inputs, size_t first,
                                size_t units, void *result)
{
    (void)first;
    tally_sum_in_order(inputs, ((const tally_comm *)comm)->size, units, result, NULL);
    return TALLY_OK;
}

/* arrays.c — the simplest loops over whole arrays, on all threads that they are worth. */

#include "kernels/vector/arrays.h"

#include "kernels/vector/ranges.h"

#include <string.h>

typedef struct operands {
    tally_real *y;
    const tally_real *x;
    tally_real factor;
} operands;

static void zero(const void *context, size_t first, size_t end)
{
    const operands *o = context;

    memset(o->y + first, 0, (end - first) * sizeof *o->y);
}

void tally_vector_zero(size_t n, tally_real *y)
{
    tally_share_range(n, 1, zero, &(operands){y});
}

static void copy(const void *context, size_t first, size_t end)
{
    const operands *o = context;

    memcpy(o->y + first, o->x + first, (end - first) * sizeof *o->y);
}

void tally_vector_copy(const tally_real *x, size_t n, tally_real *y)
{
    tally_share_range(n, 1, copy, &(operands){y, x});
}

static void scale(const void *context, size_t first, size_t end)
{
    const operands o = *(const operands *)context;

#pragma GCC unroll 4
    for (size_t i = first; i < end; i++)
        o.y[i] = o.factor * o.x[i];
}

void tally_vector_scale(tally_real factor, const tally_real *x, size_t n, tally_real *y)
{
    tally_share_range(n, 1, scale, &(operands){y, x, factor});
}

static void add(const void *context, size_t first, size_t end)
{
    const operands o = *(const operands *)context;

#pragma GCC unroll 4
    for (size_t i = first; i < end; i++)
        o.y[i] += o.factor * o.x[i];
}

void tally_vector_add(tally_real factor, const tally_real *x, size_t n, tally_real *y)
{
    tally_share_range(n, 1, add, &(operands){y, x, factor});
}

typedef struct terms {
    tally_real *y;
    const tally_real *x;
    size_t count, stride, n;
} terms;

enum { STRIP = 16 }; /* values; threads then share no cache line of the sums */

static void add_strips(const void *context, size_t first, size_t end)
{
    const terms t = *(const terms *)context;
    const size_t last = end * STRIP < t.n ? end * STRIP : t.n;
    tally_real *restrict y = t.y;

    for (size_t k = 0; k < t.count; k++) {
        const tally_real *restrict x = t.x + k * t.stride;

        for (size_t i = first * STRIP; i < last; i++)
            y[i] += x[i];
    }
}

void tally_vector_add_each(const tally_real *x, size_t count, size_t stride, size_t n,
                           tally_real *y)
{
    tally_share_range((n + STRIP - 1) / STRIP, STRIP * count, add_strips,
                      &(terms){y, x, count, stride, n});
}

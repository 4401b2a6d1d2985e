/* scalar.h — comparison and rounding of single numbers. */

#ifndef TALLY_BASE_SCALAR_H
#define TALLY_BASE_SCALAR_H

#include <stddef.h>

static inline size_t tally_min(size_t a, size_t b)
{
    return a < b ? a : b;
}

static inline size_t tally_max(size_t a, size_t b)
{
    return a > b ? a : b;
}

static inline size_t tally_divide_up(size_t a, size_t b)
{
    return (a + b - 1) / b;
}

/* The smallest multiple of unit that is at least n. */
static inline size_t tally_round_up(size_t n, size_t unit)
{
    return tally_divide_up(n, unit) * unit;
}

/* Ascending order, for qsort. */
static inline int tally_compare_doubles(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

#endif

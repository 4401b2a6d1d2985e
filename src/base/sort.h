/* sort.h — the ascending order of numbers, for qsort. */

#ifndef TALLY_BASE_SORT_H
#define TALLY_BASE_SORT_H

static inline int tally_compare_doubles(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

#endif

/* compare.h — ascending orders for qsort and bsearch. */

#ifndef TALLY_DATA_COMPARE_H
#define TALLY_DATA_COMPARE_H

#include <stdint.h>
#include <string.h>

static inline int tally_compare_uint64(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* For an array of pointers to strings. */
static inline int tally_compare_strings(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

#endif

/* statistics.h — statistics of a column that are computed per unit and merged. */

#ifndef TALLY_DATA_TABULAR_BLOCKS_STATISTICS_H
#define TALLY_DATA_TABULAR_BLOCKS_STATISTICS_H

#include "base/allocation.h"
#include "data/tabular/frame.h"

/* ---- numbers ---- */

enum { TALLY_QUANTILES = 15 }; /* at (i + 1/2) / 15, which include 0.1, 0.5 and 0.9 */

/* The moments of the values that are not missing.  The target is that of a regression, in the
 * same rows. */
typedef struct tally_moments {
    double count, mean, min, max;
    double squares; /* of the deviations from the mean */
    double target_mean;
    double products; /* of the deviations of value and target */
} tally_moments;

typedef struct tally_number_summary {
    tally_moments moments;
    double median;
    float quantile[TALLY_QUANTILES]; /* minus the median */
    float target[TALLY_QUANTILES];   /* its mean around each, minus target_mean */
} tally_number_summary;

/* Running sums of the rows of one unit. */
typedef struct tally_row_statistics {
    size_t width, rows;
    bool has_target;
    struct tally_running_sums *sums; /* by position */
} tally_row_statistics;

tally_status tally_row_statistics_open(tally_row_statistics *s, size_t width,
                                       bool has_target, tally_arena *memory);
void tally_row_statistics_add(tally_row_statistics *s, const tally_real *row);

/* The moments of one position in a row.  base: that of the frame. */
tally_moments tally_row_statistics_of(const tally_row_statistics *s, size_t place,
                                      const double *base);

void tally_moments_merge(tally_moments *a, const tally_moments *b);

/* Adds the quantiles of a sample of n rows.  target: NULL, or its values in these rows. */
tally_number_summary tally_number_summary_of(const tally_moments *m, const double *x,
                                             const double *target, size_t n);

/* Rounds what would be a value of some row, before a host sends it: the extremes outwards, and the
 * quantiles.  Of a few values it also rounds the mean and the variance. */
void tally_number_summary_round(tally_number_summary *s, bool is_date);

/* Sets the scaling of c from the summaries of all hosts.  Returns TALLY_OPTION if c cannot be scaled. */
tally_status tally_number_summaries_fit(tally_column *c,
                                        const tally_number_summary *host, size_t hosts,
                                        int scale, bool has_target);

/* ---- categories ---- */

enum { TALLY_SKETCH_SIZE = 128 };

/* The categories with the smallest hashes (tally_category_hash), a uniform sample of all, with their exact
 * counts.  Starts zeroed. */
typedef struct tally_category_sketch {
    uint64_t count;
    uint32_t hash[TALLY_SKETCH_SIZE]; /* rising */
    uint64_t rows[TALLY_SKETCH_SIZE];
} tally_category_sketch;

void tally_category_sketch_add(tally_category_sketch *s, uint32_t hash, uint64_t rows);

/* Exact until the sketch is full; then its standard error is 9 %. */
double tally_category_sketch_distinct(const tally_category_sketch *s);

enum { TALLY_DISTINCT_REGISTERS = 256 };

/* A HyperLogLog sketch, which counts the categories of several hosts and holds none of their hashes.
 * The rank of a hash is the place of its first 1 bit. */
typedef struct tally_distinct_sketch {
    double count;   /* of its own categories */
    uint64_t floor; /* it has seen only the hashes of higher rank */
    uint8_t rank[TALLY_DISTINCT_REGISTERS];
} tally_distinct_sketch;

tally_distinct_sketch tally_distinct_sketch_of(const tally_category_sketch *s,
                                               double count);

/* Starts zeroed. */
typedef struct tally_distinct_union {
    tally_distinct_sketch all; /* its count is the sum */
    tally_distinct_sketch largest;
} tally_distinct_union;

void tally_distinct_union_add(tally_distinct_union *u, const tally_distinct_sketch *s);

/* The count of the largest sketch if that has all categories; otherwise an estimate. */
double tally_distinct_union_count(const tally_distinct_union *u);

#endif

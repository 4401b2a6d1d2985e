/* rows.c — what several aggregates do with rows: sort columns, measure distances. */

#include "base/scalar.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/aggregate/aggregate.h"

#include <math.h>
#include <string.h>

/* One exchange of neighbours for TALLY_BLOCK columns at once. */
static void order(tally_real *restrict low, tally_real *restrict high)
{
    for (size_t i = 0; i < TALLY_BLOCK; i++) {
        tally_real x = low[i], y = high[i];

        low[i] = y < x ? y : x;
        high[i] = y < x ? x : y;
    }
}

/* Insertion by exchanges: n (n - 1) / 2 of them, which suits the tens of rows there
 * are. */
static void sort_columns(const tally_rows *rows, size_t at, size_t n, tally_real *block)
{
    for (size_t r = 0; r < rows->n; r++) {
        tally_real *row = block + r * TALLY_BLOCK;

        memcpy(row, rows->at[r] + at, n * sizeof *row);
        for (size_t i = n; i < TALLY_BLOCK; i++)
            row[i] = 0;
        for (size_t k = r; k > 0; k--)
            order(block + (k - 1) * TALLY_BLOCK, block + k * TALLY_BLOCK);
    }
}

enum { MAX_STACK_ROWS = 128 };

typedef struct reduction {
    const tally_rows *rows;
    tally_column_statistic *statistic;
    const void *options;
    tally_real *result;
    tally_real *block; /* NULL: each thread has one on its stack */
} reduction;

static void reduce_blocks(const void *context, size_t first, size_t end)
{
    const reduction *r = context;
    tally_real own[MAX_STACK_ROWS * TALLY_BLOCK], *block = r->block ? r->block : own;

    for (size_t at = first * TALLY_BLOCK; at < end * TALLY_BLOCK; at += TALLY_BLOCK) {
        const size_t n = tally_min(r->rows->count - at, TALLY_BLOCK);

        sort_columns(r->rows, at, n, block);
        for (size_t i = 0; i < n; i++)
            r->result[at + i] = r->statistic(r->options, block + i, r->rows->n);
    }
}

void tally_rows_reduce_sorted(tally_aggregate *a, const tally_rows *rows,
                              tally_column_statistic *statistic, const void *options,
                              tally_real *result)
{
    const reduction r = {rows, statistic, options, result,
                         rows->n > MAX_STACK_ROWS ? a->block : NULL};
    const size_t blocks = tally_divide_up(rows->count, TALLY_BLOCK);

    if (r.block)
        reduce_blocks(&r, 0, blocks);
    else
        tally_share_range(blocks, TALLY_BLOCK * rows->n * rows->n, reduce_blocks, &r);
}

/* Four sums at a time: double, so that near rows of great length keep their distance.
 */
static double square_distance(const tally_real *x, const tally_real *y, size_t n)
{
    double sum[4] = {0};
    size_t i = 0;

    for (; i + 4 <= n; i += 4)
        for (size_t k = 0; k < 4; k++) {
            double off = (double)x[i + k] - (double)y[i + k];

            sum[k] += off * off;
        }
    for (; i < n; i++)
        sum[0] += ((double)x[i] - (double)y[i]) * ((double)x[i] - (double)y[i]);
    return (sum[0] + sum[1]) + (sum[2] + sum[3]);
}

tally_status tally_rows_unsharded(void *context, double *v, size_t m)
{
    (void)context, (void)v, (void)m;
    return TALLY_OK;
}

tally_sums tally_rows_pairs(const tally_aggregate *a)
{
    return (tally_sums){.length = a->n * (a->n - 1) / 2, .rounds = 1};
}

typedef struct distances {
    const tally_rows *rows;
    const tally_real *centre;
    double *square;
} distances;

static void measure_pairs(const void *context, size_t first, size_t end)
{
    const distances *d = context;
    const tally_rows *rows = d->rows;

    for (size_t i = 0, pair = 0; i < rows->n; i++)
        for (size_t j = i + 1; j < rows->n; j++, pair++)
            if (pair >= first && pair < end)
                d->square[pair] =
                    square_distance(rows->at[i], rows->at[j], rows->count);
}

static void measure_from_centre(const void *context, size_t first, size_t end)
{
    const distances *d = context;

    for (size_t i = first; i < end; i++)
        d->square[i] = square_distance(d->rows->at[i], d->centre, d->rows->count);
}

tally_status tally_rows_distances(const tally_rows *rows, double *d)
{
    size_t n = rows->n, pairs = n * (n - 1) / 2;

    tally_share_range(pairs, rows->count, measure_pairs, &(distances){rows, NULL, d});
    TALLY_TRY(rows->sum(rows->context, d, pairs));
    /* From the last pair backwards: no entry lands on a pair that is still to move. */
    for (size_t i = n; i-- > 0;) {
        for (size_t j = n; j-- > i + 1;) {
            double square = d[--pairs];

            d[i * n + j] = isfinite(square) ? square : (double)INFINITY;
        }
    }
    for (size_t i = 0; i < n; i++) {
        d[i * n + i] = 0;
        for (size_t j = 0; j < i; j++)
            d[i * n + j] = d[j * n + i];
    }
    return TALLY_OK;
}

tally_status tally_rows_norms(const tally_rows *rows, const tally_real *centre,
                              double *norm)
{
    tally_share_range(rows->n, rows->count, measure_from_centre,
                      &(distances){rows, centre, norm});
    TALLY_TRY(rows->sum(rows->context, norm, rows->n));
    for (size_t i = 0; i < rows->n; i++)
        norm[i] = isfinite(norm[i]) ? sqrt(norm[i]) : (double)INFINITY;
    return TALLY_OK;
}

void tally_rows_mix(const tally_rows *rows, const double *weight, tally_real *result)
{
    tally_vector_zero(rows->count, result);
    for (size_t r = 0; r < rows->n; r++)
        if (!(weight[r] <= 0))
            tally_vector_add((tally_real)weight[r], rows->at[r], rows->count, result);
}

/* ---- Krum's score ---- */

static void insert(double *sorted, size_t count, double x)
{
    for (; count > 0 && sorted[count - 1] > x; count--)
        sorted[count] = sorted[count - 1];
    sorted[count] = x;
}

/* The largest number of rows at a finite distance from any one row. */
static size_t count_finite_neighbors(const double *d, const bool *alive, size_t n)
{
    size_t largest = 0;

    for (size_t i = 0; i < n; i++) {
        size_t count = 0;

        for (size_t j = 0; j < n && (!alive || alive[i]); j++)
            count += j != i && (!alive || alive[j]) && isfinite(d[i * n + j]);
        if (count > largest) largest = count;
    }
    return largest;
}

void tally_krum_scores(const double *d, const bool *alive, size_t n, size_t f,
                       double *score, double *room)
{
    size_t living = 0;

    for (size_t i = 0; i < n; i++)
        living += !alive || alive[i];
    size_t near = living > f + 3 ? living - f - 2 : 1;
    const size_t finite = count_finite_neighbors(d, alive, n);

    /* Otherwise more than f + 1 infinite rows would make every score infinite. */
    if (finite > 0 && finite < near) near = finite;
    for (size_t i = 0; i < n; i++) {
        size_t others = 0;

        score[i] = (double)INFINITY;
        if (alive && !alive[i]) continue;
        for (size_t j = 0; j < n; j++)
            if (j != i && (!alive || alive[j])) insert(room, others++, d[i * n + j]);
        score[i] = 0;
        for (size_t j = 0; j < near && j < others; j++)
            score[i] += room[j];
    }
}

size_t tally_krum_best(const double *score, size_t n)
{
    size_t best = 0;

    for (size_t i = 1; i < n; i++)
        if (score[i] < score[best]) best = i;
    return best;
}

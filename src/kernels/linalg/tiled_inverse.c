/* tiled_inverse.c — inverts a symmetric positive definite matrix on all threads.
 *
 * Block Gauss-Jordan elimination.  For each diagonal tile k, and all i and j other than k:
 *
 *     A_kk = L L',   M = L^-1,   V_i = A_ik M'
 *     A_ij <- A_ij - V_i V_j',   A_ik <- V_i M,   A_kk <- -M' M
 *
 * That leaves -A^-1.  It takes n^3 operations, as LAPACK's three passes do, but every step has
 * the same number of independent tiles.  Bientinesi, Gunter, van de Geijn, Families of Algorithms
 * Related to the Inversion of a Symmetric Positive Definite Matrix, 2008.
 *
 * A is kept in the lower triangle, and V in the whole of column k, so there is no workspace.
 * The BLAS calls depend only on n. */

#include "kernels/linalg/tiled_inverse.h"

#include "tally/layout.h"

#include "base/scalar.h"
#include "kernels/gemm/double_tiles.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/machine/openmp.h"
#include "kernels/machine/team.h"

/* A task takes a tile of A, or a strip of rows.  OpenBLAS has buffers for a limited number of
 * concurrent callers. */
enum { TILE = 192, STRIP = 96, MAX_THREADS = 64 };

typedef struct elimination {
    double *a;
    size_t n;
    tally_span pivot; /* the rows of tile k */
} elimination;

static double *at(const elimination *e, size_t row, size_t column)
{
    return e->a + row * e->n + column;
}

/* Block `index` of the rows outside the pivot. */
static tally_span other_rows(const elimination *e, size_t index, size_t size)
{
    const size_t first = index * size + (index * size < e->pivot.first ? 0 : TILE);

    return (tally_span){first, tally_min(e->n - first, size)};
}

static void copy_transposed(const elimination *e, tally_span rows, tally_span columns)
{
    enum { LINE = 8 }; /* more rows at a time could share one set of the cache */

    const size_t end = rows.first + rows.count;

    for (size_t first = rows.first; first < end; first += LINE)
        for (size_t j = columns.first; j < columns.first + columns.count; j++)
            for (size_t i = first; i < tally_min(first + LINE, end); i++)
                *at(e, j, i) = *at(e, i, j);
}

static void multiply_by_pivot(const elimination *e, tally_span rows, bool transposed)
{
    const size_t k = e->pivot.first;

    tally_tile_multiply_lower((tally_product){rows.count, e->pivot.count}, e->n,
                              at(e, k, k), transposed, at(e, rows.first, k));
}

/* ---- tasks ---- */

static void begin_strip(const elimination *e, size_t index)
{
    const tally_span rows = other_rows(e, index, STRIP);

    if (rows.first < e->pivot.first) copy_transposed(e, e->pivot, rows);
    multiply_by_pivot(e, rows, true);
}

/* The tiles of the lower triangle are numbered row by row. */
static void update_tile(const elimination *e, size_t index)
{
    size_t row = 0;

    while (index > row)
        index -= ++row;
    const tally_span i = other_rows(e, row, TILE), j = other_rows(e, index, TILE);

    tally_tile_subtract((tally_product){i.count, j.count, e->pivot.count}, e->n,
                        at(e, i.first, e->pivot.first), at(e, j.first, e->pivot.first),
                        at(e, i.first, j.first));
}

static void finish_strip(const elimination *e, size_t index)
{
    const tally_span rows = other_rows(e, index, STRIP);

    multiply_by_pivot(e, rows, false);
    if (rows.first < e->pivot.first) copy_transposed(e, rows, e->pivot);
}

static void negate_and_mirror(const elimination *e, size_t index)
{
    const tally_span rows = {index * STRIP, tally_min(e->n - index * STRIP, STRIP)};

    for (size_t i = rows.first; i < rows.first + rows.count; i++) {
        for (size_t j = 0; j <= i; j++)
            *at(e, i, j) = -*at(e, i, j);
        for (size_t j = rows.first; j < i; j++)
            *at(e, j, i) = *at(e, i, j);
    }
    copy_transposed(e, rows, (tally_span){0, rows.first});
}

typedef void task(const elimination *e, size_t index);

typedef struct task_queue {
    const elimination *e;
    task *run;
    size_t count;
    atomic_size_t next;
} task_queue;

static void take_tasks(void *context, size_t part)
{
    task_queue *q = context;
    const int before = tally_openmp_threads(1);

    (void)part;
    for (size_t i = tally_team_take(&q->next); i < q->count;
         i = tally_team_take(&q->next))
        q->run(q->e, i);
    tally_openmp_threads(before);
}

static void share(const elimination *e, size_t count, task *run)
{
    const size_t threads = tally_min(tally_gemm_thread_count(), MAX_THREADS);

    tally_team_share(tally_min(threads, count), take_tasks,
                     &(task_queue){e, run, count});
}

/* ---- steps ---- */

/* Any non-finite value reaches a pivot's diagonal. */
static bool eliminate(const elimination *e)
{
    const size_t others = e->n - e->pivot.count, tiles = tally_divide_up(others, TILE);
    double *pivot = at(e, e->pivot.first, e->pivot.first);

    if (!tally_tile_inverse_factor(e->pivot.count, e->n, pivot)) return false;
    share(e, tally_divide_up(others, STRIP), begin_strip);
    share(e, tiles * (tiles + 1) / 2, update_tile);
    share(e, tally_divide_up(others, STRIP), finish_strip);
    tally_tile_gram(e->pivot.count, e->n, pivot);
    for (size_t i = 0; i < e->pivot.count; i++)
        for (size_t j = 0; j <= i; j++)
            pivot[i * e->n + j] *= -1;
    return true;
}

bool tally_tiled_inverse(size_t n, double *a)
{
    const int before = tally_openmp_threads(1);
    elimination e = {a, n};
    bool is_definite = true;

    for (size_t k = 0; is_definite && k < n; k += TILE) {
        e.pivot = (tally_span){k, tally_min(n - k, TILE)};
        is_definite = eliminate(&e);
    }
    if (is_definite) share(&e, tally_divide_up(n, STRIP), negate_and_mirror);
    tally_openmp_threads(before);
    return is_definite;
}

/* ridge.c — how much regularization a table tolerates, by a ridge regression on it.
 *
 * With the eigenvalues e of X'X / n, and the share s of the targets' variance along each, generalized
 * cross-validation (Golub, Heath and Wahba, 1979) estimates the error on new rows for any penalty:
 *
 *     h = e / (e + penalty),      error = (1 - sum s h (2 - h)) / (1 - sum h / n)^2
 *
 * Classes are one-hot targets.  A table with more features than rows uses X X' instead.  Rare
 * features are left out, so that a column of many categories changes nothing for the others. */

#include "plan/recipe/ridge.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "data/sparse_rows.h"
#include "kernels/linalg/symmetric.h"
#include "kernels/random/random.h"

#include <math.h>
#include <stdlib.h>

enum { MAX_ROWS = 50000, MAX_VALUES = 1 << 22, MAX_CLASSES = 64 }; /* of a table */

enum { MIN_SAMPLE = 20, MAX_SAMPLE = 1024, MAX_ORDER = 256, MAX_ROWS_PER_ENTRY = 64 };

enum { MIN_EXPONENT = -14, MAX_EXPONENT = 3 }; /* of the penalty */

typedef struct problem {
    size_t rows, features, targets;
    size_t order; /* the smaller of rows and features */
    double *x;    /* `order` vectors: the features, or the rows of a wide table */
    double *y;    /* targets × rows */
    double *gram; /* order × order; then its eigenvectors */
    double *value, *share, *workspace; /* order */
} problem;

typedef struct sample {
    tally_sparse_batch x;
    int32_t label[MAX_SAMPLE];
    size_t *place;   /* of each feature in the problem, from 1; 0: it is rare */
    size_t features; /* that are not rare */
} sample;

static bool is_wide(const problem *p)
{
    return p->features > p->rows;
}

static double dot(const double *a, const double *b, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += a[i] * b[i];
    return sum;
}

static void center(double *x, size_t n, size_t stride)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += x[i * stride];
    for (size_t i = 0; i < n; i++)
        x[i * stride] -= sum / (double)n;
}

static void close_sample(sample *t)
{
    tally_sparse_batch_close(&t->x);
    free(t->place);
}

static tally_status read_sample(sample *t, const tally_source *s)
{
    const size_t n = tally_min(s->train_count, MAX_SAMPLE);
    uint64_t rows[MAX_SAMPLE];

    for (size_t i = 0; i < n; i++)
        rows[i] = tally_random_permute(0, TALLY_FOR_DRAWS, 0, s->train_count, i);
    t->place = tally_allocate(s->features, sizeof *t->place);
    if (!t->place) return TALLY_FAIL(MEMORY, "no memory for a ridge regression");
    TALLY_TRY(tally_sparse_fetch(s, TALLY_TRAIN, rows, n, &t->x, t->label));
    for (size_t e = 0; e < t->x.entries; e++)
        t->place[t->x.index[e]]++;
    for (size_t k = 0; k < s->features; k++)
        t->place[k] = t->place[k] * MAX_ROWS_PER_ENTRY > n ? ++t->features : 0;
    return TALLY_OK;
}

static void fill(const problem *p, const sample *t)
{
    const size_t row_stride = is_wide(p) ? p->features : 1,
                 feature_stride = is_wide(p) ? 1 : p->rows;

    for (size_t i = 0; i < p->rows; i++) {
        for (size_t e = t->x.start[i]; e < t->x.start[i + 1]; e++) {
            const size_t place = t->place[t->x.index[e]];

            if (place)
                p->x[i * row_stride + (place - 1) * feature_stride] +=
                    (double)t->x.value[e];
        }
        for (size_t k = 0; k < p->targets; k++)
            p->y[k * p->rows + i] =
                p->targets == 1 ? t->label[i] : (size_t)t->label[i] == k;
    }
    for (size_t k = 0; k < p->features; k++)
        center(p->x + k * feature_stride, p->rows, row_stride);
    for (size_t k = 0; k < p->targets; k++)
        center(p->y + k * p->rows, p->rows, 1);
}

static tally_status decompose(const problem *p)
{
    const size_t m = p->order, n = p->rows, length = tally_max(n, p->features);
    const double total = dot(p->y, p->y, p->targets * n);

    for (size_t i = 0; i < m; i++)
        for (size_t k = 0; k <= i; k++)
            p->gram[i * m + k] = p->gram[k * m + i] =
                dot(p->x + i * length, p->x + k * length, length) / (double)n;
    TALLY_TRY(tally_eigenpairs(m, p->gram, p->value));
    for (const double *y = p->y; total > 0 && y < p->y + p->targets * n; y += n) {
        for (size_t i = 0; i < m; i++)
            p->workspace[i] = is_wide(p) ? y[i] : dot(p->x + i * n, y, n);
        for (size_t i = 0; i < m; i++) {
            const double along = dot(p->gram + i * m, p->workspace, m);

            if (p->value[i] > 1e-9)
                p->share[i] +=
                    along * along / total / (is_wide(p) ? 1 : (double)n * p->value[i]);
        }
    }
    return TALLY_OK;
}

/* The estimate is unreliable close to interpolation, so degrees of freedom count a fifth more. */
static double estimate_error(const problem *p, int exponent)
{
    double residual = 1, unused = 1;

    for (size_t i = 0; i < p->order; i++) {
        const double h = p->value[i] / (p->value[i] + ldexp(1, exponent));

        residual -= p->share[i] * h * (2 - h);
        unused -= 1.2 * h / (double)p->rows;
    }
    return unused > 0 ? fmax(residual, 0) / (unused * unused) : (double)INFINITY;
}

static ridge_facts choose_penalty(const problem *p)
{
    double best = (double)INFINITY;
    int exponent = MAX_EXPONENT;

    for (int e = MIN_EXPONENT; e <= MAX_EXPONENT; e++)
        best = fmin(best, estimate_error(p, e));
    const double tolerated = 1.05 * best + 0.005;

    while (exponent > MIN_EXPONENT && estimate_error(p, exponent) > tolerated)
        exponent--;
    return (ridge_facts){ldexp(1, exponent),
                         tolerated < 1 ? ldexp(2, ilogb(tolerated)) : 1};
}

static tally_status solve(const tally_source *s, ridge_facts *facts)
{
    __attribute__((cleanup(close_sample))) sample t = {0};
    TALLY_SCOPED_ARENA arena = {0};

    TALLY_TRY(read_sample(&t, s));
    if (!t.features) return TALLY_OK;
    const size_t rows =
        tally_min(t.x.count, t.features > MAX_ORDER ? MAX_ORDER : MAX_SAMPLE);
    problem p = {rows, t.features, s->classes, tally_min(rows, t.features)};

    p.x = tally_arena_allocate(&arena, rows * p.features, sizeof *p.x);
    p.y = tally_arena_allocate(&arena, rows * p.targets, sizeof *p.y);
    p.gram = tally_arena_allocate(&arena, p.order * p.order, sizeof *p.gram);
    p.value = tally_arena_allocate(&arena, p.order, sizeof *p.value);
    p.share = tally_arena_allocate(&arena, p.order, sizeof *p.share);
    p.workspace = tally_arena_allocate(&arena, p.order, sizeof *p.workspace);
    TALLY_TRY(tally_arena_check(&arena, "a ridge regression"));
    fill(&p, &t);
    TALLY_TRY(decompose(&p));
    *facts = choose_penalty(&p);
    return TALLY_OK;
}

ridge_facts ridge_facts_of(const tally_source *s, size_t columns)
{
    ridge_facts facts = {0};

    if (s->train_count >= MIN_SAMPLE && s->train_count <= MAX_ROWS &&
        s->train_count * columns <= MAX_VALUES && s->classes <= MAX_CLASSES &&
        solve(s, &facts))
        tally_error_clear();
    return facts;
}

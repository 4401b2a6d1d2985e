/* table.c — labelled sparse rows in memory, behind the format of LIBSVM.
 *
 *     none        x
 *     standard    (x - mean) / deviation       of each feature by itself, over the
 *     unit        x / largest |x|              training rows, zeros included
 *
 * A feature that is the same in all training rows is divided by 1.  The test set is
 * scaled by the numbers of the training set, and its labels must be among those of it;
 * so is a file that is read under the schema of another one.
 *
 * Memory: 4 bytes and one tally_real for each value that a file names, and a little for
 * each feature that is scaled.  A fetched row is dense. */

#include "data/tabular/table.h"

#include "base/text.h"
#include "data/source.h"
#include "data/sparse_rows.h"
#include "data/tabular/sparse_schema.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

typedef struct table {
    tally_sparse_source sparse;
    tally_sparse_rows train, test;
    tally_labels labels;
    tally_sparse_scale scale;
    tally_real *zero; /* owned; what 0 becomes, of each feature; NULL: 0 */
} table;

/* ---- scaling ---- */

/* One feature over the training rows. */
typedef struct feature {
    double least, most, sum, squares;
    size_t named; /* rows that have an entry */
} feature;

/* Sums first, then the squares of distances from the mean: their difference would
 * cancel. */
static void measure(const tally_sparse_rows *r, feature *features, size_t n)
{
    double rows = (double)r->count;

    for (size_t k = 0; k < r->entries; k++) {
        feature *f = &features[r->column[k]];
        double x = (double)r->value[k];

        f->least = f->named == 0 || x < f->least ? x : f->least;
        f->most = f->named == 0 || x > f->most ? x : f->most;
        f->sum += x / rows;
        f->named++;
    }
    for (size_t k = 0; k < r->entries; k++) {
        feature *f = &features[r->column[k]];
        double distance = (double)r->value[k] - f->sum;

        f->squares += distance * distance / rows;
    }
    for (size_t i = 0; i < n; i++) {
        feature *f = &features[i];

        if (f->named == r->count) continue;
        f->squares += f->sum * f->sum * (double)(r->count - f->named) / rows;
        f->least = f->least < 0 ? f->least : 0;
        f->most = f->most > 0 ? f->most : 0;
    }
}

/* x becomes (x - from) / by. */
static void choose(const feature *f, int scale, double *from, double *by)
{
    *from = 0;
    *by = 1;
    if (scale == TALLY_TABLE_UNIT && (f->least < 0 || f->most > 0))
        *by = fmax(-f->least, f->most);
    if (scale == TALLY_TABLE_STANDARD) {
        bool constant = !(f->least < f->most);

        *from = constant ? f->least : f->sum;
        *by = constant ? 1 : sqrt(f->squares);
    }
}

static tally_status learn_scale(table *t, size_t n, int scale)
{
    feature *features = tally_allocate(n, sizeof *features);
    tally_sparse_scale *s = &t->scale;

    *s = (tally_sparse_scale){tally_allocate(n, sizeof *s->from),
                              tally_allocate(n, sizeof *s->by)};
    if (!features || !s->from || !s->by) {
        free(features);
        return TALLY_FAIL(MEMORY, "no memory to scale %zu features", n);
    }
    measure(&t->train, features, n);
    for (size_t i = 0; i < n; i++)
        choose(&features[i], scale, &s->from[i], &s->by[i]);
    free(features);
    return TALLY_OK;
}

static bool scale_rows(tally_sparse_rows *r, const tally_sparse_scale *s)
{
    for (size_t k = 0; k < r->entries; k++) {
        size_t i = r->column[k];

        r->value[k] = (tally_real)(((double)r->value[k] - s->from[i]) / s->by[i]);
        if (!isfinite(r->value[k])) return false;
    }
    return true;
}

/* What 0 becomes.  Below 2^-500 the squares of distances are not exact any more, or 0.
 */
static bool scale_zeros(table *t, size_t n)
{
    const tally_sparse_scale *s = &t->scale;

    for (size_t i = 0; i < n; i++) {
        t->zero[i] = (tally_real)(-s->from[i] / s->by[i]);
        if (!isfinite(t->zero[i]) || !isfinite(s->by[i]) || !(s->by[i] > 0x1p-500))
            return false;
    }
    return true;
}

static tally_status scale_table(table *t, size_t n)
{
    if (!t->scale.from) return TALLY_OK;
    t->zero = tally_allocate(n, sizeof *t->zero);
    if (!t->zero) return TALLY_FAIL(MEMORY, "no memory to scale %zu features", n);
    if (scale_zeros(t, n) && scale_rows(&t->train, &t->scale) &&
        scale_rows(&t->test, &t->scale))
        return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "features are too large or too small to be scaled; use --data.scale none");
}

/* ---- sparse batches ---- */

static tally_status fetch_sparse(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, tally_sparse_batch *x,
                                 int32_t *label)
{
    const tally_sparse_rows *r = tally_table_rows(s, split);

    TALLY_TRY(tally_source_check_rows(s, rows, n, r->count));
    for (size_t i = 0; i < n; i++) {
        const size_t first = rows[i] ? r->end[rows[i] - 1] : 0, end = r->end[rows[i]];

        TALLY_TRY(tally_sparse_batch_reserve(x, end - first));
        for (size_t k = first; k < end; k++)
            tally_sparse_batch_add(x, r->column[k], r->value[k]);
        tally_sparse_batch_end_sample(x);
        label[i] = r->label[rows[i]];
    }
    return TALLY_OK;
}

static void offer_sparse(table *t, size_t features)
{
    for (size_t i = 0; t->zero && i < features; i++)
        if (fpclassify(t->zero[i]) != FP_ZERO) return;
    t->sparse = (tally_sparse_source){fetch_sparse, (double)t->train.entries /
                                                        (double)t->train.count};
}

/* ---- reading ---- */

static tally_status read_rows(tally_source *s, tally_libsvm_input in, bool known,
                              tally_sparse_rows *rows)
{
    const tally_libsvm *o = s->options;
    table *t = s->inner;

    in.zero_based = o->zero_based;
    in.features = s->features ? s->features : (size_t)o->features;
    in.known = known;
    in.labels = s->unlabelled ? NULL : &t->labels;
    in.rows = rows;
    TALLY_TRY(tally_libsvm_parse(&in));
    if (rows->count == 0) return TALLY_FAIL(FORMAT, "%s holds no rows", in.name);
    s->features = in.features ? in.features : rows->columns;
    if (s->features == 0)
        return TALLY_FAIL(FORMAT, "%s: no row has a feature", in.name);
    if (t->labels.count < 2)
        return TALLY_FAIL(
            FORMAT, "%s: all rows have the same label, expected two or more", in.name);
    return t->labels.closed ? TALLY_OK
                            : tally_labels_end(&t->labels, rows->label, rows->count);
}

tally_status tally_table_read(tally_source *s, tally_libsvm_input train,
                              tally_libsvm_input test)
{
    tally_libsvm o = *(const tally_libsvm *)s->options;
    table *t = calloc(1, sizeof *t);
    bool known = s->schema && *s->schema, before = s->schema && !known;

    s->inner = t;
    if (!t) return TALLY_FAIL(MEMORY, "no memory for %s", train.name);
    t->labels = (tally_labels){.most = (size_t)o.classes_most};
    if (known)
        TALLY_TRY(tally_sparse_parse(s->schema, &s->features, &t->labels, &t->scale));
    TALLY_TRY(read_rows(s, train, known, &t->train));
    if (test.bytes) TALLY_TRY(read_rows(s, test, known, &t->test));
    if (o.scale == TALLY_TABLE_AUTO && !known && s->features <= TALLY_SPARSE_SCALED)
        o.scale = TALLY_TABLE_UNIT;
    if (!known && o.scale != TALLY_TABLE_NONE && o.scale != TALLY_TABLE_AUTO)
        TALLY_TRY(learn_scale(t, s->features, o.scale));
    TALLY_TRY(scale_table(t, s->features));
    offer_sparse(t, s->features);
    s->classes = t->labels.count;
    s->train_count = t->train.count;
    s->test_count = t->test.count;
    s->hash = XXH3_64bits_withSeed(train.bytes, train.count, s->features);
    if (test.bytes) s->hash = XXH3_64bits_withSeed(test.bytes, test.count, s->hash);
    free(s->schema);
    s->schema = tally_sparse_print(s->features, &t->labels, &t->scale);
    if (!before)
        snprintf(s->note, sizeof s->note, "%zu row%s, %zu classes, %zu feature%s%s",
                 s->train_count, tally_text_plural(s->train_count), s->classes,
                 s->features, tally_text_plural(s->features),
                 o.scale == TALLY_TABLE_AUTO && !known ? ", too many to be scaled"
                                                       : "");
    return TALLY_OK;
}

/* ---- the table's functions ---- */

const tally_sparse_rows *tally_table_rows(const tally_source *s, tally_split split)
{
    const table *t = s->inner;

    return split == TALLY_TEST ? &t->test : &t->train;
}

tally_status tally_table_fetch(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n, tally_real *x,
                               int32_t *label)
{
    const table *t = s->inner;
    const tally_sparse_rows *r = tally_table_rows(s, split);

    TALLY_TRY(tally_source_check_rows(s, rows, n, r->count));
    for (size_t i = 0; i < n; i++) {
        tally_real *to = x + i * s->features;

        memset(to, 0, s->features * sizeof *to);
        if (t->zero) memcpy(to, t->zero, s->features * sizeof *to);
        for (size_t k = rows[i] ? r->end[rows[i] - 1] : 0; k < r->end[rows[i]]; k++)
            to[r->column[k]] = r->value[k];
        label[i] = r->label[rows[i]];
    }
    return TALLY_OK;
}

void tally_table_close(tally_source *s)
{
    table *t = s->inner;

    if (!t) return;
    tally_sparse_rows_close(&t->train);
    tally_sparse_rows_close(&t->test);
    tally_labels_close(&t->labels);
    free(t->zero);
    free(t->scale.from);
    free(t->scale.by);
    free(t);
    s->inner = NULL;
}

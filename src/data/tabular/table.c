/* table.c — labelled sparse rows, behind the format of LIBSVM.
 *
 * Other files get the features, classes and scaling of the training set.  Their labels must be
 * among its classes, and their further features are ignored.  Rows are scaled when they are
 * fetched. */

#include "data/tabular/table.h"

#include "base/scalar.h"
#include "base/text.h"
#include "data/blocks/extents.h"
#include "data/blocks/group.h"
#include "data/note.h"
#include "data/source.h"
#include "data/sparse_rows.h"
#include "data/tabular/sparse_split.h"
#include "data/units/ragged.h"
#include "kernels/vector/elementary.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LOCATED_ROWS = 32 }; /* whose cache misses overlap */

typedef struct table {
    tally_sparse_source sparse;
    tally_sparse_split of[3];
    tally_sparse_schema schema;
    tally_example_files files;
    tally_stream piped;
    tally_real *zero; /* owned; what 0 becomes, of each feature; NULL: 0 */
} table;

/* ---- rows ---- */

typedef struct sparse_row {
    const uint32_t *index;
    const tally_real *value;
    size_t count;
    double label;
} sparse_row;

static tally_status locate(const tally_sparse_split *p, uint64_t row, sparse_row *r)
{
    tally_cursor c = {0};

    TALLY_TRY(tally_store_seek(p->input.store, row, &c));
    const tally_span span = tally_ragged_row(&c);

    *r =
        (sparse_row){.count = span.count,
                     .label = ((const double *)c.array[TALLY_RAGGED_LABELS].at)[c.row]};
    if (!span.count) return TALLY_OK;
    r->index = (const uint32_t *)c.array[TALLY_RAGGED_IDS].at + span.first;
    r->value = (const tally_real *)c.array[TALLY_RAGGED_VALUES].at + span.first;
    for (size_t k = 0; k < tally_min(span.count + 15, 64); k += 16) {
        __builtin_prefetch(r->index + tally_min(k, span.count - 1));
        __builtin_prefetch(r->value + tally_min(k, span.count - 1));
    }
    return TALLY_OK;
}

/* Indices ascend, so the unknown ones come last. */
static size_t count_known(const tally_sparse_schema *m, const sparse_row *r)
{
    size_t n = r->count;

    while (n && r->index[n - 1] >= m->features + !m->zero_based)
        n--;
    return n;
}

static tally_real scaled(const tally_sparse_scale *s, size_t i, tally_real x)
{
    if (!s->from) return x;
    const double z = ((double)x - s->from[i]) / s->by[i];

    return (tally_real)(s->asinh[i] ? tally_math_asinh(z) : z);
}

static int32_t label_of(const tally_source *s, const tally_column *target, double label)
{
    size_t first = 0;

    if (s->unlabelled) return 0;
    if (target->kind == TALLY_NUMBER) return tally_target_label(target, label);
    for (size_t n = target->words.count; n > 1; n -= n / 2)
        first += target->words.at[first + n / 2].number <= label ? n / 2 : 0;
    return (int32_t)first;
}

static const tally_sparse_split *split_of(const tally_source *s, tally_split split)
{
    return &((const table *)s->inner)
                ->of[split == TALLY_VALIDATE && !s->validate_count ? TALLY_TRAIN
                                                                   : split];
}

tally_status tally_table_fetch(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n, tally_real *x,
                               int32_t *label)
{
    const table *t = s->inner;
    const tally_sparse_schema *m = &t->schema;
    const tally_sparse_split *p = split_of(s, split);
    sparse_row r = {0};

    TALLY_TRY(tally_source_check_rows(s, rows, n, p->counts.rows));
    for (size_t i = 0; i < n; i++, x += s->features) {
        TALLY_TRY(locate(p, rows[i], &r));
        if (t->zero)
            memcpy(x, t->zero, s->features * sizeof *x);
        else
            memset(x, 0, s->features * sizeof *x);
        for (size_t k = count_known(m, &r); k-- > 0;) {
            const size_t feature = r.index[k] - !m->zero_based;

            x[feature] = scaled(&m->scale, feature, r.value[k]);
        }
        label[i] = label_of(s, &m->target, r.label);
    }
    return TALLY_OK;
}

static tally_status append_row(const tally_sparse_schema *m, const sparse_row *r,
                               tally_sparse_batch *x)
{
    const size_t n = count_known(m, r), at = x->entries;
    const uint32_t base = !m->zero_based;

    TALLY_TRY(tally_sparse_batch_reserve(x, n));
    for (size_t k = 0; k < n; k++)
        x->index[at + k] = r->index[k] - base;
    for (size_t k = 0; k < n; k++)
        x->value[at + k] = scaled(&m->scale, x->index[at + k], r->value[k]);
    x->entries += n;
    tally_sparse_batch_end_sample(x);
    return TALLY_OK;
}

static tally_status fetch_sparse(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, tally_sparse_batch *x,
                                 int32_t *label)
{
    const tally_sparse_schema *m = &((const table *)s->inner)->schema;
    const tally_sparse_split *p = split_of(s, split);
    sparse_row r[LOCATED_ROWS];

    TALLY_TRY(tally_source_check_rows(s, rows, n, p->counts.rows));
    for (size_t first = 0; first < n; first += LOCATED_ROWS) {
        const size_t count = tally_min(n - first, LOCATED_ROWS);

        for (size_t i = 0; i < count; i++)
            TALLY_TRY(locate(p, rows[first + i], &r[i]));
        for (size_t i = 0; i < count; i++) {
            TALLY_TRY(append_row(m, &r[i], x));
            label[first + i] = label_of(s, &m->target, r[i].label);
        }
    }
    return TALLY_OK;
}

/* ---- the schema ---- */

static tally_status find_features(table *t, const tally_libsvm *o, bool known)
{
    tally_sparse_schema *m = &t->schema;
    const size_t indices = t->of[TALLY_TRAIN].counts.indices;

    m->zero_based |= o->zero_based;
    for (const tally_sparse_split *p = t->of; p < t->of + 3; p++) {
        if (known && p->counts.zeros && !m->zero_based)
            return TALLY_FAIL(
                FORMAT,
                "%s has index 0, but the indices of training started at 1; --data.zero_based true reads index 0 as that first feature",
                p->input.files->count == 1 ? *p->input.files->path : o->train);
        m->zero_based |= p->counts.zeros > 0;
    }
    if (known) return TALLY_OK;
    const size_t needed = indices ? indices - !m->zero_based : 0;

    m->features = o->features ? (size_t)o->features : tally_min(needed, INT32_MAX);
    if (!m->features) return TALLY_FAIL(FORMAT, "%s: no row has a feature", o->train);
    if (needed <= m->features) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT,
        "%s: index %zu is beyond the %zu feature%s; --data.features %zu or more allows it",
        o->train, indices - 1, m->features, tally_text_plural(m->features), needed);
}

static tally_status find_labels(table *t, const tally_libsvm *o, bool known)
{
    tally_column *target = &t->schema.target;
    const tally_sparse_counts *train = &t->of[TALLY_TRAIN].counts;
    const bool is_number = o->regression != TALLY_REGRESSION_AUTO
                               ? o->regression == TALLY_REGRESSION_TRUE
                           : known ? target->kind == TALLY_NUMBER
                                   : train->fractions > 0;

    if (known && is_number != (target->kind == TALLY_NUMBER))
        return TALLY_FAIL(FORMAT, "the model predicts %s; remove --data.regression",
                          is_number ? "classes" : "a number");
    if (!known) {
        *target = (tally_column){strdup(""), is_number ? TALLY_NUMBER : TALLY_CATEGORY,
                                 .words.most = (size_t)o->classes_most};
        tally_mean_variance moments = train->target;

        TALLY_TRY(tally_mean_variance_of_hosts(&moments));
        tally_target_standardize(target, moments);
        if (!target->name) return TALLY_FAIL(MEMORY, "no memory for the labels");
        if (is_number && !isfinite(target->from + moments.variance))
            return TALLY_FAIL(FORMAT, "%s: the targets are too large to be scaled",
                              o->train);
    }
    for (size_t i = 0; i < 3 && !is_number; i++) {
        const tally_status status =
            tally_sparse_split_classes(&t->of[i], &target->words);

        if (status == TALLY_FORMAT && !known)
            return TALLY_FAIL(FORMAT, "%s; --data.regression true predicts a number",
                              tally_error_sentence());
        TALLY_TRY(status);
        if (target->words.count < 2)
            return TALLY_FAIL(FORMAT,
                              "%s: all rows have the same label, expected two or more",
                              o->train);
        TALLY_TRY(tally_labels_end(&target->words, NULL, 0));
    }
    return TALLY_OK;
}

/* The numbers of classes seldom have gaps. */
static void warn_of_counts(tally_source *s, const tally_labels *l)
{
    enum { FEW_CLASSES = 20 };

    if (l->count > FEW_CLASSES &&
        l->at[l->count - 1].number - l->at->number >= (double)l->count)
        tally_note_warn(
            s,
            "the labels are read as %zu classes; if they are counts, --data.regression true predicts a number, and false keeps the classes",
            l->count);
}

static tally_status refuse_scale(void)
{
    return TALLY_FAIL(
        OPTION,
        "features are too large or too small to be scaled; use --data.scale none");
}

/* Below 2^-500 the squares of distances are not exact any more, or 0. */
static tally_status scale_zeros(table *t)
{
    const tally_sparse_scale *s = &t->schema.scale;
    const tally_sparse_counts *train = &t->of[TALLY_TRAIN].counts;
    const size_t n = t->schema.features;

    t->sparse = (tally_sparse_source){fetch_sparse,
                                      (double)train->entries / (double)train->rows};
    if (!s->from) return TALLY_OK;
    t->zero = tally_allocate(n, sizeof *t->zero);
    if (!t->zero) return TALLY_FAIL(MEMORY, "no memory to scale %zu features", n);
    for (size_t i = 0; i < n; i++) {
        t->zero[i] = scaled(s, i, 0);
        if (!isfinite(t->zero[i]) || !isfinite(s->by[i]) || !(s->by[i] > 0x1p-500))
            return refuse_scale();
        if (fpclassify(t->zero[i]) != FP_ZERO) t->sparse.fetch = NULL;
    }
    return TALLY_OK;
}

/* ---- opening ---- */

/* Warns of unknown features.  Only of a small split are the rows read, to count them. */
static tally_status check_split(tally_source *s, const tally_sparse_split *p)
{
    const tally_sparse_schema *m = &((const table *)s->inner)->schema;
    const bool has_unknown = p->counts.indices > m->features + !m->zero_based;
    const bool reads = !p->input.is_large && (has_unknown || m->scale.from);
    char count[32] = "";
    size_t ignored = 0;
    sparse_row r = {0};

    for (uint64_t row = 0; reads && row < p->counts.rows; row++) {
        TALLY_TRY(locate(p, row, &r));
        ignored += r.count - count_known(m, &r);
        for (size_t k = count_known(m, &r); k-- > 0;)
            if (!isfinite(scaled(&m->scale, r.index[k] - !m->zero_based, r.value[k])))
                return refuse_scale();
    }
    if (reads) snprintf(count, sizeof count, "%zu ", ignored);
    if (has_unknown)
        tally_note_warn(
            s,
            "ignored %svalue%s beyond the %zu features of training, up to index %" PRIu64,
            count, tally_text_plural(ignored), m->features, p->counts.indices - 1);
    return TALLY_OK;
}

static tally_status read_splits(tally_source *s, tally_passage piped)
{
    const tally_libsvm *o = s->options;
    table *t = s->inner;
    const char *const paths[] = {o->train, NULL, o->test}, *const encodings[] = {
                                                               o->encoding, NULL,
                                                               o->test_encoding};

    TALLY_TRY(tally_parts_find(&t->files, paths, TALLY_LIBSVM_EXTENSIONS " .txt"));
    for (tally_split i = 0; i < 3; i++) {
        tally_sparse_split *p = &t->of[i];

        p->encoding = tally_split_encoding(i, paths, encodings);
        TALLY_TRY(tally_input_open(&p->input, &t->files.of[i]));
        if (p->input.is_transient && !piped.at) {
            TALLY_TRY(tally_stream_open(&t->piped, "-", p->encoding));
            TALLY_TRY(tally_stream_expect_table(&t->piped));
            TALLY_TRY(tally_stream_whole(&t->piped));
            piped = (tally_passage){t->piped.at, t->piped.used};
        }
        if (p->input.is_transient) p->text = piped;
        p->max_classes = s->unlabelled
                             ? 0
                             : tally_max(o->classes_most, t->schema.target.words.count);
        TALLY_TRY(tally_sparse_split_prepare(p));
        TALLY_TRY(tally_source_add_extents(s, i, p->input.store, NULL));
        s->hash = XXH3_64bits_withSeed(&p->counts.hash, sizeof s->hash, s->hash);
    }
    s->train_count = t->of[TALLY_TRAIN].counts.rows;
    s->validate_count = t->of[TALLY_VALIDATE].counts.rows;
    s->test_count = t->of[TALLY_TEST].counts.rows;
    return TALLY_OK;
}

static tally_status hash_text(void *context, tally_strbuf *out)
{
    const table *t = context;
    uint64_t hash = t->schema.features;

    for (size_t i = 0; i < 3; i++)
        TALLY_TRY(tally_sparse_split_hash_text(&t->of[i], &hash));
    tally_strbuf_add(out, &hash, sizeof hash);
    return tally_strbuf_status(out);
}

/* A run that records no units has the hash of its text. */
static tally_status write_schema(tally_source *s)
{
    table *t = s->inner;
    const tally_input *train = &t->of[TALLY_TRAIN].input;
    TALLY_SCOPED char *text = tally_sparse_print(&t->schema);
    const uint64_t unit_bytes = tally_recorded_unit_bytes(text ? s->schema : "", train);
    const uint64_t key =
        tally_input_key(train, s->features + t->of[TALLY_TEST].input.stamp +
                                   t->of[TALLY_VALIDATE].input.stamp);
    TALLY_SCOPED_STRBUF hash = {0};

    if (!unit_bytes && !s->unlabelled)
        TALLY_TRY(key ? tally_group_once("hash of sparse rows 1", TALLY_PER_JOB, key,
                                         hash_text, t, &hash)
                      : hash_text(t, &hash));
    if (hash.n) memcpy(&s->hash, hash.at, sizeof s->hash);
    if (text) return tally_schema_record_units(s, text, unit_bytes);
    free(s->schema);
    s->schema = NULL;
    return TALLY_OK;
}

static void summarize(tally_source *s, bool is_too_wide)
{
    const table *t = s->inner;
    char labels[40] = "a number to predict";
    size_t used = 0;

    if (s->classes > 1) snprintf(labels, sizeof labels, "%zu classes", s->classes);
    tally_text_append(
        s->note, sizeof s->note, &used, "%zu row%s, %s, %zu feature%s%s%s",
        s->train_count, tally_text_plural(s->train_count), labels, s->features,
        tally_text_plural(s->features), t->schema.zero_based ? " from index 0" : "",
        is_too_wide ? ", too many to be scaled" : "");
    tally_example_files_describe(&t->files, s->note, sizeof s->note, &used);
}

/* Zeros stay zeros only where an embedding bag reads the rows. */
static int choose_scale(const table *t, int given)
{
    const tally_sparse_counts *train = &t->of[TALLY_TRAIN].counts;
    const double entries = (double)train->entries / (double)train->rows;

    if (given != TALLY_TABLE_AUTO && given != TALLY_TABLE_SPARSE) return given;
    if (t->schema.features > TALLY_SPARSE_SCALED) return TALLY_TABLE_NONE;
    return given == TALLY_TABLE_SPARSE ||
                   tally_rows_are_sparse((double)t->schema.features, entries)
               ? TALLY_TABLE_UNIT
               : TALLY_TABLE_AUTO;
}

tally_status tally_table_read(tally_source *s, tally_passage piped)
{
    const tally_libsvm *o = s->options;
    table *t = s->inner = calloc(1, sizeof *t);
    const bool known = s->schema && *s->schema;

    if (!t) return TALLY_FAIL(MEMORY, "no memory for %s", o->train);
    if (known) TALLY_TRY(tally_sparse_parse(&t->schema, s->schema));
    TALLY_TRY(read_splits(s, piped));
    TALLY_TRY(find_features(t, o, known));
    if (!s->unlabelled || !known) TALLY_TRY(find_labels(t, o, known));
    s->features = t->schema.features;
    s->classes =
        t->schema.target.kind == TALLY_NUMBER ? 1 : t->schema.target.words.count;
    const int scale = known ? TALLY_TABLE_NONE : choose_scale(t, o->scale);
    const bool is_too_wide = !known && scale == TALLY_TABLE_NONE && scale != o->scale;

    if (scale != TALLY_TABLE_NONE)
        TALLY_TRY(tally_sparse_scale_learn(&t->schema, &t->of[TALLY_TRAIN], scale));
    TALLY_TRY(scale_zeros(t));
    if (known || !s->schema) summarize(s, is_too_wide);
    if (!s->schema && o->regression == TALLY_REGRESSION_AUTO)
        warn_of_counts(s, &t->schema.target.words);
    for (size_t i = o->test && strcmp(o->train, o->test) == 0; i < 3; i++)
        TALLY_TRY(check_split(s, &t->of[i]));
    return write_schema(s);
}

void tally_table_close(tally_source *s)
{
    table *t = s->inner;

    if (!t) return;
    for (size_t i = 0; i < 3; i++)
        tally_input_close(&t->of[i].input);
    tally_sparse_schema_close(&t->schema);
    tally_example_files_close(&t->files);
    tally_stream_close(&t->piped);
    free(t->zero);
    free(t);
    s->inner = NULL;
}

/* predict.c — predictions for a batch of samples.
 *
 *     raw inputs -> features, as in training -> logits -> probabilities, or the target
 *
 * Inputs are doubles, so that a column with a large mean keeps its digits until it is
 * normalized. */

#include "api/inference/inference.h"
#include "base/allocation.h"
#include "base/file.h"
#include "base/scalar.h"
#include "data/tabular/features/encoding.h"
#include "kernels/vector/elementary.h"
#include "model/model.h"

#include <math.h>
#include <string.h>

size_t tally_inference_batch(const tally_source *s)
{
    enum { MAX_SAMPLES = 1024, MAX_VALUES = 1 << 24 };

    return tally_min(tally_max(MAX_VALUES / tally_max(s->features, 1), 1), MAX_SAMPLES);
}

/* ---- features to predictions ---- */

tally_status tally_inference_check_predicts(const tally_inference *m)
{
    if (m->heads.kind != TALLY_HEADS_EPISODES) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "%s holds meta-learned initial weights for %zu-way tasks, which "
                      "predict nothing before adaptation: tally eval scores them, and "
                      "tally train --init-from adapts them to a task",
                      m->path, m->heads.classes);
}

static tally_status predict_tasks(tally_inference *m, const tally_real *x, size_t count,
                                  tally_real *y, size_t *best)
{
    const size_t classes = m->source.classes, outputs = m->heads.source.classes;
    TALLY_SCOPED tally_real *z = tally_allocate(count * outputs, sizeof *z);

    if (!z) return TALLY_FAIL(MEMORY, "no memory for the logits of %zu samples", count);
    TALLY_TRY(tally_logits_compute(&m->logits, m->weights.w, x, count, z));
    for (size_t i = 0; i < count; i++) {
        size_t top = tally_output_heads_decode(
            &m->heads, m->run.options->loss, z + i * outputs, classes, y + i * classes);

        if (best) best[i] = top;
    }
    return TALLY_OK;
}

static void decode_logits(const tally_inference *m, size_t count, tally_real *y,
                          size_t *best)
{
    const size_t classes = m->source.classes;

    for (size_t i = 0; i < count; i++, y += classes) {
        size_t top =
            classes > 1 ? tally_probabilities(m->run.options->loss, y, classes) : 0;

        if (best) best[i] = top;
    }
}

bool tally_inference_takes_sparse(const tally_inference *m)
{
    return m->heads.kind != TALLY_HEADS_TASKS && m->source.labels <= 1 &&
           tally_net_takes_sparse(tally_net_of(&m->logits.net));
}

tally_status tally_inference_predict_sparse(tally_inference *m,
                                            const tally_sparse_batch *x, tally_real *y,
                                            size_t *best)
{
    TALLY_TRY(tally_logits_compute_sparse(&m->logits, m->weights.w, x, y));
    decode_logits(m, x->count, y, best);
    return TALLY_OK;
}

tally_status tally_inference_predict_features(tally_inference *m, const tally_real *x,
                                              size_t count, tally_real *y, size_t *best)
{
    const size_t labels = m->source.labels ? m->source.labels : 1;

    if (m->heads.kind == TALLY_HEADS_TASKS && labels == 1)
        return predict_tasks(m, x, count, y, best);
    TALLY_TRY(tally_logits_compute(&m->logits, m->weights.w, x, count, y));
    decode_logits(m, count * labels, y, best);
    return TALLY_OK;
}

/* ---- raw inputs to features ---- */

static tally_status refuse_value(const tally_inference *m, size_t sample, size_t i,
                                 double value, const char *expected)
{
    if (i < m->info.column_count && *m->columns[i].name)
        return TALLY_FAIL(FORMAT, "sample %zu has %g in column %s; expected %s", sample,
                          value, m->columns[i].name, expected);
    return TALLY_FAIL(FORMAT, "sample %zu has %g at index %zu; expected %s", sample,
                      value, i, expected);
}

static bool is_index(double value, size_t count)
{
    return value >= -1 && value < (double)count && !(floor(value) < value);
}

static const char finite_number[] = "a number that is finite after normalization";

static tally_status encode_row(const tally_inference *m, size_t sample, const double *x,
                               tally_feature_writer w)
{
    for (size_t i = 0; i < m->info.column_count; i++) {
        const tally_column *c = m->encoding[i].column;
        const double value = isnan(x[i]) ? m->encoding[i].missing : x[i];

        if (c->kind == TALLY_NUMBER) {
            if (!isfinite(tally_column_scale(c, value)))
                return refuse_value(m, sample, i, x[i], finite_number);
            tally_encode_number(&w, c, x[i]);
        } else {
            if (!is_index(value, m->columns[i].category_count) &&
                islessgreater(value, m->encoding[i].missing))
                return refuse_value(m, sample, i, x[i],
                                    "the index of a category, or -1");
            tally_encode_category(&w, c, (int32_t)value);
        }
    }
    return TALLY_OK;
}

static tally_real scale_input(const tally_inference *m, size_t i, double x)
{
    if (!m->encoding) return (tally_real)x;
    const double z = (x - m->encoding[i].from) / m->encoding[i].by;

    return (tally_real)(m->encoding[i].asinh ? tally_math_asinh(z) : z);
}

static tally_status encode(const tally_inference *m, size_t sample, const double *x,
                           tally_real *features)
{
    if (m->info.column_count)
        return encode_row(m, sample, x, (tally_feature_writer){.dense = features});
    for (size_t i = 0; i < m->info.input.size; i++) {
        features[i] = scale_input(m, i, x[i]);
        if (!isfinite(features[i]))
            return refuse_value(m, sample, i, x[i], finite_number);
    }
    return TALLY_OK;
}

static tally_status predict_sparse_rows(tally_inference *m, const double *x,
                                        size_t count, tally_real *y)
{
    enum { BATCH = 1024 };

    __attribute__((cleanup(tally_sparse_batch_close))) tally_sparse_batch rows = {0};

    for (size_t first = 0; first < count; first += BATCH) {
        const size_t n = tally_min(count - first, BATCH);

        TALLY_TRY(tally_sparse_batch_begin(&rows, n));
        TALLY_TRY(
            tally_sparse_batch_reserve(&rows, n * tally_schema_entries(&m->table)));
        for (size_t i = first; i < first + n; i++) {
            TALLY_TRY(encode_row(m, i, x + i * m->info.input.size,
                                 (tally_feature_writer){.sparse = &rows}));
            tally_sparse_batch_end_sample(&rows);
        }
        TALLY_TRY(tally_inference_predict_sparse(
            m, &rows, y + first * m->info.output.size, NULL));
    }
    return TALLY_OK;
}

static tally_status predict_dense(tally_inference *m, const double *x, size_t count,
                                  tally_real *y)
{
    const size_t batch = tally_min(count, tally_inference_batch(&m->source));
    TALLY_SCOPED tally_real *features =
        tally_allocate(batch * m->source.features, sizeof *features);

    if (!features) return TALLY_FAIL(MEMORY, "no memory for %zu samples", batch);
    for (size_t first = 0; first < count; first += batch) {
        const size_t n = tally_min(count - first, batch);

        for (size_t i = 0; i < n; i++)
            TALLY_TRY(encode(m, first + i, x + (first + i) * m->info.input.size,
                             features + i * m->source.features));
        TALLY_TRY(tally_inference_predict_features(
            m, features, n, y + first * m->info.output.size, NULL));
    }
    return TALLY_OK;
}

static void unscale_targets(const tally_inference *m, size_t count, tally_real *y)
{
    const tally_column *target = &m->table.target;

    for (size_t i = 0; target->kind == TALLY_NUMBER && i < count; i++)
        y[i] = (tally_real)((double)y[i] * target->by + target->from);
}

tally_status tally_inference_predict(tally_inference *m, const double *x, size_t count,
                                     tally_real *y)
{
    TALLY_TRY(tally_inference_check_predicts(m));
    TALLY_TRY(tally_inference_check_encoding(m));
    if (count == 0) return TALLY_OK;
    TALLY_TRY(m->info.column_count && tally_inference_takes_sparse(m)
                  ? predict_sparse_rows(m, x, count, y)
                  : predict_dense(m, x, count, y));
    unscale_targets(m, count, y);
    return TALLY_OK;
}

/* ---- sparse raw inputs ---- */

typedef struct csr {
    const size_t *start;
    const uint32_t *index;
    const double *value;
} csr;

/* Whether a zero stays zero on its way to the network. */
static bool stays_sparse(const tally_inference *m)
{
    if (m->info.column_count || !tally_inference_takes_sparse(m)) return false;
    for (size_t i = 0; m->encoding && i < m->info.input.size; i++)
        if (fabs(m->encoding[i].from) > 0) return false;
    return true;
}

static tally_status predict_entries(tally_inference *m, csr x, size_t first, size_t n,
                                    tally_real *y)
{
    __attribute__((cleanup(tally_sparse_batch_close))) tally_sparse_batch rows = {0};

    TALLY_TRY(tally_sparse_batch_begin(&rows, n));
    TALLY_TRY(tally_sparse_batch_reserve(&rows, x.start[first + n] - x.start[first]));
    for (size_t i = first; i < first + n; i++) {
        for (size_t k = x.start[i]; k < x.start[i + 1]; k++) {
            const tally_real value = scale_input(m, x.index[k], x.value[k]);

            if (!isfinite(value))
                return refuse_value(m, i, x.index[k], x.value[k], finite_number);
            tally_sparse_batch_add(&rows, x.index[k], value);
        }
        tally_sparse_batch_end_sample(&rows);
    }
    TALLY_TRY(tally_inference_predict_sparse(m, &rows, y, NULL));
    unscale_targets(m, n, y);
    return TALLY_OK;
}

static tally_status predict_expanded(tally_inference *m, csr x, size_t first, size_t n,
                                     tally_real *y)
{
    TALLY_SCOPED double *dense = tally_allocate(n * m->info.input.size, sizeof *dense);

    if (!dense) return TALLY_FAIL(MEMORY, "no memory for %zu samples", n);
    for (size_t i = 0; i < n; i++)
        for (size_t k = x.start[first + i]; k < x.start[first + i + 1]; k++)
            dense[i * m->info.input.size + x.index[k]] += x.value[k];
    return tally_inference_predict(m, dense, n, y);
}

tally_status tally_inference_predict_csr(tally_inference *m, const size_t *start,
                                         const uint32_t *index, const double *value,
                                         size_t count, tally_real *y)
{
    const size_t batch = tally_inference_batch(&m->source);
    const bool is_sparse = stays_sparse(m);

    TALLY_TRY(tally_inference_check_predicts(m));
    TALLY_TRY(tally_inference_check_encoding(m));
    for (size_t i = 0; i < count; i++) {
        if (start[i + 1] < start[i])
            return TALLY_FAIL(FORMAT, "sample %zu ends before it starts", i);
        for (size_t k = start[i]; k < start[i + 1]; k++)
            if (index[k] >= m->info.input.size)
                return TALLY_FAIL(FORMAT,
                                  "sample %zu has the index %u; expected less than %zu",
                                  i, index[k], m->info.input.size);
    }
    for (size_t first = 0; first < count; first += batch)
        TALLY_TRY((is_sparse ? predict_entries : predict_expanded)(
            m, (csr){start, index, value}, first, tally_min(count - first, batch),
            y + first * m->info.output.size));
    return TALLY_OK;
}

/* ---- texts to raw inputs ---- */

static tally_status open_text_encoder(tally_inference *m)
{
    __attribute__((cleanup(tally_text_schema_close))) tally_text_schema schema = {0};
    TALLY_SCOPED char *text = json_dumps(m->schema, JSON_COMPACT);
    char folder[TALLY_PATH_MOST];

    if (!text) return TALLY_FAIL(MEMORY, "no memory for a schema");
    TALLY_TRY(tally_text_schema_parse(&schema, text));
    TALLY_TRY(tally_model_folder(m->run.options->model, folder));
    const tally_status status =
        tally_text_encoder_open(&m->text_encoder, folder, &schema);

    if (!status) return TALLY_OK;
    tally_text_encoder_close(&m->text_encoder);
    m->text_encoder = (tally_text_encoder){0};
    return status;
}

static tally_status encode_texts(tally_inference *m, const char *first,
                                 const char *second, double *x)
{
    const tally_cell a = {first, (uint32_t)strnlen(first, INT32_MAX)},
                     b = {second, second ? (uint32_t)strnlen(second, INT32_MAX) : 0};
    TALLY_SCOPED_STRBUF tokens = {0};

    TALLY_TRY(tally_text_encoder_run(&m->text_encoder, (tally_cell[]){a, b},
                                     second ? 2 : 1, &tokens));
    for (size_t k = 0; k < m->source.features; k++)
        x[k] =
            k < tokens.n / sizeof(uint32_t) ? ((const uint32_t *)tokens.at)[k] : -1.0;
    return TALLY_OK;
}

tally_status tally_inference_predict_texts(tally_inference *m, const char *const *texts,
                                           const char *const *second, size_t count,
                                           tally_real *y)
{
    const size_t batch = tally_min(count, tally_inference_batch(&m->source)),
                 width = m->source.features;

    if (m->kind != TALLY_INPUT_LABELED_TEXT)
        return TALLY_FAIL(OPTION, "%s is not a text classifier", m->path);
    if (count == 0) return TALLY_OK;
    if (json_array_size(json_object_get(m->schema, "texts")) == (second ? 1 : 2))
        return TALLY_FAIL(OPTION, "%s was trained on %s", m->path,
                          second ? "single texts, not pairs" : "pairs of texts");
    if (!m->text_encoder.length) TALLY_TRY(open_text_encoder(m));
    TALLY_SCOPED double *x = tally_allocate(batch * width, sizeof *x);

    if (!x) return TALLY_FAIL(MEMORY, "no memory for %zu texts", batch);
    for (size_t first = 0; first < count; first += batch) {
        const size_t n = tally_min(count - first, batch);

        for (size_t i = 0; i < n; i++)
            TALLY_TRY(encode_texts(m, texts[first + i],
                                   second ? second[first + i] : NULL, x + i * width));
        TALLY_TRY(tally_inference_predict(m, x, n, y + first * m->info.output.size));
    }
    return TALLY_OK;
}

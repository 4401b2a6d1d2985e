/* info.c — the inputs and outputs of a trained model: shapes, names and normalization. */

#include "api/inference/inference.h"
#include "base/declaration.h"
#include "data/tabular/features/categories.h"
#include "model/tuning/tuning.h"
#include "run/evaluation.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- normalization ---- */

/* Value i of an array, or the one number that holds for all features. */
static double number_at(const json_t *json, size_t i, double otherwise)
{
    const json_t *x = json_is_array(json) ? json_array_get(json, i) : json;

    return x ? json_number_value(x) : otherwise;
}

static tally_status encode_numbers(tally_inference *m)
{
    const json_t *from = json_object_get(m->schema, "from"),
                 *by = json_object_get(m->schema, "by"),
                 *mean = json_object_get(m->schema, "mean"),
                 *tails = json_object_get(m->schema, "asinh");
    const size_t count = m->source.features;

    if (!by) return TALLY_OK;
    m->encoding = calloc(count + 1, sizeof *m->encoding);
    if (!m->encoding) return TALLY_FAIL(MEMORY, "no memory for %zu features", count);
    for (size_t i = 0; i < count; i++) {
        tally_input_encoding *e = &m->encoding[i];

        e->by = number_at(by, i, 1);
        e->from = number_at(from, i, 0) + e->by * number_at(mean, i, 0);
        e->missing = (double)NAN;
    }
    for (size_t k = 0; k < json_array_size(tails); k++) {
        const size_t i = (size_t)json_integer_value(json_array_get(tails, k));

        if (i < count) m->encoding[i].asinh = true;
    }
    return TALLY_OK;
}

static tally_status encode_columns(tally_inference *m)
{
    size_t used = 0;

    m->encoding = calloc(m->table.count + 1, sizeof *m->encoding);
    m->columns = calloc(m->table.count + 1, sizeof *m->columns);
    if (!m->encoding || !m->columns)
        return TALLY_FAIL(MEMORY, "no memory for %zu columns", m->table.count);
    for (size_t i = 0; i < m->table.count; i++) {
        const tally_column *c = &m->table.column[i];
        const bool numeric = c->kind == TALLY_NUMBER;

        if (c->kind == TALLY_IGNORED) continue;
        m->encoding[used] =
            numeric
                ? (tally_input_encoding){c->from, c->by, c->empty, NULL, c->asinh, c}
                : (tally_input_encoding){0, 1, tally_category_of_missing(c), &c->words,
                                         .column = c};
        m->columns[used++] = (tally_inference_column){
            c->name, numeric                                        ? 0
                     : tally_column_is_hashed(c) || !c->words.count ? c->buckets
                                                                    : c->words.count};
    }
    m->info.column_count = used;
    m->info.columns = m->columns;
    return TALLY_OK;
}

/* The limit lets years pass.  Dates are whole hours, and levels are defined by their float. */
bool tally_column_needs_float64(const tally_column *c)
{
    const double max_error = 0x1p-12 * c->by;

    return c->kind == TALLY_NUMBER && !c->date.order && !c->has_levels &&
           exp2(logb(c->from) - FLT_MANT_DIG) > max_error;
}

bool tally_inference_needs_float64(const tally_inference *m)
{
    for (size_t i = 0; i < m->info.column_count; i++)
        if (tally_column_needs_float64(m->encoding[i].column)) return true;
    return false;
}

tally_status tally_inference_check_encoding(const tally_inference *m)
{
    if (m->schema || !tally_spec_provides(&tally_source_family, m->run.options->data,
                                          "sparse_features"))
        return TALLY_OK;
    return TALLY_FAIL(
        UNSUPPORTED,
        "the run does not record how its %zu features were scaled, so raw "
        "features cannot be scaled for it: train with scale=none",
        m->source.features);
}

/* ---- shapes ---- */

static tally_inference_array vector(const char *name, size_t size)
{
    return (tally_inference_array){name, 1, {size}, size};
}

static tally_inference_array describe_input(const tally_inference *m)
{
    const tally_source *s = &m->source;
    const char *name = m->kind == TALLY_INPUT_IMAGE ? "pixels" : "features";

    if (m->kind == TALLY_INPUT_TABLE) return vector("columns", m->info.column_count);
    if (m->kind >= TALLY_INPUT_TEXT) return vector("tokens", s->features);
    if (s->shape[0] == 0) return vector(name, s->features);
    return (tally_inference_array){
        name, 3, {s->shape[0], s->shape[1], s->shape[2]},
          s->features
    };
}

static tally_inference_array describe_output(const tally_source *s)
{
    const char *name = s->classes == 1 ? "prediction" : "probabilities";

    if (s->labels <= 1) return vector(name, s->classes);
    return (tally_inference_array){
        name, 2, {s->labels, s->classes},
          s->labels * s->classes
    };
}

/* ---- names ---- */

/* Writes the classes, then the categories of each column, with a NUL after each name. */
static bool print_names(const tally_inference *m, tally_strbuf *to)
{
    const bool is_text = m->kind == TALLY_INPUT_TEXT;
    json_auto_t *classes =
        tally_class_names(m->schema, is_text ? 0 : m->info.class_count);

    for (size_t i = 0; i < m->info.class_count; i++) {
        const tally_passage text =
            is_text ? tally_token_text(&m->tokens, (uint32_t)i)
                    : tally_passage_of(json_string_value(json_array_get(classes, i)));

        if (text.n) tally_strbuf_add(to, text.at, strnlen(text.at, text.n));
        tally_strbuf_add(to, "", 1);
    }
    for (size_t k = 0; k < m->info.column_count; k++)
        for (size_t i = 0; i < m->columns[k].category_count; i++) {
            char name[TALLY_WORD_MOST];

            *name = '\0';
            if (i < m->encoding[k].categories->count)
                tally_labels_name(m->encoding[k].categories, i, name);
            tally_strbuf_add(to, name, strlen(name) + 1);
        }
    return !to->failed && (is_text || json_array_size(classes) == m->info.class_count);
}

static tally_status collect_names(tally_inference *m)
{
    size_t count = m->info.class_count;
    tally_strbuf text = {0};
    const bool complete = print_names(m, &text);

    for (size_t k = 0; k < m->info.column_count; k++)
        count += m->columns[k].category_count;
    m->names = calloc(count + 1, sizeof *m->names);
    m->name_text = text.at;
    if (!complete || !m->names)
        return TALLY_FAIL(MEMORY, "no memory for %zu names", count);
    for (size_t i = 0; i < count; i++)
        m->names[i] = i ? strchr(m->names[i - 1], '\0') + 1 : m->name_text;
    m->info.classes = m->names;
    for (size_t k = 0, next = m->info.class_count; k < m->info.column_count; k++) {
        m->columns[k].categories = m->names + next;
        next += m->columns[k].category_count;
    }
    return TALLY_OK;
}

/* ---- all of it ---- */

/* The flat vector lacks the frozen tensors. */
static uint64_t count_parameters(const tally_objective *f)
{
    const tally_net *net = tally_tuned_net(f);
    uint64_t count = f->layout.length;

    for (size_t i = 0; net && i < net->layout->count; i++)
        if (net_is_frozen(net, i))
            count += tally_shape_values(&net->tuning->tensors[i].frozen.shape);
    return count;
}

tally_status tally_inference_fill_info(tally_inference *m)
{
    TALLY_TRY(m->kind == TALLY_INPUT_TABLE ? encode_columns(m) : encode_numbers(m));
    m->info.input = describe_input(m);
    m->info.output = describe_output(&m->source);
    m->info.class_count = m->source.classes > 1 ? m->source.classes : 0;
    m->info.parameters = count_parameters(&m->logits.net);
    m->info.step = m->weights.step;
    return collect_names(m);
}

const tally_inference_info *tally_inference_get_info(const tally_inference *model)
{
    return &model->info;
}

int32_t tally_inference_category(const tally_inference *model, size_t column,
                                 const char *text)
{
    double level;

    if (column >= model->info.column_count) return -1;
    /* The input of a number with levels is the number, also for a program that takes it for a category. */
    if (model->encoding[column].column->has_levels &&
        tally_inference_number(model, column, text, &level) && fabs(level) < INT32_MAX)
        return (int32_t)lrint(level);
    if (!model->encoding[column].categories) return -1;
    const tally_cell cell = {text, (uint32_t)strnlen(text, TALLY_WORD_MOST)};
    char word[TALLY_WORD_MOST];

    if (!model->table.exact && tally_cell_text(&cell, word)) text = word;
    return tally_category_find(model->encoding[column].column, text);
}

bool tally_inference_number(const tally_inference *model, size_t column,
                            const char *text, double *value)
{
    char word[2 * TALLY_WORD_MOST] = "", unit[TALLY_UNIT_MOST];
    tally_cell cell = {text, (uint32_t)strnlen(text, TALLY_WORD_MOST)};

    if (column >= model->info.column_count || !tally_cell_text(&cell, word))
        return false;
    const tally_column *c = model->encoding[column].column;

    cell = (tally_cell){word, (uint32_t)strlen(word)};
    if (tally_cell_quantity(&cell, (char)(c->mark ? c->mark : '.'), value, unit))
        return !*unit || strcmp(unit, c->unit) == 0;
    *value = (double)NAN;
    return tally_cell_is_missing(&cell, &(tally_notation){0});
}

const char *tally_inference_schema(tally_inference *model)
{
    if (model->schema_text) return model->schema_text;
    json_auto_t *schema = json_copy(model->schema);

    if (tally_inference_needs_float64(model))
        json_object_set_new(schema, "onnx_input", json_string("float64"));
    model->schema_text = json_dumps(schema, JSON_COMPACT);
    return model->schema_text;
}

double tally_inference_date(const tally_inference *model, size_t column,
                            const char *text)
{
    if (column >= model->info.column_count) return (double)NAN;
    const tally_date_column *d = &model->encoding[column].column->date;
    const tally_cell cell = {text, (uint32_t)strnlen(text, TALLY_WORD_MOST)};
    double hours = (double)NAN;
    tally_time t[TALLY_DATE_ORDERS];

    if (d->order &&
        tally_date_scan(&cell, model->table.has_numeric_dates, t) >> d->order & 1)
        tally_date_hours(d, t[d->order], &hours);
    return hours;
}

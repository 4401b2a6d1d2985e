/* model.c — a trained model as a file in the format ONNX.
 *
 *     pixels, columns, features or tokens, as `tally predict` reads them
 *       -> scaled as in training -> layers -> probabilities, or the number that is predicted
 *
 * A column of words is the number of its word, from 0.  Metadata: "classes", "schema" and
 * "tally", as in weights.c. */

#include "tools/export/model.h"

#include "model/net.h"
#include "run/checkpoint/description.h"
#include "tools/export/layers.h"
#include "tools/export/weights.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* ---- what comes in ---- */

/* An input x becomes (x - from) / by. */
typedef struct unit {
    double from, by;
} unit;

static bool fits_float(double x)
{
    return fabs(x) <= (double)FLT_MAX;
}

/* x <- (x - from) factor + rest.  `rest` makes up for the rounding of `from` to 32 bits, which
 * is large beside the deviation of a column such as a year. */
static tally_status scale(onnx_graph *g, const unit *units, size_t count, onnx_value *x)
{
    for (size_t i = 0; i < count; i++)
        if (!fits_float(units[i].from) || !fits_float(units[i].by) ||
            !fits_float(1 / units[i].by))
            return TALLY_FAIL(
                UNSUPPORTED,
                "input %zu is scaled as (x - %g) / %g, beyond the range of "
                "the 32-bit floats in an ONNX file",
                i + 1, units[i].from, units[i].by);

    float *from = calloc(3 * count + 1, sizeof *from);
    if (!from) return TALLY_FAIL(MEMORY, "no memory for %zu features", count);
    float *factor = from + count, *rest = factor + count;

    for (size_t i = 0; i < count; i++) {
        from[i] = (float)units[i].from;
        factor[i] = (float)(1 / units[i].by);
        rest[i] = (float)(((double)from[i] - units[i].from) / units[i].by);
    }
    *x = onnx_binary(g, "Sub", *x, onnx_constant(g, NULL, 1, &count, from));
    *x = onnx_binary(g, "Mul", *x, onnx_constant(g, NULL, 1, &count, factor));
    *x = onnx_binary(g, "Add", *x, onnx_constant(g, NULL, 1, &count, rest));
    free(from);
    return TALLY_OK;
}

/* A number or a list of numbers, one a feature. */
static double number_at(const json_t *json, size_t i, double otherwise)
{
    const json_t *x = json_is_array(json) ? json_array_get(json, i) : json;

    return x ? json_number_value(x) : otherwise;
}

static tally_status read_numbers(const export_saved *s, onnx_graph *g, onnx_value *x)
{
    const json_t *from = json_object_get(s->schema, "from"),
                 *by = json_object_get(s->schema, "by"),
                 *mean = json_object_get(s->schema, "mean");
    size_t count = s->source.features;

    if (!by) return TALLY_OK;
    unit *units = calloc(count + 1, sizeof *units);
    if (!units) return TALLY_FAIL(MEMORY, "no memory for %zu features", count);
    for (size_t i = 0; i < count; i++) {
        units[i].by = number_at(by, i, 1);
        units[i].from = number_at(from, i, 0) + units[i].by * number_at(mean, i, 0);
    }
    tally_status status = scale(g, units, count, x);
    free(units);
    return status;
}

/* ---- columns ---- */

static size_t count_columns(const tally_schema *t)
{
    size_t count = 0;

    for (size_t i = 0; i < t->count; i++)
        count += t->column[i].kind != TALLY_IGNORED;
    return count;
}

/* From columns to features, of which a word that is there is 0 and others are further. */
static onnx_value spread(const export_saved *s, onnx_graph *g, onnx_value x)
{
    size_t columns = count_columns(&s->table), features = s->source.features;
    float *of = calloc((columns + 3) * features, sizeof *of);
    size_t column = 0, at = 0;

    if (!of) {
        g->constants.failed = true;
        return x;
    }
    float *less = of + columns * features, *is_word = less + features,
          *is_number = is_word + features;

    for (size_t i = 0; i < s->table.count; i++) {
        const tally_column *c = &s->table.column[i];
        size_t n = c->kind == TALLY_CATEGORY ? c->words.count : 1;

        if (c->kind == TALLY_IGNORED) continue;
        for (size_t k = 0; k < n; k++, at++) {
            of[at * columns + column] = 1;
            less[at] = -(float)k;
            *(c->kind == TALLY_CATEGORY ? &is_word[at] : &is_number[at]) = 1;
        }
        column++;
    }
    const size_t shape[] = {features, columns};
    onnx_value which = onnx_constant(g, NULL, 2, shape, of),
               first = onnx_constant(g, NULL, 1, &features, less);
    x = onnx_affine(g, x, which, &first);
    onnx_value word =
        onnx_binary(g, "Mul", onnx_unary(g, "Abs", x), onnx_scalar(g, -1));
    word = onnx_unary(g, "Relu", onnx_binary(g, "Add", word, onnx_scalar(g, 1)));
    word = onnx_binary(g, "Mul", word, onnx_constant(g, NULL, 1, &features, is_word));
    x = onnx_binary(g, "Mul", x, onnx_constant(g, NULL, 1, &features, is_number));
    free(of);
    return onnx_binary(g, "Add", x, word);
}

static tally_status read_columns(const export_saved *s, onnx_graph *g, onnx_value *x)
{
    size_t columns = count_columns(&s->table), at = 0;
    unit *units = calloc(columns + 1, sizeof *units);
    bool has_words = false;

    if (!units) return TALLY_FAIL(MEMORY, "no memory for %zu columns", columns);
    for (size_t i = 0; i < s->table.count; i++) {
        const tally_column *c = &s->table.column[i];

        if (c->kind == TALLY_IGNORED) continue;
        units[at++] = c->kind == TALLY_NUMBER ? (unit){c->from, c->by} : (unit){0, 1};
        has_words |= c->kind == TALLY_CATEGORY;
    }
    tally_status status = scale(g, units, columns, x);
    free(units);
    if (!status && has_words) *x = spread(s, g, *x);
    return status;
}

/* Pictures come as channels × height × width, and are laid flat to be scaled. */
static tally_status read_input(const export_saved *s, const tally_net *net,
                               onnx_graph *g, onnx_value *x)
{
    static const char *const names[] = {"features", "columns", "pixels", "features",
                                        "tokens"};
    const size_t *shape = s->source.shape;
    bool pictures = shape[0] > 0, seen = net->samples.count == 4;
    size_t width =
        s->samples == EXPORT_TABLE ? count_columns(&s->table) : s->source.features;

    *x = onnx_input(g, names[s->samples], pictures ? 3 : 1, pictures ? shape : &width);
    if (pictures) *x = onnx_reshape(g, *x, 2, (int64_t[]){-1, (int64_t)width});
    if (s->samples == EXPORT_TABLE)
        TALLY_TRY(read_columns(s, g, x));
    else
        TALLY_TRY(read_numbers(s, g, x));
    if (seen)
        *x = onnx_reshape(g, *x, 4,
                          (int64_t[]){-1, (int64_t)net->samples.size[3],
                                      (int64_t)net->samples.size[1],
                                      (int64_t)net->samples.size[2]});
    return TALLY_OK;
}

/* ---- layers ---- */

static tally_status write_layers(const export_saved *s, onnx_graph *g, onnx_value *x)
{
    size_t count;
    const tally_layer *l = tally_net_layers(&s->model, &count);
    export_tensors t = {0};
    onnx_value *y = calloc(count + 1, sizeof *y);
    tally_status status = tally_torch_open(&t.model, &s->what, &s->model);

    t.written = calloc(t.model.count + 1, sizeof *t.written);
    if (!status && (!y || !t.written))
        status = TALLY_FAIL(MEMORY, "no memory for %zu layers", count);
    if (y) y[0] = *x;
    for (size_t i = 0; !status && y && i < count; i++) {
        g->who = l[i].name;
        status = export_layer_write(
            &(export_layer){g, &l[i], &t, y[l[i].reads[0]], y[l[i].reads[1]]},
            &y[i + 1]);
    }
    if (!status && y) *x = export_flat(g, y[count], &l[count - 1].to);
    free(t.written);
    tally_torch_close(&t.model);
    free(y);
    return status;
}

/* ---- what comes out ---- */

/* As tally_answers_weigh has it. */
static onnx_value weigh(const export_saved *s, onnx_graph *g, onnx_value x)
{
    const onnx_attribute last[] = {onnx_int("axis", 1), {0}};

    if (strncmp(s->run.options->loss, "squared", 7) != 0)
        return onnx_apply(g, "Softmax", 1, &x, last);
    return onnx_apply(g, "Clip", 3,
                      (onnx_value[]){x, onnx_scalar(g, 0), onnx_scalar(g, 1)}, NULL);
}

/* In the unit of the column that is predicted. */
static onnx_value predict(const export_saved *s, onnx_graph *g, onnx_value x)
{
    const tally_column *target = &s->table.target;

    if (s->samples != EXPORT_TABLE) return x;
    x = onnx_binary(g, "Mul", x, onnx_scalar(g, target->by));
    return onnx_binary(g, "Add", x, onnx_scalar(g, target->from));
}

static void write_output(const export_saved *s, onnx_graph *g, onnx_value x)
{
    const size_t shape[] = {s->heads.count > 1 ? s->heads.count : s->source.labels,
                            s->heads.classes};
    bool text = shape[0] > 1;

    g->who = "output";
    if (text) x = onnx_reshape(g, x, 2, (int64_t[]){-1, (int64_t)shape[1]});
    if (shape[1] == 1)
        onnx_output(g, predict(s, g, x), "prediction", 1, shape + 1);
    else
        onnx_output(g, weigh(s, g, x), "probabilities", text ? 2 : 1, shape + !text);
}

/* ---- the file ---- */

static tally_status write_file(const export_saved *s, onnx_graph *g, const char *path)
{
    char *classes = s->classes ? json_dumps(s->classes, JSON_COMPACT) : strdup("[]");
    char *schema = s->schema ? json_dumps(s->schema, JSON_COMPACT) : strdup("{}");
    char *description = NULL;
    tally_status status = export_describe(s, &description);
    const char *const metadata[] = {
        "classes", classes, "schema", schema, TALLY_DESCRIPTION_KEY, description, NULL};

    if (!status && (!classes || !schema))
        status = TALLY_FAIL(MEMORY, "no memory for the metadata");
    if (!status) status = onnx_write(g, path, metadata);
    free(description);
    free(schema);
    free(classes);
    return status;
}

/* The file would take other inputs, or give other outputs, than the run. */
static tally_status check_units(const export_saved *s)
{
    const tally_column *target = &s->table.target;

    if (!s->schema && strcmp(s->source.ops->about.name, "libsvm") == 0)
        return TALLY_FAIL(
            UNSUPPORTED,
            "the run does not record how its %zu features were scaled, so "
            "an ONNX file cannot scale them: train with scale=none",
            s->source.features);
    if (!fits_float(target->from) || !fits_float(target->by))
        return TALLY_FAIL(
            UNSUPPORTED,
            "column %s is beyond the range of the 32-bit floats in an ONNX "
            "file",
            target->name);
    return TALLY_OK;
}

tally_status export_model(const export_saved *s, const char *path)
{
    TALLY_TRY(check_units(s));
    size_t count;
    const tally_layer *l = tally_net_layers(&s->model, &count);
    onnx_graph g = {.who = "input"};
    onnx_value x;
    tally_status status = read_input(s, l->net, &g, &x);

    if (!status) status = write_layers(s, &g, &x);
    if (!status) write_output(s, &g, x);
    if (!status) status = write_file(s, &g, path);
    onnx_close(&g);
    return status;
}

/* sparse_schema.c — the features, classes and scaling of sparse data, to and from JSON.
 *
 *     {"features": 123, "classes": [-1, 1], "from": [0.5, ...], "by": [0.2, ...]}
 *
 * "asinh" lists the features with extreme outliers, from 0.  A regression has "label", as in data/schema.c, and one class. */

#include "data/tabular/sparse_schema.h"

#include "tally/layout.h"

#include <jansson.h>
#include <stdlib.h>

static json_t *numbers_to_json(const double *x, size_t n)
{
    json_t *numbers = json_array();

    for (size_t i = 0; i < n; i++)
        json_array_append_new(numbers, json_real(x[i]));
    return numbers;
}

char *tally_sparse_print(const tally_sparse_schema *s)
{
    const tally_sparse_scale *scale = &s->scale;
    const tally_labels *classes = &s->target.words;
    const size_t features = s->features;

    if (scale->from && features > TALLY_SPARSE_SCALED) return NULL;
    json_t *labels = json_array();
    for (size_t i = 0; i < classes->count; i++)
        json_array_append_new(labels, json_real(classes->at[i].number));
    json_auto_t *json =
        json_pack("{s:I, s:o}", "features", (json_int_t)features, "classes", labels);
    if (json && s->target.kind == TALLY_NUMBER) {
        json_array_append_new(labels, json_real(0));
        json_object_set_new(json, "label", tally_column_to_json(&s->target));
    }
    if (s->zero_based) json_object_set_new(json, "zero_based", json_true());
    if (scale->from) {
        json_object_set_new(json, "from", numbers_to_json(scale->from, features));
        json_object_set_new(json, "by", numbers_to_json(scale->by, features));
        json_auto_t *tails = json_array();

        for (size_t i = 0; i < features; i++)
            if (scale->asinh[i])
                json_array_append_new(tails, json_integer((json_int_t)i));
        if (json_array_size(tails)) json_object_set(json, "asinh", tails);
    }
    return json_dumps(json, JSON_COMPACT);
}

tally_status tally_sparse_scale_open(tally_sparse_scale *s, size_t n)
{
    *s = (tally_sparse_scale){tally_allocate(n, sizeof *s->from),
                              tally_allocate(n, sizeof *s->by),
                              tally_allocate(n, sizeof *s->asinh)};
    return s->from && s->by && s->asinh
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory to scale %zu features", n);
}

static tally_status read_numbers(const json_t *json, size_t n, double *to)
{
    if (json_array_size(json) != n)
        return TALLY_FAIL(FORMAT, "schema: %zu numbers for %zu features",
                          json_array_size(json), n);
    for (size_t i = 0; i < n; i++)
        to[i] = json_number_value(json_array_get(json, i));
    return TALLY_OK;
}

static tally_status read_classes(const json_t *json, tally_labels *classes)
{
    *classes = (tally_labels){.closed = true};
    for (size_t i = 0; i < json_array_size(json); i++)
        TALLY_TRY(tally_labels_restore(classes, NULL,
                                       json_number_value(json_array_get(json, i))));
    return TALLY_OK;
}

tally_status tally_sparse_parse(tally_sparse_schema *s, const char *text)
{
    json_error_t error;
    json_auto_t *json = json_loads(text, 0, &error);
    json_int_t n = json_integer_value(json_object_get(json, "features"));
    const json_t *from = json_object_get(json, "from");
    const json_t *tails = json_object_get(json, "asinh");

    if (!json) return TALLY_FAIL(FORMAT, "schema: %s", error.text);
    if (n < 1 || n > INT32_MAX)
        return TALLY_FAIL(FORMAT, "the model was not trained on LIBSVM data");
    s->features = (size_t)n;
    s->zero_based = json_is_true(json_object_get(json, "zero_based"));
    s->target.kind = TALLY_CATEGORY;
    TALLY_TRY(json_object_get(json, "label")
                  ? tally_column_parse(&s->target, json_object_get(json, "label"))
                  : read_classes(json_object_get(json, "classes"), &s->target.words));
    if (!from) return TALLY_OK;
    TALLY_TRY(tally_sparse_scale_open(&s->scale, s->features));
    TALLY_TRY(read_numbers(from, s->features, s->scale.from));
    for (size_t i = 0; i < json_array_size(tails); i++) {
        const size_t feature = (size_t)json_integer_value(json_array_get(tails, i));

        if (feature >= s->features)
            return TALLY_FAIL(FORMAT, "schema: no feature %zu", feature);
        s->scale.asinh[feature] = true;
    }
    return read_numbers(json_object_get(json, "by"), s->features, s->scale.by);
}

void tally_sparse_schema_close(tally_sparse_schema *s)
{
    tally_column_close(&s->target);
    free(s->scale.from);
    free(s->scale.by);
    free(s->scale.asinh);
}

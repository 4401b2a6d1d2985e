/* sparse_schema.c — the features, classes and scaling of sparse data, to and from JSON.
 *
 *     {"features": 123, "classes": [-1, 1], "from": [0.5, ...], "by": [0.2, ...]} */

#include "data/tabular/sparse_schema.h"

#include "tally/layout.h"

#include <jansson.h>

static json_t *numbers_to_json(const double *x, size_t n)
{
    json_t *numbers = json_array();

    for (size_t i = 0; i < n; i++)
        json_array_append_new(numbers, json_real(x[i]));
    return numbers;
}

char *tally_sparse_print(size_t features, const tally_labels *classes,
                         const tally_sparse_scale *scale)
{
    if (scale->from && features > TALLY_SPARSE_SCALED) return NULL;
    json_t *labels = json_array();
    for (size_t i = 0; i < classes->count; i++)
        json_array_append_new(labels, json_real(classes->at[i].number));
    json_auto_t *json =
        json_pack("{s:I, s:o}", "features", (json_int_t)features, "classes", labels);
    if (scale->from) {
        json_object_set_new(json, "from", numbers_to_json(scale->from, features));
        json_object_set_new(json, "by", numbers_to_json(scale->by, features));
    }
    return json_dumps(json, JSON_COMPACT);
}

static tally_status read_numbers(const json_t *json, size_t n, double **to)
{
    *to = tally_allocate(n, sizeof **to);
    if (!*to) return TALLY_FAIL(MEMORY, "no memory for %zu features", n);
    if (json_array_size(json) != n)
        return TALLY_FAIL(FORMAT, "schema: %zu numbers for %zu features",
                          json_array_size(json), n);
    for (size_t i = 0; i < n; i++)
        (*to)[i] = json_number_value(json_array_get(json, i));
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

tally_status tally_sparse_parse(const char *text, size_t *features,
                                tally_labels *classes, tally_sparse_scale *scale)
{
    json_error_t error;
    json_auto_t *json = json_loads(text, 0, &error);
    json_int_t n = json_integer_value(json_object_get(json, "features"));
    const json_t *from = json_object_get(json, "from");

    if (!json) return TALLY_FAIL(FORMAT, "schema: %s", error.text);
    if (n < 1 || n > INT32_MAX)
        return TALLY_FAIL(FORMAT, "the model was not trained on LIBSVM data");
    *features = (size_t)n;
    TALLY_TRY(read_classes(json_object_get(json, "classes"), classes));
    if (!from) return TALLY_OK;
    TALLY_TRY(read_numbers(from, *features, &scale->from));
    return read_numbers(json_object_get(json, "by"), *features, &scale->by);
}

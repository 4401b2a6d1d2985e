/* model.c — a trained model as an ONNX file.
 *
 *     raw inputs -> normalization -> the network's graph -> probabilities, or the target
 *
 * The file computes what tally_inference_predict does, except that it gives the heads of a
 * multi-task model separately. */

#include "base/allocation.h"
#include "base/declaration.h"
#include "model/net.h"
#include "model/pretrained/pretrained.h"
#include "run/checkpoint/description.h"
#include "tools/export/columns.h"
#include "tools/export/export.h"
#include "tools/export/sparse.h"
#include "tools/export/translate.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- the input ---- */

static bool fits_float(double x)
{
    return fabs(x) <= (double)FLT_MAX;
}

/* The part of `from` that is subtracted in float64. */
static double offset_of(const tally_input_encoding *e)
{
    return e->column && tally_column_needs_float64(e->column) ? e->from : 0;
}

/* *x <- float64 columns without their offsets, which 32 bits then resolve. */
static tally_status float64_input(const tally_inference *m, onnx_graph *g,
                                  onnx_value *x)
{
    const tally_inference_array *in = &m->info.input;
    TALLY_SCOPED double *offset = tally_allocate(in->size, sizeof *offset);

    if (!offset) return TALLY_FAIL(MEMORY, "no memory for %zu columns", in->size);
    for (size_t i = 0; i < in->size; i++)
        offset[i] = offset_of(&m->encoding[i]);
    *x = onnx_input(g, in->name, ONNX_DOUBLE, in->dimensions, in->shape);
    *x = onnx_binary(g, "Sub", *x, onnx_doubles(g, in->size, offset));
    *x = onnx_cast(g, *x, ONNX_FLOAT);
    return TALLY_OK;
}

/* x <- (x - from) factor + rest.  `rest` corrects the rounding of `from` to 32 bits, which is
 * large compared with the standard deviation of a column such as a year. */
static tally_status normalize(onnx_graph *g, const tally_input_encoding *e,
                              size_t count, onnx_value *x)
{
    for (size_t i = 0; i < count; i++)
        if (!fits_float(e[i].from) || !fits_float(e[i].by) || !fits_float(1 / e[i].by))
            return TALLY_FAIL(
                UNSUPPORTED,
                "input %zu is scaled as (x - %g) / %g, beyond the range of "
                "the 32-bit floats in an ONNX file",
                i + 1, e[i].from, e[i].by);

    TALLY_SCOPED float *from = tally_allocate(3 * count + 1, sizeof *from);
    if (!from) return TALLY_FAIL(MEMORY, "no memory for %zu features", count);
    float *factor = from + count, *rest = factor + count;

    for (size_t i = 0; i < count; i++) {
        const double exact = e[i].from - offset_of(&e[i]);

        from[i] = (float)exact;
        factor[i] = (float)(1 / e[i].by);
        rest[i] = (float)(((double)from[i] - exact) / e[i].by);
    }
    *x = onnx_binary(g, "Sub", *x, onnx_constant(g, NULL, 1, &count, from));
    *x = onnx_binary(g, "Mul", *x, onnx_constant(g, NULL, 1, &count, factor));
    *x = onnx_binary(g, "Add", *x, onnx_constant(g, NULL, 1, &count, rest));
    return TALLY_OK;
}

/* x <- asinh(x) in the inputs that ask for it. */
static tally_status apply_asinh(onnx_graph *g, const tally_input_encoding *e,
                                size_t count, onnx_value *x)
{
    TALLY_SCOPED float *curved = tally_allocate(2 * count + 1, sizeof *curved);
    bool any = false;

    if (!curved) return TALLY_FAIL(MEMORY, "no memory for %zu features", count);
    float *linear = curved + count;

    for (size_t i = 0; i < count; i++) {
        (e[i].asinh ? curved : linear)[i] = 1;
        any |= e[i].asinh;
    }
    if (any) {
        onnx_value y = onnx_unary(g, "Asinh", *x);

        y = onnx_binary(g, "Mul", y, onnx_constant(g, NULL, 1, &count, curved));
        *x = onnx_binary(g, "Mul", *x, onnx_constant(g, NULL, 1, &count, linear));
        *x = onnx_binary(g, "Add", *x, y);
    }
    return TALLY_OK;
}

/* Columns to features.  A matrix copies each column to its features and subtracts the index
 * of each category; the one that gives 0 is the hot one. */
static tally_status one_hot(const tally_inference *m, onnx_graph *g, onnx_value *x)
{
    const size_t columns = m->info.column_count, features = m->source.features;
    TALLY_SCOPED float *copy = tally_allocate((columns + 3) * features, sizeof *copy);

    if (!copy) return TALLY_FAIL(MEMORY, "no memory for %zu features", features);
    float *shift = copy + columns * features, *is_category = shift + features,
          *is_number = is_category + features;

    for (size_t column = 0, at = 0; column < columns; column++) {
        const tally_labels *categories = m->encoding[column].categories;

        for (size_t k = 0; k < (categories ? categories->count : 1); k++, at++) {
            copy[at * columns + column] = 1;
            shift[at] = -(float)k;
            (categories ? is_category : is_number)[at] = 1;
        }
    }
    const onnx_value w = onnx_constant(g, NULL, 2, (size_t[]){features, columns}, copy);
    *x = onnx_affine(g, *x, w, onnx_constant(g, NULL, 1, &features, shift));
    onnx_value hot = onnx_is_zero(g, *x);
    hot = onnx_binary(g, "Mul", hot, onnx_constant(g, NULL, 1, &features, is_category));
    *x = onnx_binary(g, "Mul", *x, onnx_constant(g, NULL, 1, &features, is_number));
    *x = onnx_binary(g, "Add", *x, hot);
    return TALLY_OK;
}

size_t export_features_before_embedding(const tally_inference *m)
{
    const json_t *graph = json_object_get(m->schema, "graph");

    return json_object_get(graph, "embedding")
               ? (size_t)json_integer_value(json_object_get(graph, "propagated"))
               : 0;
}

/* Rows may end before a graph's embedding, which is then 0. */
static onnx_value padded_input(onnx_graph *g, const tally_inference_array *in,
                               size_t before)
{
    const onnx_value x = onnx_list_input(g, in->name, ONNX_FLOAT, "features"),
                     pads = onnx_integers(
                         g, 4, (int64_t[]){0, 0, 0, (int64_t)(in->size - before)});

    return onnx_slice(g, onnx_binary(g, "Pad", x, pads), 1, 0, in->size);
}

/* Sets *sparse, or *x <- batch × features. */
static tally_status write_input(const tally_inference *m, onnx_graph *g,
                                onnx_sparse *sparse, onnx_value *x)
{
    const tally_inference_array *in = &m->info.input;

    if (onnx_has_sparse_inputs(m)) return onnx_sparse_inputs(m, g, sparse);
    const size_t before = export_features_before_embedding(m);

    if (before)
        *x = padded_input(g, in, before);
    else if (tally_inference_needs_float64(m))
        TALLY_TRY(float64_input(m, g, x));
    else
        *x = onnx_input(g, in->name, ONNX_FLOAT, in->dimensions, in->shape);
    if (in->dimensions > 1)
        *x = onnx_reshape(g, *x, 2, (int64_t[]){-1, (int64_t)in->size});
    if (!m->encoding) return TALLY_OK;
    TALLY_TRY(onnx_merge_repeated_words(g, &m->table, x));
    const onnx_value raw = *x = onnx_mark_missing(g, &m->table, *x);

    TALLY_TRY(normalize(g, m->encoding, in->size, x));
    TALLY_TRY(apply_asinh(g, m->encoding, in->size, x));
    if (onnx_needs_entries(&m->table)) {
        onnx_sparse entries;

        TALLY_TRY(onnx_encode_columns(g, &m->table, raw, *x, &entries));
        if (tally_net_takes_sparse(tally_net_of(&m->logits.net)))
            *sparse = entries;
        else
            *x = onnx_scatter_entries(g, &entries, m->source.features);
        return TALLY_OK;
    }
    for (size_t i = 0; i < m->info.column_count; i++)
        if (m->columns[i].category_count) return one_hot(m, g, x);
    return TALLY_OK;
}

/* ---- the network ---- */

/* Layer by layer, so that names and error messages say where a node comes from.
 * *x <- the logits, a row for each label. */
static tally_status translate_layers(const tally_inference *m, onnx_translator *t,
                                     const onnx_sparse *sparse, onnx_value *x)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(&m->logits.net, &count);
    net_weights nodes = {0};
    char who[TALLY_NAME_MOST + 8];

    if (count == 0) return TALLY_FAIL(UNSUPPORTED, "the model has no layers");
    for (size_t i = 0; i < count; i++)
        if (!layers[i].ops->define)
            return TALLY_FAIL(
                UNSUPPORTED,
                "layer %s has no `define`, so it cannot be written in ONNX; "
                "export the model as .safetensors",
                layers[i].name);
    tally_node *z = tally_net_nodes(layers->net, t->g, true, &nodes);
    for (size_t i = 0; i < count && !t->g->status; i++) {
        snprintf(who, sizeof who, "layer %s", layers[i].name);
        tally_graph_name(t->g, who);
        t->out->scope = layers[i].name;
        if (i == 0 && *sparse->indices.name)
            onnx_write_embedding_bag(t, &nodes, sparse);
        onnx_translate(t, nodes.y[i + 1]);
    }
    tally_graph_name(t->g, NULL);
    tally_net_weights_close(&nodes);
    tally_shape rows = tally_rows_of(1, &m->heads.classes);
    rows.size[0] = layers[count - 1].out / m->heads.classes;
    rows.set = layers[count - 1].to.set;
    t->out->scope = "output";
    *x = onnx_get(t, tally_reshape(t->g, z, rows), ONNX_PLAIN);
    return t->g->status;
}

static tally_status write_network(const tally_inference *m, onnx_graph *g,
                                  const onnx_texts *texts, const onnx_sparse *sparse,
                                  onnx_value *x)
{
    tally_torch_model tensors = {0};
    onnx_translator t = onnx_translator_of(tally_graph_open(TALLY_EVALUATES), &tensors,
                                           g, *x, texts ? 1 : m->source.features);

    t.texts = texts;
    if (*sparse->indices.name) t.samples = sparse->values; /* for the batch size */
    if (!t.g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    t.g->widens_frozen = true; /* so an adapter is merged into its matrix */
    tally_status status = tally_torch_open(&tensors, &m->weights, &m->logits.net);
    if (!status) status = translate_layers(m, &t, sparse, x);
    onnx_translator_close(&t);
    tally_graph_close(t.g);
    tally_torch_close(&tensors);
    return status;
}

/* ---- the output ---- */

/* The class probabilities, as tally_probabilities computes them. */
static onnx_value probabilities(const tally_inference *m, onnx_graph *g, onnx_value x)
{
    if (!tally_spec_provides(&tally_loss_family, m->run.options->loss, "regression"))
        return onnx_along(g, "Softmax", 1, 1, &x);
    return onnx_clip(g, x, 0, 1);
}

/* The prediction in the unit of the target column. */
static onnx_value prediction(const tally_inference *m, onnx_graph *g, onnx_value x)
{
    const tally_column *target = &m->table.target;

    if (target->kind != TALLY_NUMBER) return x;
    x = onnx_with(g, "Mul", x, target->by);
    if (!tally_column_needs_float64(target))
        return onnx_with(g, "Add", x, target->from);
    return onnx_binary(g, "Add", onnx_cast(g, x, ONNX_DOUBLE),
                       onnx_doubles(g, 1, &target->from));
}

static void write_output(const tally_inference *m, onnx_graph *g, onnx_value x)
{
    const size_t shape[] = {m->heads.count > 1 ? m->heads.count : m->source.labels,
                            m->heads.classes};
    const bool is_matrix = shape[0] > 1;
    const int element =
        tally_column_needs_float64(&m->table.target) ? ONNX_DOUBLE : ONNX_FLOAT;

    if (shape[1] == 1)
        onnx_output(g, prediction(m, g, x), "prediction", element, 1, shape + 1);
    else
        onnx_output(g, probabilities(m, g, x), "probabilities", ONNX_FLOAT,
                    is_matrix ? 2 : 1, is_matrix ? shape : shape + 1);
}

/* ---- the file ---- */

tally_status export_onnx(const tally_inference *m, const export_metadata *metadata,
                         const char *path)
{
    const tally_column *target = &m->table.target;
    const char *const pairs[] = {"classes",
                                 metadata->classes,
                                 "schema",
                                 metadata->schema ? metadata->schema : "{}",
                                 TALLY_DESCRIPTION_KEY,
                                 metadata->description,
                                 NULL};
    __attribute__((cleanup(onnx_close))) onnx_graph g = {.scope = "input"};
    onnx_sparse sparse = {0};
    onnx_value x = {0};

    TALLY_TRY(tally_inference_check_encoding(m));
    if (!fits_float(target->from) || !fits_float(target->by))
        return TALLY_FAIL(
            UNSUPPORTED,
            "column %s is beyond the range of the 32-bit floats in an ONNX file",
            target->name);
    const tally_pretrained *p = tally_net_of(&m->logits.net)->pretrained;
    const bool reads_texts = m->kind == TALLY_INPUT_LABELED_TEXT;
    onnx_texts texts;

    if (reads_texts)
        x = onnx_text_inputs(&g, p && p->config.backbone.segments > 1, &texts);
    else
        TALLY_TRY(write_input(m, &g, &sparse, &x));
    TALLY_TRY(write_network(m, &g, reads_texts ? &texts : NULL, &sparse, &x));
    write_output(m, &g, x);
    return onnx_write(&g, path, pairs);
}

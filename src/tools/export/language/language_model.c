/* language_model.c — the tensors of a trained language model, as transformers names them.
 *
 *     trained          from the flat vector
 *     frozen           from the base model's files
 *     with an adapter  W + scale B A
 *
 * Memory: one block of rows, whatever the size of the model. */

#include "tools/export/language/language_model.h"

#include "kernels/bits/half.h"
#include "kernels/gemm/blas_buffers.h"
#include "model/tuning/tuning.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK_VALUES = 1 << 20 };

/* ---- models that were trained from scratch ---- */

static const tally_architecture *find_architecture(const tally_decoder *d)
{
    for (const tally_architecture *const *a = tally_architectures; *a; a++) {
        json_auto_t *config = (*a)->write_config ? (*a)->write_config(d) : NULL;

        if (config) return *a;
    }
    return NULL;
}

/* The sizes that the options left to the layers and the data. */
static void fill_sizes(const language_model *lm, tally_decoder *d)
{
    const tally_layout *layout = lm->net->layout;

    if (!d->kv_heads) d->kv_heads = d->heads;
    if (!d->head_width) d->head_width = d->width / d->heads;
    for (size_t i = 0; i < layout->count; i++) {
        const tally_tensor *t = &layout->tensors[i];

        if (strcmp(t->name, d->swiglu ? "swiglu1.up_proj.weight" : "linear1.weight") ==
            0)
            d->hidden = t->shape[0];
        if (strcmp(t->name, "embedding1.places") == 0) d->context = t->shape[0];
    }
    if (!d->context)
        d->context = lm->net->packed_length ? lm->net->packed_length : lm->net->labels;
}

static tally_status describe(language_model *lm)
{
    tally_pretrained_config *c = &lm->described.config;

    if (!lm->net->decoder || lm->m->kind != TALLY_INPUT_TEXT)
        return TALLY_FAIL(UNSUPPORTED,
                          "%s is not a transformer language model; export it as "
                          ".safetensors or .onnx",
                          lm->m->path);
    c->decoder = *lm->net->decoder;
    fill_sizes(lm, &c->decoder);
    c->architecture = find_architecture(&c->decoder);
    if (!c->architecture)
        return TALLY_FAIL(
            UNSUPPORTED,
            "the model of %s is neither GPT-2 nor of the Llama family "
            "(RMSNorm, SwiGLU and rotary positions), so transformers has no "
            "class for it; export it as .safetensors or .onnx",
            lm->m->path);
    lm->hf = &lm->described;
    return tally_pretrained_list(&lm->described);
}

tally_status language_model_open(language_model *lm, tally_inference *m)
{
    *lm = (language_model){.m = m, .net = tally_net_of(&m->logits.net)};
    lm->hf = lm->net->pretrained;
    if (lm->net->tuning) TALLY_TRY(blas_buffers_reserve(1)); /* to merge an adapter */
    if (!lm->hf) TALLY_TRY(describe(lm));
    return tally_pretrained_classifies(lm->hf) ? TALLY_OK
                                               : export_chat_open(&lm->chat, m);
}

void language_model_close(language_model *lm)
{
    export_chat_close(&lm->chat);
    free(lm->described.tensors);
}

/* ---- values ---- */

/* Rows [first, first + rows) of a tensor. */
typedef struct block {
    size_t tensor; /* of the layout, or of that of the buffers */
    bool is_buffer;
    size_t start; /* of the tensor in its flat vector */
    size_t first, rows, columns;
    tally_real *values, *update;
    unsigned char *bytes;
} block;

static void add_adapter(const language_model *lm, const block *b)
{
    const tally_low_rank *adapter = &lm->net->tuning->low_rank;
    const tally_real *a = lm->m->weights.w + lm->net->tuning->tensors[b->tensor].a;

    tally_gemm_nn((tally_product){b->rows, b->columns, adapter->rank},
                  a + adapter->rank * (b->columns + b->first), a, false, b->update);
    for (size_t i = 0; i < b->rows * b->columns; i++)
        b->values[i] += (tally_real)adapter->scale * b->update[i];
}

static void read_block(const language_model *lm, const block *b)
{
    const size_t first = b->first * b->columns, count = b->rows * b->columns;

    if (b->is_buffer || !net_is_frozen(lm->net, b->tensor)) {
        const tally_real *all =
            b->is_buffer ? lm->m->weights.buffers : lm->m->weights.w;

        memcpy(b->values, all + b->start + first, count * sizeof *b->values);
        return;
    }
    const tally_tuned_tensor *t = &lm->net->tuning->tensors[b->tensor];

    tally_frozen_read(&t->frozen, first, count, b->values);
    tally_weight_files_release(&lm->hf->files);
    if (t->is_adapted) add_adapter(lm, b);
}

/* Stores n values, and returns whether all stay finite. */
static bool store(const tally_real *x, size_t n, tally_stored_type type, void *to)
{
    const float overflow = type == TALLY_STORED_F16    ? 65520
                           : type == TALLY_STORED_BF16 ? 0x1.ffp127f
                                                       : (float)INFINITY;
    unsigned finite = 1;

    for (size_t i = 0; i < n; i++)
        finite &= fabsf((float)x[i]) < overflow;
    for (size_t i = 0; type == TALLY_STORED_F32 && i < n; i++)
        ((float *)to)[i] = (float)x[i];
    for (size_t i = 0; type == TALLY_STORED_F16 && i < n; i++)
        ((uint16_t *)to)[i] = tally_fp16_from_float((float)x[i]);
    for (size_t i = 0; type == TALLY_STORED_BF16 && i < n; i++)
        ((uint16_t *)to)[i] = tally_bf16_from_float((float)x[i]);
    return finite;
}

static size_t group_of(tensor_form form)
{
    return form.run ? form.outer * form.inner * form.run : 1;
}

static size_t written_row(tensor_form form, size_t row)
{
    if (!form.run) return row;
    const size_t i = row % group_of(form) / form.run;

    return row - i * form.run +
           (i % form.inner * form.outer + i / form.inner) * form.run;
}

static void adjust_block(const block *b, tensor_form form)
{
    for (size_t i = 0; fabs(form.shift) > 0 && i < b->rows * b->columns; i++)
        b->values[i] += (tally_real)form.shift;
    for (size_t i = 0; form.factor > 0 && i < b->rows * b->columns; i++)
        b->values[i] *= (tally_real)form.factor;
}

static bool store_block(const block *b, tensor_form form)
{
    const tally_frozen turned = {b->values, TALLY_STORED_REAL, .transposed = 1,
                                 .shape.size[0] = b->columns, .shape.size[1] = b->rows};
    const tally_real *x = form.transposed ? b->update : b->values;
    const size_t size = b->columns * tally_stored_size(form.type);
    bool finite = true;

    if (form.transposed) tally_frozen_read(&turned, 0, b->rows * b->columns, b->update);
    for (size_t row = 0; row < b->rows; row++, x += b->columns)
        finite &=
            store(x, b->columns, form.type, b->bytes + written_row(form, row) * size);
    return finite;
}

static tally_status write_blocks(const language_model *lm,
                                 const tally_pretrained_tensor *t, tensor_form form,
                                 block b, tally_file *f)
{
    for (; b.first < t->shape[0]; b.first += b.rows) {
        if (b.rows > t->shape[0] - b.first) b.rows = t->shape[0] - b.first;
        read_block(lm, &b);
        adjust_block(&b, form);
        if (!store_block(&b, form))
            return TALLY_FAIL(UNSUPPORTED, "tensor %s has a value that is %s",
                              t->published,
                              form.type == TALLY_STORED_F16
                                  ? "too large for float16; use --dtype float32"
                                  : "not finite");
        TALLY_TRY(tally_file_write(f, b.bytes,
                                   b.rows * b.columns * tally_stored_size(form.type)));
    }
    return TALLY_OK;
}

tally_status language_model_write(const language_model *lm,
                                  const tally_pretrained_tensor *t, tensor_form form,
                                  tally_file *f)
{
    const tally_layout *layout = t->is_buffer ? lm->net->kept : lm->net->layout;
    const size_t group = group_of(form);
    block b = {.is_buffer = t->is_buffer,
               .columns = tally_pretrained_values(t) / t->shape[0]};

    while (b.tensor < layout->count &&
           strcmp(layout->tensors[b.tensor].name, t->name) != 0)
        b.tensor++;
    if (b.tensor == layout->count)
        return TALLY_FAIL(UNSUPPORTED, "the model has no tensor %s", t->name);
    b.start = layout->tensors[b.tensor].span.first;
    b.rows = (BLOCK_VALUES / b.columns / group + 1) * group;
    if (form.transposed || b.rows > t->shape[0]) b.rows = t->shape[0];
    b.values = malloc(3 * b.rows * b.columns * sizeof *b.values);
    if (!b.values)
        return TALLY_FAIL(MEMORY, "no memory to export tensor %s", t->published);
    b.update = b.values + b.rows * b.columns;
    b.bytes = (unsigned char *)(b.update + b.rows * b.columns);
    tally_status status = write_blocks(lm, t, form, b, f);

    free(b.values);
    return status;
}

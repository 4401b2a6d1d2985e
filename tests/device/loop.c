/* loop.c — a rank's training loop for the tests of sync.h. */

#include "device/loop.h"

#include "kernels/bits/half.h"
#include "kernels/random/random.h"

#include <stdlib.h>

static const size_t type_bytes[] = {4, 8, 2, 2};

size_t loop_count(const loop *l, size_t tensor)
{
    return l->model->shapes[tensor][0] * l->model->shapes[tensor][1];
}

static tally_status open_sync(loop *l)
{
    const loop_model *m = l->model;

    TALLY_TRY(tally_sync_new(&l->sync));
    for (const char *const *option = m->options; *option; option += 2)
        TALLY_TRY(tally_sync_set(l->sync, option[0], option[1]));
    for (size_t t = 0; t < LOOP_TENSORS; t++)
        TALLY_TRY(tally_sync_add(l->sync, (char[]){(char)('a' + t), 0}, TALLY_WEIGHT, 2,
                                 m->shapes[t]));
    TALLY_TRY(tally_sync_open(l->sync, l->comm));
    for (size_t t = 0; t < LOOP_TENSORS; t++)
        TALLY_TRY(tally_sync_set_type(l->sync, t, m->types[t]));
    return TALLY_OK;
}

tally_status loop_open(loop *l, tally_comm *c, const loop_model *model, device *d)
{
    *l = (loop){model, c};
    for (size_t t = 0; t < LOOP_TENSORS; t++) {
        const size_t unit = type_bytes[model->types[t]];

        l->offsets[t] = l->bytes + unit;
        l->bytes += (unit * (loop_count(l, t) + 1) + 15) / 16 * 16;
        l->weights[t] = 1.0 / c->size;
    }
    l->here = calloc(2, l->bytes);
    const tally_status status = open_sync(l);

    if (status) device_close(d);
    if (status || !d) return status;
    l->device = d;
    l->is_on_device = true;
    TALLY_TRY(sync_use_accelerator(l->sync, d));
    return device_allocate(d, DEVICE_MEMORY, 2 * l->bytes, (void *)&l->there);
}

void loop_close(loop *l)
{
    device_release(l->device, DEVICE_MEMORY, l->there);
    tally_sync_close(l->sync);
    free(l->here);
}

/* ---- values ---- */

double loop_get(const loop *l, size_t tensor, size_t i)
{
    const void *at = l->here + l->offsets[tensor];

    switch (l->model->types[tensor]) {
    case TALLY_SYNC_FLOAT32:
        return ((const float *)at)[i];
    case TALLY_SYNC_FLOAT64:
        return ((const double *)at)[i];
    case TALLY_SYNC_BFLOAT16:
        return tally_bf16_to_float(((const uint16_t *)at)[i]);
    case TALLY_SYNC_FLOAT16:
        break;
    }
    return tally_fp16_to_float(((const uint16_t *)at)[i]);
}

static void put(void *at, tally_sync_type type, size_t i, double value)
{
    if (type == TALLY_SYNC_FLOAT32) ((float *)at)[i] = (float)value;
    if (type == TALLY_SYNC_FLOAT64) ((double *)at)[i] = value;
    if (type == TALLY_SYNC_BFLOAT16)
        ((uint16_t *)at)[i] = tally_bf16_from_float((float)value);
    if (type == TALLY_SYNC_FLOAT16)
        ((uint16_t *)at)[i] = tally_fp16_from_float((float)value);
}

void loop_set(loop *l, size_t tensor, size_t i, double value)
{
    put(l->here + l->offsets[tensor], l->model->types[tensor], i, value);
}

void loop_fill(loop *l, uint64_t seed, double size)
{
    for (size_t t = 0; t < LOOP_TENSORS; t++)
        for (size_t i = 0; i < loop_count(l, t); i++) {
            const uint64_t r = tally_random(
                seed, TALLY_FOR_TESTS, LOOP_TENSORS * (size_t)l->comm->rank + t, i);
            const bool is_zero =
                r % 16 == 0 || (t == 0 && i / l->model->shapes[0][1] % 5);
            const double earlier = l->has_earlier ? (double)(i % 7) / 4 : 0;

            loop_set(l, t, i,
                     earlier + (is_zero ? 0 : size * (int32_t)(r >> 32) * 0x1p-31));
            put(l->here + l->bytes + l->offsets[t], l->model->types[t], i, earlier);
        }
}

tally_status loop_upload(loop *l)
{
    if (!l->is_on_device) return TALLY_OK;
    return device_copy(l->device, DEVICE_UPLOAD, l->there, l->here, 2 * l->bytes);
}

tally_status loop_download(loop *l)
{
    if (!l->is_on_device) return TALLY_OK;
    return device_finish(l->device, device_copy(l->device, DEVICE_DOWNLOAD, l->here,
                                                l->there, l->bytes));
}

/* ---- calls ---- */

typedef struct arrays {
    void *values[LOOP_TENSORS];
    const void *earlier[LOOP_TENSORS];
    tally_real *host_values[LOOP_TENSORS];
    const tally_real *host_earlier[LOOP_TENSORS];
    double weights[LOOP_TENSORS];
} arrays;

/* Without indices, of all tensors. */
static arrays arrays_of(const loop *l, size_t count, const size_t *indices)
{
    unsigned char *base = l->is_on_device ? l->there : l->here;
    arrays a = {0};

    for (size_t k = 0; k < count; k++) {
        const size_t t = indices ? indices[k] : k;

        a.weights[k] = l->weights[t];
        if (l->is_unused[t]) continue;
        a.host_values[k] = a.values[k] = base + l->offsets[t];
        if (l->has_earlier)
            a.host_earlier[k] = a.earlier[k] = base + l->bytes + l->offsets[t];
    }
    return a;
}

tally_status loop_reduce(loop *l, double rate)
{
    const arrays a = arrays_of(l, LOOP_TENSORS, NULL);

    return l->is_on_device
               ? tally_sync_reduce_cuda(l->sync, rate, a.values, a.weights, NULL)
               : tally_sync_reduce(l->sync, rate, a.host_values, a.weights);
}

tally_status loop_send(loop *l, double rate, size_t count, const size_t *indices)
{
    const arrays a = arrays_of(l, count, indices);

    return l->is_on_device ? tally_sync_send_cuda(l->sync, rate, count, indices,
                                                  a.values, a.earlier, a.weights, NULL)
                           : tally_sync_send(l->sync, rate, count, indices,
                                             a.host_values, a.host_earlier, a.weights);
}

tally_status loop_summarize(loop *l)
{
    const arrays a = arrays_of(l, LOOP_TENSORS, NULL);

    memset(l->summary, 0, sizeof l->summary);
    TALLY_TRY(l->is_on_device
                  ? tally_sync_summarize_cuda(l->sync, a.values, a.earlier, a.weights,
                                              l->summary, NULL)
                  : tally_sync_summarize(l->sync, a.host_values, a.host_earlier,
                                         a.weights, l->summary));
    return tally_all_reduce(l->comm, l->summary, 1 + 2 * LOOP_TENSORS, TALLY_FLOAT64,
                            TALLY_ADD);
}

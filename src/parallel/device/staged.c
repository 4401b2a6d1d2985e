/* staged.c — any exchange that has no kernels, such as the all-reduce or a plug-in: the gradient is copied to the host.
 *
 * The device weighs and widens it on the way, and scales and narrows the result.  It passes through a
 * short buffer there, so the device needs no second copy of the gradient. */

#include "base/scalar.h"
#include "parallel/device/device_exchange.h"

enum { STAGING_VALUES = 1 << 22 };

typedef struct staged {
    tally_real *staging; /* NULL on the host, which needs no copies */
    device_tensors
        results; /* where the parts of this step's result are stored as they arrive */
} staged;

static bool suits(const device_exchange *)
{
    return true;
}

static tally_status open(device_exchange *e)
{
    const size_t length = e->gradient->exchange->layout->length;
    staged *s = e->inner;

    if (device_is_host(e->device)) return TALLY_OK;
    TALLY_TRY(device_arena_allocate(&e->arena, DEVICE_PINNED,
                                    length * sizeof *e->pinned, (void *)&e->pinned));
    return device_arena_allocate(&e->arena, DEVICE_MEMORY,
                                 tally_min(length, STAGING_VALUES) * sizeof *s->staging,
                                 (void *)&s->staging);
}

static tally_status take(device_exchange *e, device_tensors tensors, tally_span span)
{
    tally_real *staging = ((const staged *)e->inner)->staging;
    const size_t most = staging ? STAGING_VALUES : span.count;

    for (size_t at = 0; at < span.count; at += most) {
        const tally_span part = {span.first + at, tally_min(span.count - at, most)};
        tally_real *to = e->gradient->g + part.first;
        const load_arguments a = {tensors, part, staging ? staging : to};

        TALLY_TRY(device_run(e->device, KERNEL_load, &a, device_items(part)));
        TALLY_TRY(
            device_copy(e->device, DEVICE_DOWNLOAD, to, a.to, part.count * sizeof *to));
    }
    return TALLY_OK;
}

static tally_status start(device_exchange *e, size_t first)
{
    TALLY_TRY(device_wait(e->device));
    return gradient_sync_ready(e->gradient, e->gradient->exchange->plan[first].first);
}

static tally_real *host_vector(const device_exchange *e)
{
    return e->pinned ? e->pinned : e->gradient->buffer;
}

static tally_status finish(device_exchange *e)
{
    e->result = (device_result){&device_host, host_vector(e)};
    return gradient_sync_finish_into(e->gradient, e->result.values);
}

/* values: a flat vector on the host. */
static tally_status store_span(device_exchange *e, device_tensors tensors,
                               tally_span span, const tally_real *values)
{
    tally_real *staging = ((const staged *)e->inner)->staging;
    const size_t most = staging ? STAGING_VALUES : span.count;

    for (size_t at = 0; at < span.count; at += most) {
        const tally_span part = {span.first + at, tally_min(span.count - at, most)};
        const store_arguments a = {tensors, part,
                                   staging ? staging : values + part.first};

        if (staging)
            TALLY_TRY(device_copy(e->device, DEVICE_UPLOAD, staging,
                                  values + part.first, part.count * sizeof *staging));
        TALLY_TRY(device_run(e->device, KERNEL_store, &a, device_items(part)));
    }
    return TALLY_OK;
}

static tally_status store(device_exchange *e, device_tensors tensors)
{
    return store_span(e, tensors,
                      (tally_span){0, e->gradient->exchange->layout->length},
                      e->result.values);
}

/* A GPU copies from the pinned vector, because the exchange may have its result in other memory. */
static tally_status store_part(void *context, tally_span part, tally_view result)
{
    device_exchange *e = context;

    if (e->pinned || result.bits) {
        tally_view_numbers(result, part, host_vector(e));
        result.values = host_vector(e);
    }
    return store_span(e, ((const staged *)e->inner)->results, part, result.values);
}

static tally_status finish_into(device_exchange *e, device_tensors tensors)
{
    ((staged *)e->inner)->results = tensors;
    return gradient_sync_finish(e->gradient, store_part, e);
}

const device_method device_method_staged = {.suits = suits,
                                            .has_long_messages = true,
                                            .inner_bytes = sizeof(staged),
                                            .open = open,
                                            .take = take,
                                            .start = start,
                                            .finish = finish,
                                            .finish_into = finish_into,
                                            .store = store};

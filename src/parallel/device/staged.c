/* staged.c — any exchange that has no kernels, such as a plug-in: the gradient is copied to the host.
 *
 * The device weighs and widens it on the way, and scales and narrows the result.  It passes through a
 * short buffer there, so the device needs no second copy of the gradient. */

#include "base/scalar.h"
#include "parallel/device/device_exchange.h"

enum { STAGING_VALUES = 1 << 22 };

static bool suits(const tally_exchange *)
{
    return true;
}

static tally_status open(device_exchange *e)
{
    const size_t count =
        tally_min(e->gradient->exchange->layout->length, STAGING_VALUES);

    if (device_is_host(e->device)) return TALLY_OK;
    return device_arena_allocate(&e->arena, DEVICE_MEMORY, count * sizeof *e->staging,
                                 (void *)&e->staging);
}

static tally_status take(device_exchange *e, device_tensors tensors, tally_span span)
{
    const size_t most = e->staging ? STAGING_VALUES : span.count;

    for (size_t at = 0; at < span.count; at += most) {
        const tally_span part = {span.first + at, tally_min(span.count - at, most)};
        tally_real *to = e->gradient->g + part.first;
        const load_arguments a = {tensors, part, e->staging ? e->staging : to};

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

static tally_status finish(device_exchange *e)
{
    e->result = (device_result){&device_host, e->gradient->buffer};
    return gradient_sync_finish_into(e->gradient, e->gradient->buffer);
}

tally_status staged_store(device_exchange *e, device_tensors tensors)
{
    const size_t length = e->gradient->exchange->layout->length;

    for (size_t first = 0; first < length; first += STAGING_VALUES) {
        const store_arguments a = {
            tensors, {first, tally_min(length - first, STAGING_VALUES)},
             e->staging
        };

        TALLY_TRY(device_copy(e->device, DEVICE_UPLOAD, e->staging,
                              e->result.values + first,
                              a.span.count * sizeof *e->staging));
        TALLY_TRY(device_run(e->device, KERNEL_store, &a, device_items(a.span)));
    }
    return TALLY_OK;
}

const device_method device_method_staged = {
    .suits = suits, .open = open, .take = take, .start = start, .finish = finish};

/* device_exchange.c — a step of an exchange on a program's tensors: what all methods share. */

#include "parallel/device/device_exchange.h"

#include <stdlib.h>
#include <string.h>

/* The first that suits an exchange is taken, and the last suits all. */
static const device_method *const methods[] = {
    &device_method_vote, &device_method_powersgd, &device_method_halves,
    &device_method_gather, &device_method_staged};

/* The values whose messages are made together.  The host makes few, so that the first ones travel while
 * it makes the next.  A GPU makes them faster than any link sends them, but each batch costs a wait. */
static size_t batch_values(const device_exchange *e)
{
    if (device_is_host(e->device)) return 1 << 16;
    return e->method->has_long_messages ? 1 << 22 : 1 << 26;
}

static const tally_layout *layout_of(const device_exchange *e)
{
    return e->gradient->exchange->layout;
}

const device_method *device_exchange_method(const device_exchange *e)
{
    const device_method *const *method = methods;

    while (!(*method)->suits(e))
        method++;
    return *method;
}

tally_status device_exchange_open(device_exchange *e)
{
    gradient_sync *gradient = e->gradient;
    device *d = e->device;

    e->method = device_exchange_method(e);
    e->arena = (device_arena){d};
    e->inner = tally_allocate(1, e->method->inner_bytes);
    if (!e->inner) return TALLY_FAIL(MEMORY, "no memory for an exchange");
    TALLY_TRY(device_mirror_open(&e->tensors, &e->arena,
                                 layout_of(e)->count * sizeof(device_tensor)));
    TALLY_TRY(device_state_open(&e->state, &gradient->exchange->state,
                                e->method->has_kernels ? d : &device_host));
    if (gradient->zeros && e->method->has_kernels)
        TALLY_TRY(device_nonzeros_open(&e->nonzeros, &e->arena, gradient->zeros));
    return e->method->open(e);
}

void device_exchange_close(device_exchange *e)
{
    if (e->inner && e->method->close) e->method->close(e);
    device_state_close(&e->state);
    device_arena_free(&e->arena);
    free(e->inner);
    *e = (device_exchange){0};
}

tally_status device_exchange_begin(device_exchange *e, uint64_t round, double rate)
{
    tally_real *vector;

    if (gradient_sync_converts_state(e->gradient, rate))
        TALLY_TRY(device_state_fetch(&e->state));
    TALLY_TRY(gradient_sync_begin(e->gradient, round, rate, &vector));
    if (e->pinned && vector == e->gradient->buffer) e->gradient->g = e->pinned;
    e->first_added = e->end_added = 0;
    TALLY_TRY(device_nonzeros_begin(&e->nonzeros));
    TALLY_TRY(device_state_place(&e->state));
    return e->method->begin ? e->method->begin(e) : TALLY_OK;
}

/* ---- sending ---- */

static device_tensors table_of(const device_exchange *e, size_t first, size_t end)
{
    return (device_tensors){(const device_tensor *)e->tensors.there + first,
                            end - first};
}

static tally_span added_span(const device_exchange *e)
{
    if (e->first_added == e->end_added) return (tally_span){0};
    const tally_span first = layout_of(e)->tensors[e->first_added].span,
                     last = layout_of(e)->tensors[e->end_added - 1].span;

    return (tally_span){first.first, last.first + last.count - first.first};
}

static tally_status take_added(device_exchange *e)
{
    const device_tensors run = table_of(e, e->first_added, e->end_added);
    const tally_span span = added_span(e);

    TALLY_TRY(device_mirror_upload(&e->tensors, e->first_added * sizeof *run.at,
                                   run.count * sizeof *run.at));
    e->first_added = e->end_added = 0;
    return span.count ? e->method->take(e, run, span) : TALLY_OK;
}

tally_status device_exchange_add(device_exchange *e, size_t i, device_tensor tensor)
{
    ((device_tensor *)e->tensors.here)[i] = tensor;
    if (i + 1 == e->first_added) {
        e->first_added--;
        return TALLY_OK;
    }
    if (i != e->end_added) {
        TALLY_TRY(take_added(e));
        e->first_added = i;
    }
    e->end_added = i + 1;
    return TALLY_OK;
}

bool device_exchange_has_batch(const device_exchange *e)
{
    return added_span(e).count >= batch_values(e);
}

tally_status device_exchange_send(device_exchange *e, size_t first_tensor)
{
    const tally_layout *layout = layout_of(e);
    const tally_span *plan = e->gradient->exchange->plan;

    TALLY_TRY(take_added(e));
    if (first_tensor == layout->count) return TALLY_OK;
    const size_t ready = layout->tensors[first_tensor].span.first;

    for (size_t k = e->gradient->unsent; k-- > 0 && plan[k].first >= ready;) {
        const bool is_last = k == 0 || plan[k - 1].first < ready;

        if (is_last || device_exchange_unsent(e, k).count >= batch_values(e))
            TALLY_TRY(e->method->start(e, k));
    }
    return e->method->advance ? e->method->advance(e) : TALLY_OK;
}

/* ---- the result ---- */

tally_status device_exchange_finish(device_exchange *e)
{
    TALLY_TRY(device_exchange_send(e, 0));
    TALLY_TRY(device_nonzeros_fetch(&e->nonzeros));
    return e->method->finish(e);
}

static tally_status upload_table(device_exchange *e, const device_tensor *tensors)
{
    const size_t bytes = layout_of(e)->count * sizeof *tensors;

    memcpy(e->tensors.here, tensors, bytes);
    return device_mirror_upload(&e->tensors, 0, bytes);
}

static tally_status store_result(device_exchange *e, device_tensors tensors,
                                 bool has_result)
{
    const device_result r = has_result ? e->result : (device_result){0};
    const store_arguments a = {
        tensors, {0, layout_of(e)->length},
         r.values, r.bits, r.mask, r.rows
    };

    if (has_result && e->method->store) return e->method->store(e, tensors);
    return device_run(e->device, KERNEL_store, &a, device_items(a.span));
}

tally_status device_exchange_store(device_exchange *e, const device_tensor *tensors,
                                   bool has_result)
{
    TALLY_TRY(upload_table(e, tensors));
    return store_result(e, table_of(e, 0, layout_of(e)->count), has_result);
}

tally_status device_exchange_finish_into(device_exchange *e,
                                         const device_tensor *tensors)
{
    if (!e->method->finish_into) {
        TALLY_TRY(device_exchange_finish(e));
        return device_exchange_store(e, tensors, true);
    }
    TALLY_TRY(device_exchange_send(e, 0));
    TALLY_TRY(upload_table(e, tensors));
    return e->method->finish_into(e, table_of(e, 0, layout_of(e)->count));
}

tally_status device_exchange_expand(device_exchange *e)
{
    if (e->result.values) return TALLY_OK;
    TALLY_TRY(device_exchange_open_vector(e));
    TALLY_TRY(store_result(e, device_exchange_vector_table(e), true));
    e->result.values = e->vector;
    return TALLY_OK;
}

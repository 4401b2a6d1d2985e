/* sync_memory.c — the public calls that take a program's tensors, in host memory or in a GPU's.
 *
 * Each records the tensors, selects their device, passes on to sync_gradients.c, and waits for the device.
 * So nothing is pending between two calls, and these may come from different threads and streams. */

#include "api/sync.h"

#include <string.h>

/* The arguments of a call.  Without indices it has all tensors. */
typedef struct call {
    size_t count;
    const size_t *indices;
    const void *values, *earlier; /* arrays of pointers; the second may be NULL */
    const double *weights;
    bool is_cuda;
    void *stream;
} call;

static_assert((int)TALLY_SYNC_FLOAT32 == DEVICE_FLOAT32 &&
              (int)TALLY_SYNC_FLOAT64 == DEVICE_FLOAT64 &&
              (int)TALLY_SYNC_BFLOAT16 == DEVICE_BFLOAT16 &&
              (int)TALLY_SYNC_FLOAT16 == DEVICE_FLOAT16);

tally_status tally_sync_set_type(tally_sync *s, size_t i, tally_sync_type type)
{
    if (!s->opened)
        return TALLY_FAIL(OPTION,
                          "a tensor's type can be set only after tally_sync_open");
    if (i >= s->layout.count)
        return TALLY_FAIL(OPTION, "there is no tensor %zu: only %zu were declared", i,
                          s->layout.count);
    if ((unsigned)type > TALLY_SYNC_FLOAT16)
        return TALLY_FAIL(OPTION, "the type of %s is %d, expected a tally_sync_type",
                          s->layout.tensors[i].name, (int)type);
    s->types[i] = (device_type)type;
    return TALLY_OK;
}

void tally_sync_allocator(tally_sync *s, void *(*allocate)(void *context, size_t bytes),
                          void (*release)(void *context, void *at), void *context)
{
    s->allocator = (device_allocator){allocate, release, context};
}

/* ---- devices ---- */

/* Between steps.  The state passes through the host. */
static tally_status move_to(tally_sync *s, device *d)
{
    if (d == s->device) return TALLY_OK;
    if (s->in_step)
        return TALLY_FAIL(OPTION,
                          "a step has tensors on %s and on %s, expected one device",
                          s->device->name, d->name);
    TALLY_TRY(device_state_fetch(&s->on_device.state));
    device_exchange_close(&s->on_device);
    device_sums_close(&s->sums);
    s->device = d;
    return device_sums_open(&s->sums, s->device, &s->layout);
}

static tally_status check_accelerator(tally_sync *s)
{
    s->accelerator->stream = s->stream;
    return device_check_kernels(s->accelerator, 1);
}

tally_status sync_use_accelerator(tally_sync *s, device *d)
{
    s->accelerator = d;
    s->gpu = -1;
    return sync_guard(s, check_accelerator(s));
}

/* Makes s->accelerator the GPU that has this address. */
static tally_status open_accelerator(tally_sync *s, const void *at)
{
    int gpu;

    if (s->accelerator && s->gpu < 0) return TALLY_OK;
    TALLY_TRY(device_find_cuda(at, &gpu));
    if (s->accelerator && (gpu == s->gpu || s->in_step)) return TALLY_OK;
    if (s->accelerator) {
        s->accelerator->stream = NULL; /* that of the call belongs to the other GPU */
        TALLY_TRY(move_to(s, &device_host));
    }
    device_close(s->accelerator);
    s->accelerator = NULL;
    s->gpu = gpu;
    TALLY_TRY(device_open_cuda(&s->accelerator, gpu, s->allocator));
    return check_accelerator(s);
}

static tally_status check_address(const tally_sync *s, device_type type, const void *at)
{
    if (at && (uintptr_t)at % device_type_bytes(type) != 0)
        return TALLY_FAIL(OPTION, "the address %p is not a multiple of %zu", at,
                          device_type_bytes(type));
    return at ? s->device->ops->check_address(s->device, at) : TALLY_OK;
}

/* The first tensor of a call selects the device. */
static tally_status check_gpu_input(tally_sync *s, sync_input in, bool is_first)
{
    if (is_first) {
        TALLY_TRY(open_accelerator(s, in.values));
        TALLY_TRY(move_to(s, s->accelerator));
    }
    TALLY_TRY(check_address(s, in.type, in.values));
    return check_address(s, in.type, in.earlier);
}

/* ---- a call ---- */

static void *pointer_at(const void *pointers, size_t k)
{
    void *at = NULL;

    if (pointers)
        memcpy((void *)&at, (const char *)pointers + k * sizeof at, sizeof at);
    return at;
}

/* Whether tensor i exists, and is neither sent nor among the first `count` of s->work.indices. */
static bool is_new(const tally_sync *s, size_t i, size_t count)
{
    if (i >= s->layout.count || (s->in_step && s->ready[i])) return false;
    const size_t place = s->work.places[i];

    return place >= count || s->work.indices[place] != i;
}

/* Fills s->inputs.  *count <- the tensors of a call with indices that were not sent, in s->work.indices. */
static tally_status take_inputs(tally_sync *s, call c, size_t *count)
{
    bool is_first = true;

    *count = 0;
    for (size_t k = 0; k < c.count; k++) {
        const size_t i = c.indices ? c.indices[k] : k;

        if (c.indices && !is_new(s, i, *count)) continue;
        const bool is_empty = s->layout.tensors[i].span.count == 0;
        const sync_input in = {is_empty ? NULL : pointer_at(c.values, k),
                               pointer_at(c.earlier, k), c.weights[k], s->types[i]};

        s->inputs[i] = in;
        s->work.places[i] = *count;
        s->work.indices[(*count)++] = i;
        if (!in.values) continue;
        const tally_status status =
            c.is_cuda ? check_gpu_input(s, in, is_first) : move_to(s, &device_host);

        if (status == TALLY_OPTION)
            return TALLY_FAIL(OPTION, "the gradient of %s: %s",
                              s->layout.tensors[i].name, tally_error_sentence());
        TALLY_TRY(status);
        is_first = false;
    }
    return TALLY_OK;
}

static tally_status enter(tally_sync *s)
{
    TALLY_TRY(sync_guard(s, TALLY_OK));
    if (!s->device)
        return TALLY_FAIL(OPTION,
                          "the exchange is not open: call tally_sync_open first");
    if (s->in_step && !s->is_on_device)
        return TALLY_FAIL(OPTION, "a step is in progress: finish it first");
    return TALLY_OK;
}

static void use_stream(tally_sync *s, void *stream)
{
    s->stream = stream;
    if (s->accelerator) s->accelerator->stream = stream;
}

/* The program may destroy its stream afterwards.  After a failure only close is left. */
static tally_status leave(tally_sync *s, tally_status status)
{
    status = device_finish(s->device, status);
    if (s->accelerator) s->accelerator->stream = NULL;
    if (!s->failure) s->failure = status;
    return status;
}

static tally_status send(tally_sync *s, double rate, call c)
{
    size_t count;

    TALLY_TRY(enter(s));
    if (s->bucket_count < 2) return TALLY_OK;
    use_stream(s, c.stream);
    const tally_status status = take_inputs(s, c, &count);

    return leave(s, status ? status : sync_send(s, rate, count));
}

static tally_status summarize(tally_sync *s, call c, double *summary)
{
    size_t count;

    TALLY_TRY(enter(s));
    use_stream(s, c.stream);
    const tally_status status = take_inputs(s, c, &count);

    s->is_summarized = true;
    return leave(s, status ? status : sync_summarize(s, summary));
}

static tally_status reduce(tally_sync *s, double rate, call c)
{
    size_t count;

    TALLY_TRY(enter(s));
    if (s->in_step) return TALLY_FAIL(OPTION, "a step is in progress: finish it first");
    use_stream(s, c.stream);
    const tally_status status = take_inputs(s, c, &count);

    s->is_summarized = false;
    return leave(s, status ? status : sync_reduce(s, rate));
}

/* ---- the public calls ---- */

tally_status tally_sync_reduce(tally_sync *s, double rate, tally_real *const *tensors,
                               const double *weights)
{
    return reduce(s, rate, (call){s->layout.count, NULL, tensors, NULL, weights});
}

tally_status tally_sync_reduce_cuda(tally_sync *s, double rate, void *const *tensors,
                                    const double *weights, void *stream)
{
    return reduce(s, rate,
                  (call){s->layout.count, NULL, tensors, NULL, weights, true, stream});
}

tally_status tally_sync_send(tally_sync *s, double rate, size_t count,
                             const size_t *indices, tally_real *const *tensors,
                             const tally_real *const *earlier, const double *weights)
{
    return send(s, rate, (call){count, indices, tensors, earlier, weights});
}

tally_status tally_sync_send_cuda(tally_sync *s, double rate, size_t count,
                                  const size_t *indices, void *const *tensors,
                                  const void *const *earlier, const double *weights,
                                  void *stream)
{
    return send(s, rate,
                (call){count, indices, tensors, earlier, weights, true, stream});
}

tally_status tally_sync_summarize(tally_sync *s, tally_real *const *tensors,
                                  const tally_real *const *earlier,
                                  const double *weights, double *summary)
{
    return summarize(s, (call){s->layout.count, NULL, tensors, earlier, weights},
                     summary);
}

tally_status tally_sync_summarize_cuda(tally_sync *s, void *const *tensors,
                                       const void *const *earlier,
                                       const double *weights, double *summary,
                                       void *stream)
{
    return summarize(
        s, (call){s->layout.count, NULL, tensors, earlier, weights, true, stream},
        summary);
}

int tally_sync_is_table(const tally_sync *given, size_t i)
{
    tally_sync *s =
        (tally_sync *)(uintptr_t)given; /* for its workspace, and a failure */
    int verdict;

    if (!s->is_summarized || s->failure || i >= s->layout.count) return 0;
    use_stream(s, s->stream);
    return leave(s, sync_find_table(s, i, &verdict)) ? 0 : verdict;
}

tally_status tally_sync_complete(tally_sync *s, double rate, const double *summary,
                                 tally_sync_result kind, double scale)
{
    TALLY_TRY(enter(s));
    if (!s->is_summarized)
        return TALLY_FAIL(OPTION,
                          "no step is in progress: call tally_sync_summarize first");
    s->is_summarized = false;
    use_stream(s, s->stream);
    return leave(s, sync_complete(s, rate, summary, kind, scale));
}

/* gpu.c — the step of tally/dist_optimizer.h for weights in the memory of a GPU.
 *
 * The trainer runs as always, so ranks with and without a GPU make the same calls of each other.  Only its passes
 * over the weights are replaced: by device_rounds for local steps, and by device_worker for a parameter server.
 * Every other call first brings their state back to the host. */

#include "api/dist_optimizer/dist_optimizer.h"

void tally_dist_optimizer_allocator(tally_dist_optimizer *o,
                                    void *(*allocate)(void *context, size_t bytes),
                                    void (*release)(void *context, void *at),
                                    void *context)
{
    o->gpu.allocator = (device_allocator){allocate, release, context};
}

bool tally_dist_optimizer_takes_cuda(const tally_dist_optimizer *o)
{
    return o->driver && o->driver->suits_gpu(o);
}

tally_status dist_use_device(tally_dist_optimizer *o, device *d)
{
    o->gpu.device = d;
    return device_check_kernels(d, 1);
}

static tally_status find_device(tally_dist_optimizer *o, const tally_real *w,
                                void *stream)
{
    device *d;
    int gpu;

    if (o->gpu.device) {
        o->gpu.device->stream = stream;
        return TALLY_OK;
    }
    TALLY_TRY(device_find_cuda(w, &gpu));
    TALLY_TRY(device_open_cuda(&d, gpu, o->gpu.allocator));
    d->stream = stream;
    o->gpu.failure = dist_use_device(o, d);
    return o->gpu.failure;
}

static tally_status check_vector(device *d, const tally_real *v)
{
    if ((uintptr_t)v % sizeof *v)
        return TALLY_FAIL(OPTION, "the address %p is not a multiple of %zu",
                          (const void *)v, sizeof *v);
    return v ? d->ops->check_address(d, v) : TALLY_OK;
}

tally_status dist_gpu_enter(tally_dist_optimizer *o, const tally_real *w, void *stream)
{
    if (!w)
        return TALLY_FAIL(OPTION, "a call for a GPU needs the weights, but w is NULL");
    TALLY_TRY(find_device(o, w, stream));
    return check_vector(o->gpu.device, w);
}

tally_status dist_gpu_leave(tally_dist_optimizer *o, tally_status status)
{
    if (!o->gpu.device) return status;
    const tally_status waited = device_finish(o->gpu.device, status);

    if (!status) o->gpu.failure = waited;
    o->gpu.device->stream = NULL; /* the program may destroy it */
    return waited;
}

static tally_status place(tally_dist_optimizer *o)
{
    dist_gpu *gpu = &o->gpu;

    if (!gpu->arena.device) {
        gpu->arena.device = gpu->device;
        TALLY_TRY(device_mirror_open(&gpu->flag, &gpu->arena, 1));
        TALLY_TRY(o->driver->open_on_gpu(o));
    }
    return o->driver->place_on_gpu(o);
}

tally_status dist_step_on_gpu(tally_dist_optimizer *o, tally_real *w, void *stream)
{
    dist_gpu *gpu = &o->gpu;

    if (!tally_dist_optimizer_takes_cuda(o))
        return TALLY_FAIL(
            UNSUPPORTED,
            "this method has no kernels for a GPU: pass its weights in host memory to tally_dist_optimizer_step");
    tally_status status = dist_gpu_enter(o, w, stream);

    if (!status) status = check_vector(gpu->device, o->g);
    if (!status) status = gpu->failure = place(o);
    gpu->w = w;
    if (!status) status = o->driver->step_on_gpu(o, w);
    gpu->w = NULL;
    return dist_gpu_leave(o, status);
}

tally_status dist_gpu_inspect(tally_dist_optimizer *o, const tally_real *x,
                              const tally_real *y, bool *is_found)
{
    const device_mirror *flag = &o->gpu.flag;
    const inspect_arguments a = {
        {0, o->objective.layout.length},
        x, y, flag->there
    };

    TALLY_TRY(device_clear(o->gpu.device, a.flag, 1));
    TALLY_TRY(device_run(o->gpu.device, KERNEL_inspect, &a, device_items(a.span)));
    TALLY_TRY(device_mirror_download(flag, 0, 1));
    TALLY_TRY(device_wait(o->gpu.device));
    *is_found = *(const unsigned char *)flag->here;
    return TALLY_OK;
}

tally_status dist_gpu_check(const tally_dist_optimizer *o)
{
    if (!o->gpu.failure) return TALLY_OK;
    return tally_fail(o->gpu.failure, __FILE__, __LINE__, __func__,
                      "a step on the GPU has failed: close the optimizer");
}

tally_status dist_gpu_fetch(tally_dist_optimizer *o)
{
    TALLY_TRY(dist_gpu_check(o));
    if (!o->gpu.device) return TALLY_OK;
    tally_status status = device_rounds_fetch(&o->gpu.rounds);

    if (!status) status = device_worker_fetch(&o->gpu.worker);
    return o->gpu.failure = device_finish(o->gpu.device, status);
}

void dist_gpu_close(dist_gpu *gpu)
{
    device_rounds_close(&gpu->rounds);
    device_worker_close(&gpu->worker);
    device_arena_free(&gpu->arena);
    device_close(gpu->device);
}

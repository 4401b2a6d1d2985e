/* cuda.c — an NVIDIA GPU as a device, through the CUDA driver.
 *
 * It uses the GPU's primary context, which it shares with the CUDA runtime and so with PyTorch.  Each
 * operation pushes that context and pops it again: any thread may call, and keeps its current
 * context.  A warp computes one item of a kernel. */

#include "base/status.h"
#include "kernels/device/cuda_compile.h"
#include "kernels/device/cuda_driver.h"
#include "kernels/device/device.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    BLOCK_THREADS = 128,
    BLOCK_WARPS = BLOCK_THREADS / 32,
    BLOCKS_MOST = INT32_MAX,
    ALLOCATOR_ALIGNMENT = 16
};

typedef struct cuda_device {
    device base;
    int number;
    cuda_gpu gpu;
    cuda_context context;
    cuda_module module;
    cuda_function kernels[DEVICE_KERNELS];
    device_allocator allocator;
    bool
        is_pending; /* work was queued since the last wait, so the stream has been checked */
} cuda_device;

#define GPU_CALL(c, ...) CUDA_CALL((c)->base.name, __VA_ARGS__)

static cuda_address address_of(const void *at)
{
    return (uintptr_t)at;
}

/* ---- the context and the stream ---- */

static tally_status push(cuda_device *c)
{
    return GPU_CALL(c, cuCtxPushCurrent, c->context);
}

/* Returns `status` with its message, or else that of the pop. */
static tally_status pop(cuda_device *c, tally_status status)
{
    cuda_context popped;
    cuda_result result = cuda.cuCtxPopCurrent(&popped);

    return status != TALLY_OK ? status
                              : cuda_check(c->base.name, "cuCtxPopCurrent", result);
}

/* A capture would record the work without running it, and a wait or an allocation would invalidate
 * the capture. */
static tally_status check_stream(cuda_device *c)
{
    unsigned capture = CUDA_NOT_CAPTURING;
    cuda_context context = NULL;
    cuda_result result = cuda.cuStreamIsCapturing(c->base.stream, &capture);

    if (result == CUDA_CAPTURE_IMPLICIT ||
        (result == CUDA_OK && capture != CUDA_NOT_CAPTURING))
        return TALLY_FAIL(
            UNSUPPORTED,
            "%s: a CUDA graph is being captured, and cannot contain an exchange, "
            "which waits for the host; exchange the gradients outside of the capture",
            c->base.name);
    TALLY_TRY(cuda_check(c->base.name, "cuStreamIsCapturing", result));
    TALLY_TRY(GPU_CALL(c, cuStreamGetCtx, c->base.stream, &context));
    if (context != c->context)
        return TALLY_FAIL(
            OPTION,
            "the stream %p does not belong to the primary context of %s, which has the tensors",
            c->base.stream, c->base.name);
    return TALLY_OK;
}

/* Pushes the context, unless it fails, for an operation that the stream must allow. */
static tally_status enter(cuda_device *c)
{
    TALLY_TRY(push(c));

    tally_status status = c->is_pending ? TALLY_OK : check_stream(c);

    return status == TALLY_OK ? TALLY_OK : pop(c, status);
}

static tally_status enter_to_queue(cuda_device *c)
{
    TALLY_TRY(enter(c));
    c->is_pending = true;
    return TALLY_OK;
}

/* ---- addresses ---- */

/* It asks for no context, because memory of cuMemMap and of cudaMallocAsync has none. */
static tally_status locate(const char *who, const void *at, int *gpu, bool *is_managed)
{
    unsigned attributes[] = {CUDA_POINTER_TYPE, CUDA_POINTER_IS_MANAGED,
                             CUDA_POINTER_GPU};
    unsigned type = 0, managed = 0;
    int number = -1;
    cuda_result result = cuda.cuPointerGetAttributes(
        sizeof attributes / sizeof *attributes, attributes,
        (void *[]){&type, &managed, &number}, address_of(at));
    bool is_unknown = result == CUDA_INVALID_VALUE || result == CUDA_INVALID_CONTEXT;

    if (!is_unknown) TALLY_TRY(cuda_check(who, "cuPointerGetAttributes", result));
    if (is_unknown || number < 0 || !(managed || type == CUDA_MEMORY_DEVICE))
        return TALLY_FAIL(OPTION,
                          "the address %p is in %s, and must be in a GPU's memory", at,
                          type == CUDA_MEMORY_HOST ? "pinned host memory"
                                                   : "host memory or has been freed");
    *gpu = number;
    *is_managed = managed;
    return TALLY_OK;
}

static tally_status check_address(device *d, const void *at)
{
    cuda_device *c = (cuda_device *)d;
    int gpu = 0;
    bool is_managed = false;

    TALLY_TRY(push(c));
    TALLY_TRY(pop(c, locate(d->name, at, &gpu, &is_managed)));
    if (gpu != c->number && !is_managed)
        return TALLY_FAIL(
            OPTION,
            "the address %p is in the memory of GPU %d, and must be in that of %s", at,
            gpu, d->name);
    return TALLY_OK;
}

/* ---- memory ---- */

static bool is_from_program(const cuda_device *c, device_memory memory)
{
    return memory == DEVICE_MEMORY && c->allocator.allocate;
}

/* Errors are ignored: the driver has then shut down at the process's exit, or the context has a
 * failure that an earlier call has reported. */
static void release(device *d, device_memory memory, void *at)
{
    cuda_device *c = (cuda_device *)d;
    cuda_context popped;

    if (is_from_program(c, memory)) {
        c->allocator.release(c->allocator.context, at);
        return;
    }
    if (cuda.cuCtxPushCurrent(c->context) != CUDA_OK) return;
    if (memory == DEVICE_PINNED)
        cuda.cuMemFreeHost(at);
    else
        cuda.cuMemFree(address_of(at));
    cuda.cuCtxPopCurrent(&popped);
}

/* The context is not pushed meanwhile, since the allocator may change the current one. */
static tally_status allocate_from_program(cuda_device *c, size_t bytes, void **at)
{
    TALLY_TRY(enter(c));
    TALLY_TRY(pop(c, TALLY_OK));
    *at = c->allocator.allocate(c->allocator.context, bytes);
    if (!*at)
        return TALLY_FAIL(MEMORY, "%s: the program's allocator failed", c->base.name);
    if (address_of(*at) % ALLOCATOR_ALIGNMENT)
        return TALLY_FAIL(
            OPTION,
            "the program's allocator returned %p, which is not aligned to %d bytes",
            *at, ALLOCATOR_ALIGNMENT);
    return check_address(&c->base, *at);
}

static tally_status allocate_from_driver(cuda_device *c, device_memory memory,
                                         size_t bytes, void **at)
{
    void *pinned = NULL;
    cuda_address address = 0;

    TALLY_TRY(enter(c));

    tally_status status = memory == DEVICE_PINNED
                              ? GPU_CALL(c, cuMemHostAlloc, &pinned, bytes, 0)
                              : GPU_CALL(c, cuMemAlloc, &address, bytes);

    if (status == TALLY_OK) *at = pinned ? pinned : (void *)(uintptr_t)address;
    return pop(c, status);
}

static tally_status allocate(device *d, device_memory memory, size_t bytes, void **at)
{
    cuda_device *c = (cuda_device *)d;

    *at = NULL;

    tally_status status = is_from_program(c, memory)
                              ? allocate_from_program(c, bytes, at)
                              : allocate_from_driver(c, memory, bytes, at);

    if (status != TALLY_OK && *at) {
        release(d, memory, *at);
        *at = NULL;
    }
    if (status == TALLY_MEMORY)
        return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT, "no %s memory for %zu bytes: %s",
                                  memory == DEVICE_PINNED ? "pinned host" : "GPU",
                                  bytes, tally_error_sentence());
    return status;
}

/* ---- work ---- */

static tally_status queue_copy(cuda_device *c, device_direction direction, void *to,
                               const void *from, size_t bytes)
{
    cuda_stream stream = c->base.stream;

    if (direction == DEVICE_UPLOAD)
        return GPU_CALL(c, cuMemcpyHtoDAsync, address_of(to), from, bytes, stream);
    if (direction == DEVICE_DOWNLOAD)
        return GPU_CALL(c, cuMemcpyDtoHAsync, to, address_of(from), bytes, stream);
    return GPU_CALL(c, cuMemcpyDtoDAsync, address_of(to), address_of(from), bytes,
                    stream);
}

static tally_status copy(device *d, device_direction direction, void *to,
                         const void *from, size_t bytes)
{
    cuda_device *c = (cuda_device *)d;

    TALLY_TRY(enter_to_queue(c));
    return pop(c, queue_copy(c, direction, to, from, bytes));
}

static tally_status clear(device *d, void *at, size_t bytes)
{
    cuda_device *c = (cuda_device *)d;

    TALLY_TRY(enter_to_queue(c));
    return pop(c, GPU_CALL(c, cuMemsetD8Async, address_of(at), 0, bytes, d->stream));
}

static tally_status run(device *d, device_kernel kernel, const void *arguments,
                        size_t items)
{
    cuda_device *c = (cuda_device *)d;
    size_t blocks = (items - 1) / BLOCK_WARPS + 1;
    void *parameters[] = {(void *)(uintptr_t)arguments,
                          &items}; /* the driver only reads them */

    if (blocks > BLOCKS_MOST)
        return TALLY_FAIL(UNSUPPORTED,
                          "%s: the kernel %s has %zu items, and a launch at most %zu",
                          d->name, device_kernel_name(kernel), items,
                          (size_t)BLOCKS_MOST * BLOCK_WARPS);
    TALLY_TRY(enter_to_queue(c));
    return pop(c, GPU_CALL(c, cuLaunchKernel, c->kernels[kernel], (unsigned)blocks, 1,
                           1, BLOCK_THREADS, 1, 1, 0, d->stream, parameters, NULL));
}

static tally_status wait_for_stream(device *d)
{
    cuda_device *c = (cuda_device *)d;
    tally_status status = enter(c);

    c->is_pending = false;
    TALLY_TRY(status);
    return pop(c, GPU_CALL(c, cuStreamSynchronize, d->stream));
}

/* ---- opening and closing ---- */

/* Errors are ignored, as in release. */
static void close_gpu(device *d)
{
    cuda_device *c = (cuda_device *)d;
    cuda_context popped;

    if (c->module && cuda.cuCtxPushCurrent(c->context) == CUDA_OK) {
        cuda.cuModuleUnload(c->module);
        cuda.cuCtxPopCurrent(&popped);
    }
    if (c->context) cuda.cuDevicePrimaryCtxRelease(c->gpu);
    free(c);
}

static const device_ops ops = {.allocate = allocate,
                               .release = release,
                               .copy = copy,
                               .clear = clear,
                               .run = run,
                               .wait = wait_for_stream,
                               .check_address = check_address,
                               .close = close_gpu};

static tally_status identify(cuda_device *c, int *architecture)
{
    char model[64] = "";
    int major = 0, minor = 0;

    snprintf(c->base.name, sizeof c->base.name, "GPU %d", c->number);
    TALLY_TRY(GPU_CALL(c, cuDeviceGet, &c->gpu, c->number));
    TALLY_TRY(GPU_CALL(c, cuDeviceGetName, model, sizeof model - 1, c->gpu));
    snprintf(c->base.name, sizeof c->base.name, "GPU %d (%s)", c->number, model);
    TALLY_TRY(GPU_CALL(c, cuDeviceGetAttribute, &major, CUDA_CAPABILITY_MAJOR, c->gpu));
    TALLY_TRY(GPU_CALL(c, cuDeviceGetAttribute, &minor, CUDA_CAPABILITY_MINOR, c->gpu));
    *architecture = 10 * major + minor;
    return TALLY_OK;
}

static tally_status load_kernels(cuda_device *c, const void *cubin)
{
    cuda_module module = NULL;

    TALLY_TRY(GPU_CALL(c, cuModuleLoadData, &module, cubin));
    c->module = module;
    for (device_kernel k = 0; k < DEVICE_KERNELS; k++)
        TALLY_TRY(GPU_CALL(c, cuModuleGetFunction, &c->kernels[k], module,
                           device_kernel_name(k)));
    return TALLY_OK;
}

static tally_status start(cuda_device *c)
{
    int architecture = 0;
    const void *cubin = NULL;
    cuda_context context = NULL;

    TALLY_TRY(identify(c, &architecture));
    TALLY_TRY(cuda_compile(c->base.name, cuda.major, architecture, &cubin));
    TALLY_TRY(GPU_CALL(c, cuDevicePrimaryCtxRetain, &context, c->gpu));
    c->context = context;
    TALLY_TRY(push(c));
    return pop(c, load_kernels(c, cubin));
}

tally_status device_open_cuda(device **d, int gpu, device_allocator allocator)
{
    int count = 0;

    *d = NULL;
    TALLY_TRY(cuda_load_driver(NULL));
    TALLY_TRY(device_count_cuda(&count));
    if (gpu < 0 || gpu >= count)
        return TALLY_FAIL(UNSUPPORTED, "there is no GPU %d: this process sees %d", gpu,
                          count);

    cuda_device *c = malloc(sizeof *c);

    if (!c) return TALLY_FAIL(MEMORY, "no memory to open GPU %d", gpu);
    *c = (cuda_device){.base.ops = &ops, .number = gpu, .allocator = allocator};

    tally_status status = start(c);

    if (status == TALLY_OK)
        *d = &c->base;
    else
        close_gpu(&c->base);
    return status;
}

tally_status device_find_cuda(const void *at, int *gpu)
{
    bool is_managed;

    TALLY_TRY(cuda_load_driver(NULL));
    return locate("the NVIDIA driver", at, gpu, &is_managed);
}

tally_status device_count_cuda(int *count)
{
    bool is_absent = false;
    tally_status status = cuda_load_driver(&is_absent);

    *count = 0;
    if (is_absent) return TALLY_OK;
    TALLY_TRY(status);
    return CUDA_CALL("the NVIDIA driver", cuDeviceGetCount, count);
}

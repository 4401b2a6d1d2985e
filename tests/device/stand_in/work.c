/* work.c — the stand-in's streams and modules, and the copies and kernels that wait on a stream.
 *
 * No stream waits for another, not even for the default one. */

#include "device/stand_in/driver.h"
#include "kernels/device/device.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STREAMS_MOST = 64, MODULES_MOST = 64, ARGUMENT_BYTES_MOST = 256 };

enum { WARP = 32, BLOCK_THREADS_MOST = 1024 };

static const struct kernel {
    const char *name;
    void (*run)(const void *arguments, size_t first, size_t end);
    size_t argument_bytes;
} kernels[] = {

#define KERNEL(name) {#name, kernel_##name, sizeof(name##_arguments)},
#include "kernels/device/kernels.def"
#undef KERNEL
};

/* One that has no context is free. */
static struct CUstream_st {
    cuda_context context;
    bool is_blocking, is_capturing;
} streams[STREAMS_MOST];

static struct CUmod_st {
    cuda_context context;

    struct CUfunc_st {
        cuda_module module;
        const struct kernel *kernel;
    } functions[DEVICE_KERNELS];
} modules[MODULES_MOST];

typedef struct work {
    struct work *next;
    cuda_context context;
    cuda_stream stream;

    enum { UPLOAD, DOWNLOAD, WITHIN, FILL, LAUNCH } kind;

    void *to;
    const void *from;
    size_t count; /* of bytes, or of items */
    unsigned char value;
    const struct kernel *kernel;
    alignas(max_align_t) char arguments[ARGUMENT_BYTES_MOST];
} work;

static work *queue, **queue_end = &queue;
static uint64_t uploaded, downloaded, launches;

void stand_in_cuda_counts(uint64_t counts[3])
{
    counts[0] = uploaded;
    counts[1] = downloaded;
    counts[2] = launches;
}

/* ---- streams ---- */

static bool is_stream(cuda_stream stream)
{
    return !stream ||
           ((uintptr_t)stream - (uintptr_t)streams < sizeof streams && stream->context);
}

bool is_any_stream_capturing(void)
{
    for (int i = 0; i < STREAMS_MOST; i++)
        if (streams[i].is_capturing) return true;
    return false;
}

/* The default stream is unusable while a blocking stream is captured. */
static bool is_captured(cuda_stream stream)
{
    for (int i = 0; !stream && i < STREAMS_MOST; i++)
        if (streams[i].is_capturing && streams[i].is_blocking &&
            streams[i].context == current_context())
            return true;
    return stream && stream->is_capturing;
}

static bool is_usable(cuda_stream stream)
{
    return is_stream(stream) && (!stream || stream->context == current_context()) &&
           !is_captured(stream);
}

cuda_result cuStreamCreate(cuda_stream *stream, unsigned flags)
{
    BEGIN(NEEDS_CONTEXT);
    for (int i = 0; i < STREAMS_MOST; i++) {
        if (streams[i].context) continue;
        streams[i] = (struct CUstream_st){current_context(),
                                          !(flags & CUDA_STREAM_NON_BLOCKING)};
        *stream = &streams[i];
        return CUDA_OK;
    }
    return CUDA_OUT_OF_MEMORY;
}

cuda_result cuStreamDestroy_v2(cuda_stream stream)
{
    BEGIN(NEEDS_INIT | RELEASES);
    REQUIRE(stream && is_stream(stream), CUDA_INVALID_HANDLE);
    *stream = (struct CUstream_st){};
    return this_call.result;
}

cuda_result cuStreamGetCtx(cuda_stream stream, cuda_context *context)
{
    BEGIN(stream ? NEEDS_INIT : NEEDS_CONTEXT);
    REQUIRE(is_stream(stream), CUDA_INVALID_HANDLE);
    *context = stream ? stream->context : current_context();
    return CUDA_OK;
}

cuda_result cuStreamBeginCapture_v2(cuda_stream stream, unsigned)
{
    BEGIN(NEEDS_INIT);
    REQUIRE(stream && is_stream(stream), CUDA_INVALID_HANDLE);
    stream->is_capturing = true;
    return CUDA_OK;
}

cuda_result cuStreamEndCapture(cuda_stream stream, struct CUgraph_st **graph)
{
    BEGIN(NEEDS_INIT);
    REQUIRE(stream && is_stream(stream), CUDA_INVALID_HANDLE);
    stream->is_capturing = false;
    *graph = NULL;
    return CUDA_OK;
}

cuda_result cuStreamIsCapturing(cuda_stream stream, unsigned *capture)
{
    BEGIN(stream ? NEEDS_INIT : NEEDS_CONTEXT);
    REQUIRE(is_stream(stream), CUDA_INVALID_HANDLE);
    if (!stream && is_captured(stream)) return CUDA_CAPTURE_IMPLICIT;
    *capture = is_captured(stream) ? CUDA_CAPTURING : CUDA_NOT_CAPTURING;
    return CUDA_OK;
}

/* ---- the queue ---- */

static bool has_valid_ranges(const work *w)
{
    const bool writes = w->kind == UPLOAD || w->kind == WITHIN || w->kind == FILL;
    const bool reads = w->kind == DOWNLOAD || w->kind == WITHIN;

    return (!writes || is_gpu_range(w->context->gpu, w->to, w->count)) &&
           (!reads || is_gpu_range(w->context->gpu, w->from, w->count));
}

static cuda_result run(const work *w)
{
    REQUIRE(has_valid_ranges(w),
            CUDA_ILLEGAL_ADDRESS); /* it may have been freed meanwhile */
    if (w->kind == FILL)
        memset(w->to, w->value, w->count);
    else if (w->kind != LAUNCH)
        memcpy(w->to, w->from, w->count);
    else if (w->count > 0)
        w->kernel->run(w->arguments, 0, w->count);
    return CUDA_OK;
}

/* Without a context, the work of all streams. */
static cuda_result run_work(cuda_context context, cuda_stream stream)
{
    cuda_result result = CUDA_OK;
    work **link = &queue;

    for (work *w; (w = *link);) {
        if (context && (w->context != context || w->stream != stream)) {
            link = &w->next;
            continue;
        }
        if (result == CUDA_OK) result = run(w);
        *link = w->next;
        free(w);
    }
    queue_end = link;
    return result;
}

void run_all_work(void)
{
    run_work(NULL, NULL);
}

static cuda_result enqueue(work w, cuda_stream stream)
{
    w.context = current_context();
    w.stream = stream;
    REQUIRE(is_usable(stream), CUDA_INVALID_HANDLE);
    REQUIRE(has_valid_ranges(&w), CUDA_INVALID_VALUE);

    work *queued = malloc(sizeof *queued);

    if (!queued) return CUDA_OUT_OF_MEMORY;
    *queued = w;
    *queue_end = queued;
    queue_end = &queued->next;
    uploaded += w.kind == UPLOAD ? w.count : 0;
    downloaded += w.kind == DOWNLOAD ? w.count : 0;
    launches += w.kind == LAUNCH;
    return CUDA_OK;
}

cuda_result cuStreamSynchronize(cuda_stream stream)
{
    BEGIN(NEEDS_CONTEXT);
    REQUIRE(is_usable(stream), CUDA_INVALID_HANDLE);
    return run_work(current_context(), stream);
}

/* ---- copies ---- */

static void *pointer(cuda_address at)
{
    return (void *)(uintptr_t)at;
}

cuda_result cuMemcpyHtoDAsync_v2(cuda_address to, const void *from, size_t bytes,
                                 cuda_stream stream)
{
    BEGIN(NEEDS_CONTEXT);
    return enqueue((work){.kind = UPLOAD, pointer(to), from, bytes}, stream);
}

cuda_result cuMemcpyDtoHAsync_v2(void *to, cuda_address from, size_t bytes,
                                 cuda_stream stream)
{
    BEGIN(NEEDS_CONTEXT);
    return enqueue((work){.kind = DOWNLOAD, to, pointer(from), bytes}, stream);
}

cuda_result cuMemcpyDtoDAsync_v2(cuda_address to, cuda_address from, size_t bytes,
                                 cuda_stream stream)
{
    BEGIN(NEEDS_CONTEXT);
    return enqueue((work){.kind = WITHIN, pointer(to), pointer(from), bytes}, stream);
}

cuda_result cuMemsetD8Async(cuda_address at, unsigned char value, size_t bytes,
                            cuda_stream stream)
{
    BEGIN(NEEDS_CONTEXT);
    return enqueue((work){.kind = FILL, pointer(at), NULL, bytes, value}, stream);
}

static cuda_result copy_now(work w)
{
    const cuda_result result = enqueue(w, NULL);

    return result != CUDA_OK ? result : run_work(current_context(), NULL);
}

cuda_result cuMemcpyHtoD_v2(cuda_address to, const void *from, size_t bytes)
{
    BEGIN(NEEDS_CONTEXT);
    return copy_now((work){.kind = UPLOAD, pointer(to), from, bytes});
}

cuda_result cuMemcpyDtoH_v2(void *to, cuda_address from, size_t bytes)
{
    BEGIN(NEEDS_CONTEXT);
    return copy_now((work){.kind = DOWNLOAD, to, pointer(from), bytes});
}

/* ---- kernels ---- */

static bool is_in_modules(const void *at)
{
    return (uintptr_t)at - (uintptr_t)modules < sizeof modules;
}

static bool is_current_module(cuda_module module)
{
    return is_in_modules(module) && module->context == current_context();
}

cuda_result cuModuleLoadData(cuda_module *module, const void *image)
{
    char expected[32];

    BEGIN(NEEDS_CONTEXT);
    snprintf(expected, sizeof expected, STAND_IN_CUBIN, settings.architecture,
             sizeof(tally_real));
    REQUIRE(strcmp(image, expected) == 0, CUDA_NO_BINARY);
    for (int i = 0; i < MODULES_MOST; i++) {
        if (modules[i].context) continue;
        modules[i].context = current_context();
        *module = &modules[i];
        state.modules++;
        return CUDA_OK;
    }
    return CUDA_OUT_OF_MEMORY;
}

static void unload(cuda_module module)
{
    *module = (struct CUmod_st){};
    state.modules--;
}

void unload_modules(cuda_context context)
{
    for (int i = 0; i < MODULES_MOST; i++)
        if (modules[i].context == context) unload(&modules[i]);
}

cuda_result cuModuleUnload(cuda_module module)
{
    BEGIN(NEEDS_CONTEXT | RELEASES);
    REQUIRE(is_current_module(module), CUDA_INVALID_HANDLE);
    unload(module);
    return this_call.result;
}

cuda_result cuModuleGetFunction(cuda_function *function, cuda_module module,
                                const char *name)
{
    BEGIN(NEEDS_CONTEXT);
    REQUIRE(is_current_module(module), CUDA_INVALID_HANDLE);
    for (int k = 0; k < DEVICE_KERNELS; k++) {
        if (strcmp(kernels[k].name, name) != 0) continue;
        module->functions[k] = (struct CUfunc_st){module, &kernels[k]};
        *function = &module->functions[k];
        return CUDA_OK;
    }
    return violation(__func__, CUDA_NOT_FOUND, "the name of a kernel");
}

/* As in warps.cu, warp w computes item w, and only the first dimension counts. */
cuda_result cuLaunchKernel(cuda_function function, unsigned grid_x, unsigned grid_y,
                           unsigned grid_z, unsigned block_x, unsigned block_y,
                           unsigned block_z, unsigned shared_bytes, cuda_stream stream,
                           void **parameters, void **extra)
{
    BEGIN(NEEDS_CONTEXT);
    REQUIRE(is_in_modules(function) && is_current_module(function->module),
            CUDA_INVALID_HANDLE);
    REQUIRE(grid_x >= 1 && grid_x <= INT32_MAX && grid_y == 1 && grid_z == 1,
            CUDA_INVALID_VALUE);
    REQUIRE(block_x >= WARP && block_x <= BLOCK_THREADS_MOST && block_x % WARP == 0,
            CUDA_INVALID_VALUE);
    REQUIRE(block_y == 1 && block_z == 1 && shared_bytes == 0, CUDA_INVALID_VALUE);
    REQUIRE(parameters && !extra, CUDA_INVALID_VALUE);
    REQUIRE(function->kernel->argument_bytes <= ARGUMENT_BYTES_MOST,
            CUDA_INVALID_VALUE);

    work w = {
        .kind = LAUNCH, .count = *(size_t *)parameters[1], .kernel = function->kernel};

    memcpy(w.arguments, parameters[0], w.kernel->argument_bytes);
    state.warps = (uint64_t)grid_x * (block_x / WARP);
    if (w.count > state.warps) w.count = state.warps;
    if (settings.skipped_kernel && strcmp(settings.skipped_kernel, w.kernel->name) == 0)
        w.count = 0;
    return enqueue(w, stream);
}

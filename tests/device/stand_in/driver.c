/* driver.c — the stand-in's initialization, failures, GPUs and contexts. */

#include "device/stand_in/driver.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { DEPTH_MOST = 8 };

stand_in_state state;
struct settings settings;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static bool is_initialized;
static struct CUctx_st primary[STAND_IN_GPUS_MOST];
static thread_local cuda_context stack[DEPTH_MOST];
static thread_local int depth;

stand_in_state *stand_in_cuda_state(void)
{
    return &state;
}

/* ---- what every call does ---- */

cuda_result violation(const char *name, cuda_result result, const char *rule)
{
    fprintf(stderr, "stand-in driver: %s requires %s\n", name, rule);
    state.violations++;
    return result;
}

cuda_context current_context(void)
{
    return depth > 0 ? stack[depth - 1] : NULL;
}

static bool is_active(cuda_context context)
{
    for (int gpu = 0; gpu < settings.gpus; gpu++)
        if (context == &primary[gpu]) return state.references[gpu] > 0;
    return false;
}

static bool fails(const char *name)
{
    state.calls++;
    if (state.calls_to_failure == 0 || --state.calls_to_failure > 0) return false;
    state.failed_call = name;
    run_all_work();
    return true;
}

bool stand_in_cuda_fails(const char *name)
{
    pthread_mutex_lock(&lock);
    const bool does = fails(name);
    pthread_mutex_unlock(&lock);
    return does;
}

call begin_call(const char *name, int needs)
{
    pthread_mutex_lock(&lock);
    if (state.is_shut_down) return (call){CUDA_DEINITIALIZED};
    if (needs != NEEDS_NOTHING && !is_initialized)
        return (call){violation(name, CUDA_NOT_INITIALIZED, "cuInit")};
    if (needs & NEEDS_CONTEXT && !is_active(current_context()))
        return (call){violation(name, CUDA_INVALID_CONTEXT, "a current context")};
    if (fails(name))
        return (call){state.runs_out_of_memory ? CUDA_OUT_OF_MEMORY : CUDA_UNKNOWN,
                      needs & RELEASES};
    return (call){CUDA_OK, true};
}

void end_call(call *)
{
    pthread_mutex_unlock(&lock);
}

cuda_result cuGetErrorString(cuda_result result, const char **text)
{
    *text = result == CUDA_OUT_OF_MEMORY   ? "out of memory"
            : result == CUDA_DEINITIALIZED ? "driver shutting down"
            : result == CUDA_UNKNOWN       ? "a planted failure"
                                           : NULL;
    return *text ? CUDA_OK : CUDA_INVALID_VALUE;
}

/* ---- the driver and its GPUs ---- */

static int setting(const char *name, int otherwise)
{
    const char *text = getenv(name);

    return text ? (int)strtol(text, NULL, 10) : otherwise;
}

cuda_result cuInit(unsigned flags)
{
    BEGIN(NEEDS_NOTHING);
    REQUIRE(flags == 0, CUDA_INVALID_VALUE);
    if (is_initialized) return CUDA_OK;
    settings =
        (struct settings){.gpus = setting("STAND_IN_CUDA_GPUS", 1),
                          .version = setting("STAND_IN_CUDA_VERSION", 13000),
                          .architecture = setting("STAND_IN_CUDA_ARCHITECTURE", 90),
                          .any_address = setting("STAND_IN_CUDA_ANY_ADDRESS", 0),
                          .skipped_kernel = getenv("STAND_IN_CUDA_SKIP")};
    REQUIRE(settings.gpus <= STAND_IN_GPUS_MOST, CUDA_INVALID_VALUE);
    is_initialized = settings.gpus > 0;
    return is_initialized ? CUDA_OK : CUDA_NO_DEVICE;
}

cuda_result cuDriverGetVersion(int *version)
{
    BEGIN(NEEDS_INIT);
    *version = settings.version;
    return CUDA_OK;
}

cuda_result cuDeviceGetCount(int *count)
{
    BEGIN(NEEDS_INIT);
    *count = settings.gpus;
    return CUDA_OK;
}

static bool exists(cuda_gpu gpu)
{
    return gpu >= 0 && gpu < settings.gpus;
}

cuda_result cuDeviceGet(cuda_gpu *gpu, int number)
{
    BEGIN(NEEDS_INIT);
    REQUIRE(exists(number), CUDA_INVALID_DEVICE);
    *gpu = number;
    return CUDA_OK;
}

cuda_result cuDeviceGetName(char *name, int size, cuda_gpu gpu)
{
    BEGIN(NEEDS_INIT);
    REQUIRE(exists(gpu), CUDA_INVALID_DEVICE);
    snprintf(name, (size_t)size, "Stand-in");
    return CUDA_OK;
}

cuda_result cuDeviceGetAttribute(int *value, unsigned attribute, cuda_gpu gpu)
{
    BEGIN(NEEDS_INIT);
    REQUIRE(exists(gpu), CUDA_INVALID_DEVICE);
    REQUIRE(attribute == CUDA_CAPABILITY_MAJOR || attribute == CUDA_CAPABILITY_MINOR,
            CUDA_INVALID_VALUE);
    *value = attribute == CUDA_CAPABILITY_MAJOR ? settings.architecture / 10
                                                : settings.architecture % 10;
    return CUDA_OK;
}

/* ---- contexts ---- */

cuda_result cuDevicePrimaryCtxRetain(cuda_context *context, cuda_gpu gpu)
{
    BEGIN(NEEDS_INIT);
    REQUIRE(exists(gpu), CUDA_INVALID_DEVICE);
    if (state.references[gpu]++ == 0) state.activations[gpu]++;
    primary[gpu].gpu = gpu;
    *context = &primary[gpu];
    return CUDA_OK;
}

/* The last release also frees the context's memory on a GPU.  Here that stays, to show a leak. */
cuda_result cuDevicePrimaryCtxRelease_v2(cuda_gpu gpu)
{
    BEGIN(NEEDS_INIT | RELEASES);
    REQUIRE(exists(gpu), CUDA_INVALID_DEVICE);
    REQUIRE(state.references[gpu] > 0, CUDA_INVALID_CONTEXT);
    if (--state.references[gpu] == 0) unload_modules(&primary[gpu]);
    return this_call.result;
}

cuda_result cuCtxPushCurrent_v2(cuda_context context)
{
    BEGIN(NEEDS_INIT);
    REQUIRE(is_active(context), CUDA_INVALID_CONTEXT);
    REQUIRE(depth < DEPTH_MOST, CUDA_INVALID_VALUE); /* pops are missing */
    stack[depth++] = context;
    return CUDA_OK;
}

cuda_result cuCtxPopCurrent_v2(cuda_context *context)
{
    BEGIN(NEEDS_INIT | RELEASES);
    REQUIRE(depth > 0, CUDA_INVALID_CONTEXT);
    depth--;
    if (context) *context = stack[depth];
    return this_call.result;
}

cuda_result cuCtxGetCurrent(cuda_context *context)
{
    BEGIN(NEEDS_INIT);
    *context = current_context();
    return CUDA_OK;
}

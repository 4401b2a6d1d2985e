/* cuda_driver.c — loads the CUDA driver, and words its errors. */

#include "kernels/device/cuda_driver.h"

#include "base/status.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

#define DRIVER "libcuda.so.1"

cuda_driver cuda;

bool cuda_find_symbol(void *library, const char *symbol, void *function)
{
    void *address = dlsym(library, symbol);

    memcpy(function, &address, sizeof address);
    return address != NULL;
}

tally_status cuda_check(const char *who, const char *call, cuda_result result)
{
    const char *text = NULL;

    if (result == CUDA_OK) return TALLY_OK;
    if (cuda.cuGetErrorString(result, &text) != CUDA_OK) text = "unknown error";
    if (result == CUDA_OUT_OF_MEMORY)
        return TALLY_FAIL_BECAUSE(MEMORY, NAMED_LIMIT, "%s: %s failed: %s", who, call,
                                  text);
    return TALLY_FAIL(UNSUPPORTED, "%s: %s failed: %s (CUDA error %u)", who, call, text,
                      result);
}

static tally_status find_calls(void *library)
{
#define CALL(name, suffix, ...) {#name #suffix, &cuda.name},

    static const struct {
        const char *symbol;
        void *function;
    } calls[] = {

#include "kernels/device/cuda_driver.def"
    };
#undef CALL

    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        if (!cuda_find_symbol(library, calls[i].symbol, calls[i].function))
            return TALLY_FAIL(UNSUPPORTED,
                              "the NVIDIA driver (" DRIVER
                              ") has no %s; install one for CUDA %d or newer",
                              calls[i].symbol, CUDA_OLDEST_MAJOR);
    return TALLY_OK;
}

/* The library stays loaded after a failure too, since the driver may have started threads. */
static tally_status load(bool *is_absent)
{
    void *library = dlopen(DRIVER, RTLD_NOW | RTLD_LOCAL);
    int version = 0;

    *is_absent = !library;
    if (!library)
        return TALLY_FAIL(UNSUPPORTED,
                          "GPU memory needs the NVIDIA driver, and " DRIVER
                          " cannot be loaded (%s); "
                          "install the driver, or start the container with --gpus all",
                          dlerror());
    TALLY_TRY(find_calls(library));

    cuda_result result = cuda.cuInit(0);

    *is_absent = result == CUDA_NO_DEVICE || result == CUDA_STUB_LIBRARY;
    if (result == CUDA_NO_DEVICE)
        return TALLY_FAIL(
            UNSUPPORTED,
            "the NVIDIA driver finds no GPU; check nvidia-smi and CUDA_VISIBLE_DEVICES");
    if (result == CUDA_STUB_LIBRARY)
        return TALLY_FAIL(UNSUPPORTED,
                          DRIVER " is the CUDA toolkit's stub, not the NVIDIA driver; "
                                 "remove its folder from LD_LIBRARY_PATH");
    TALLY_TRY(cuda_check("the NVIDIA driver", "cuInit", result));
    TALLY_TRY(CUDA_CALL("the NVIDIA driver", cuDriverGetVersion, &version));
    cuda.major = version / 1000;
    if (cuda.major < CUDA_OLDEST_MAJOR)
        return TALLY_FAIL(
            UNSUPPORTED,
            "the NVIDIA driver is for CUDA %d.%d; install one for CUDA %d or newer",
            cuda.major, version % 1000 / 10, CUDA_OLDEST_MAJOR);
    return TALLY_OK;
}

tally_status cuda_load_driver(bool *is_absent)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static bool is_loaded;
    bool absent = false;

    pthread_mutex_lock(&lock);
    tally_status status = is_loaded ? TALLY_OK : load(&absent);
    is_loaded = status == TALLY_OK;
    pthread_mutex_unlock(&lock);
    if (is_absent) *is_absent = absent;
    return status;
}

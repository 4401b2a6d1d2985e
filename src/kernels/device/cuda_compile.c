/* cuda_compile.c — loads NVRTC, and compiles the kernels' embedded text.
 *
 * The result is a CUBIN and not PTX: a driver runs the CUBINs of every NVRTC of its major version,
 * but refuses the PTX of a newer minor version. */

#include "kernels/device/cuda_compile.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "base/status.h"
#include "kernels/device/cuda_driver.h"
#include "kernels/device/cuda_texts.h"

#include <assert.h>
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { OPTIONS_MOST = 16 };

static tally_status check(const nvrtc *n, const char *call, nvrtc_result result)
{
    if (result == NVRTC_OK) return TALLY_OK;
    if (result == NVRTC_OUT_OF_MEMORY)
        return TALLY_FAIL(MEMORY, "%s: no memory for %s of %s", n->gpu, call, n->file);
    return TALLY_FAIL(UNSUPPORTED, "%s: %s of %s failed: %s", n->gpu, call, n->file,
                      n->nvrtcGetErrorString(result));
}

#define NVRTC_CALL(n, name, ...) check(n, #name, (n)->name(__VA_ARGS__))

static tally_status find_calls(nvrtc *n)
{
#define CALL(type, name, ...) {#name, &n->name},

    const struct {
        const char *symbol;
        void *function;
    } calls[] = {

#include "kernels/device/cuda_nvrtc.def"
    };
#undef CALL

    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        if (!cuda_find_symbol(n->library, calls[i].symbol, calls[i].function))
            return TALLY_FAIL(UNSUPPORTED, "%s: %s has no %s", n->gpu, n->file,
                              calls[i].symbol);
    return TALLY_OK;
}

static tally_status knows_architecture(const nvrtc *n, bool *knows)
{
    int count = 0;

    TALLY_TRY(NVRTC_CALL(n, nvrtcGetNumSupportedArchs, &count));

    TALLY_SCOPED int *known = tally_allocate((size_t)count, sizeof *known);

    if (!known)
        return TALLY_FAIL(MEMORY, "no memory for the architectures of %s", n->file);
    TALLY_TRY(NVRTC_CALL(n, nvrtcGetSupportedArchs, known));
    for (int i = 0; i < count; i++)
        *knows |= known[i] == n->architecture;
    return TALLY_OK;
}

/* The library stays loaded. */
static bool open_library(nvrtc *n, int major)
{
    snprintf(n->file, sizeof n->file, "libnvrtc.so.%d", major);
    n->library = dlopen(n->file, RTLD_NOW | RTLD_LOCAL);
    return n->library != NULL;
}

bool nvrtc_is_installed(int driver_major)
{
    for (int major = driver_major; major >= CUDA_OLDEST_MAJOR; major--)
        if (open_library(&(nvrtc){}, major)) return true;
    return false;
}

tally_status nvrtc_load(nvrtc *n, const char *gpu, int driver_major, int architecture)
{
    char reasons[512] = "";

    *n = (nvrtc){.gpu = gpu, .architecture = architecture};
    for (int major = driver_major; major >= CUDA_OLDEST_MAJOR; major--) {
        size_t used = strlen(reasons);
        const char *comma = used ? ", " : "";
        bool knows = false;

        if (!open_library(n, major)) {
            snprintf(reasons + used, sizeof reasons - used, "%s%s", comma, dlerror());
            continue;
        }
        TALLY_TRY(find_calls(n));
        TALLY_TRY(knows_architecture(n, &knows));
        if (knows) return TALLY_OK;
        snprintf(reasons + used, sizeof reasons - used, "%s%s does not know sm_%d",
                 comma, n->file, architecture);
    }
    return TALLY_FAIL(
        UNSUPPORTED,
        "%s needs NVRTC to compile its kernels (%s); install the CUDA toolkit or "
        "pip's %s, and add the folder of libnvrtc to LD_LIBRARY_PATH",
        gpu, reasons,
        driver_major > 12 && architecture >= 75 ? "nvidia-cuda-nvrtc"
                                                : "nvidia-cuda-nvrtc-cu12");
}

char *nvrtc_log(const nvrtc *n, nvrtc_program program)
{
    size_t bytes = 0;

    if (n->nvrtcGetProgramLogSize(program, &bytes) != NVRTC_OK) return NULL;

    char *log = calloc(bytes + 1, 1);

    if (log && n->nvrtcGetProgramLog(program, log) == NVRTC_OK) return log;
    free(log);
    return NULL;
}

/* Adds the log's first error to the message. */
static tally_status explain(const nvrtc *n, nvrtc_program program, tally_status status)
{
    char *log = status == TALLY_UNSUPPORTED ? nvrtc_log(n, program) : NULL;
    const char *line = log ? strstr(log, "error") : NULL;

    if (line) {
        while (line > log && line[-1] != '\n')
            line--;
        status = TALLY_FAIL(UNSUPPORTED, "%s: %.*s", tally_error_sentence(),
                            (int)strcspn(line, "\n"), line);
    }
    free(log);
    return status;
}

tally_status nvrtc_compile(const nvrtc *n, const char *const *options,
                           nvrtc_program *program)
{
    const char *names[CUDA_HEADERS], *texts[CUDA_HEADERS];
    char target[48];
    /* Without fused multiply-adds, NVRTC's defaults round as IEEE 754 and the CPU do. */
    const char *all[OPTIONS_MOST] = {target, "--fmad=false", "-default-device",
                                     "--std=c++20"};
    int count = 0;

    snprintf(target, sizeof target, "--gpu-architecture=sm_%d", n->architecture);
    while (all[count])
        count++;
    for (; *options; options++) {
        assert(count < OPTIONS_MOST);
        all[count++] = *options;
    }
    for (size_t i = 0; i < CUDA_HEADERS; i++) {
        names[i] = cuda_headers[i].name;
        texts[i] = (const char *)cuda_headers[i].text;
    }
    *program = NULL;
    TALLY_TRY(NVRTC_CALL(n, nvrtcCreateProgram, program, (const char *)cuda_source,
                         "warps.cu", CUDA_HEADERS, texts, names));
    return explain(n, *program,
                   NVRTC_CALL(n, nvrtcCompileProgram, *program, count, all));
}

/* ---- the compiled kernels of this process ---- */

typedef struct image {
    struct image *next;
    int architecture;
    alignas(16) char cubin[];
} image;

static image *images;
static pthread_mutex_t images_lock = PTHREAD_MUTEX_INITIALIZER;

static tally_status keep_cubin(const nvrtc *n, nvrtc_program program)
{
    size_t bytes = 0;

    TALLY_TRY(NVRTC_CALL(n, nvrtcGetCUBINSize, program, &bytes));

    image *made = malloc(sizeof *made + bytes);

    if (!made) return TALLY_FAIL(MEMORY, "no memory for the kernels of %s", n->gpu);

    tally_status status = NVRTC_CALL(n, nvrtcGetCUBIN, program, made->cubin);

    if (status != TALLY_OK) {
        free(made);
        return status;
    }
    made->architecture = n->architecture;
    made->next = images;
    images = made;
    return TALLY_OK;
}

/* Puts the new image first. */
static tally_status add_image(const char *gpu, int driver_major, int architecture)
{
    static const char *const options[] = {
#ifdef TALLY_DOUBLE
        "-DTALLY_DOUBLE",
#endif
        NULL};
    nvrtc n;
    nvrtc_program program = NULL;

    TALLY_TRY(nvrtc_load(&n, gpu, driver_major, architecture));

    tally_status status = nvrtc_compile(&n, options, &program);

    if (status == TALLY_OK) status = keep_cubin(&n, program);
    if (program) n.nvrtcDestroyProgram(&program);
    return status;
}

tally_status cuda_compile(const char *gpu, int driver_major, int architecture,
                          const void **cubin)
{
    tally_status status = TALLY_OK;

    pthread_mutex_lock(&images_lock);

    const image *found = images;

    while (found && found->architecture != architecture)
        found = found->next;
    if (!found) {
        status = add_image(gpu, driver_major, architecture);
        found = images;
    }
    *cubin = status == TALLY_OK ? found->cubin : NULL;
    pthread_mutex_unlock(&images_lock);
    return status;
}

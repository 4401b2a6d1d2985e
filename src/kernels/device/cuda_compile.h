/* cuda_compile.h — compiles the kernels for a GPU with NVRTC, which is loaded at run time.
 *
 * An architecture is a compute capability times ten: 90 is sm_90.  The test device_cuda_headers
 * compares these declarations with NVIDIA's nvrtc.h. */

#ifndef TALLY_KERNELS_DEVICE_CUDA_COMPILE_H
#define TALLY_KERNELS_DEVICE_CUDA_COMPILE_H

#include "tally/status.h"

/* *cubin <- the machine code of warps.cu, which stays until the process ends.  Only the first call
 * for an architecture compiles.  Any thread may call it.  `gpu` is a name for messages. */
tally_status cuda_compile(const char *gpu, int driver_major, int architecture,
                          const void **cubin);

/* Whether any NVRTC for that driver can be loaded. */
bool nvrtc_is_installed(int driver_major);

/* ---- the steps of cuda_compile ---- */

typedef unsigned nvrtc_result;
// NOLINTNEXTLINE(clang-diagnostic-reserved-identifier)
typedef struct _nvrtcProgram *nvrtc_program;

enum { NVRTC_OK = 0, NVRTC_OUT_OF_MEMORY = 1 };

typedef struct nvrtc {
#define CALL(type, name, ...) type (*name)(__VA_ARGS__);
#include "kernels/device/cuda_nvrtc.def"
#undef CALL
    void *library;
    char file[32];
    const char *gpu;
    int architecture;
} nvrtc;

/* Loads the newest NVRTC that knows the architecture and whose code the driver can run. */
tally_status nvrtc_load(nvrtc *n, const char *gpu, int driver_major, int architecture);

/* Compiles warps.cu with further options, which end with NULL.  The caller destroys a program that
 * is not NULL, also after a failure. */
tally_status nvrtc_compile(const nvrtc *n, const char *const *options,
                           nvrtc_program *program);

/* The compiler's messages, to be freed; NULL if they cannot be had. */
char *nvrtc_log(const nvrtc *n, nvrtc_program program);

#endif

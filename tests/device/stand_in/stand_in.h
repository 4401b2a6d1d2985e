/* stand_in.h — a libcuda.so.1 and a libnvrtc.so.13 for machines without a GPU.
 *
 * Their folder goes into LD_LIBRARY_PATH.  A GPU's memory is from malloc, and the kernels run on the
 * CPU.  Work waits until its own stream is synchronized.  A call that breaks a rule of cuda.h or
 * nvrtc.h is printed, counted and fails.  cuInit reads these variables:
 *
 *     STAND_IN_CUDA_GPUS           how many there are; by default 1
 *     STAND_IN_CUDA_VERSION        of the driver; by default 13000
 *     STAND_IN_CUDA_ARCHITECTURE   of the GPUs; by default 90
 *     STAND_IN_CUDA_SKIP           the name of a kernel that does nothing
 *     STAND_IN_CUDA_ANY_ADDRESS    1: every address is in the memory of GPU 0 */

#ifndef TEST_STAND_IN_H
#define TEST_STAND_IN_H

#include "kernels/device/cuda_compile.h"
#include "kernels/device/cuda_driver.h"

#include <stdint.h>

enum { STAND_IN_GPUS_MOST = 4 };

enum { /* results beside those of cuda_driver.h */
       CUDA_NOT_INITIALIZED = 3,
       CUDA_DEINITIALIZED = 4,
       CUDA_INVALID_DEVICE = 101,
       CUDA_NO_BINARY = 209,
       CUDA_INVALID_HANDLE = 400,
       CUDA_NOT_FOUND = 500,
       CUDA_ILLEGAL_ADDRESS = 700,
       CUDA_CAPTURE_UNSUPPORTED = 900,
       CUDA_UNKNOWN = 999
};

enum { CUDA_STREAM_NON_BLOCKING = 1, CUDA_CAPTURING = 1, CUDA_ATTACH_GLOBAL = 1 };

enum { NVRTC_INVALID_OPTION = 5, NVRTC_COMPILATION = 6 };

/* What a CUBIN is here: the architecture, and the size of tally_real. */
#define STAND_IN_CUBIN "sm_%d, %zu bytes"

/* Tests read and set it while no other thread is in a call. */
typedef struct stand_in_state {
    /* The call that counts this down to 0 fails, after all queued work has run.  One that releases
     * something still does so. */
    int calls_to_failure;
    bool runs_out_of_memory; /* that failure's kind */
    const char *failed_call;
    bool is_shut_down; /* as during the process's exit */

    int violations;
    int allocations, modules, programs, references[STAND_IN_GPUS_MOST]; /* that exist */
    int activations[STAND_IN_GPUS_MOST]; /* of each primary context */
    int compilations;
    uint64_t calls, warps; /* warps: of the last launch */
} stand_in_state;

#pragma GCC visibility push(default)

stand_in_state *stand_in_cuda_state(void);

/* The bytes uploaded, the bytes downloaded and the kernels launched. */
void stand_in_cuda_counts(uint64_t counts[3]);

/* Counts a call of NVRTC, and tells whether it is to fail. */
bool stand_in_cuda_fails(const char *call);

struct CUgraph_st;

#define CALL(name, suffix, ...) cuda_result name##suffix(__VA_ARGS__);
#include "device/stand_in/calls.def"
#include "kernels/device/cuda_driver.def"
#undef CALL

#define CALL(type, name, ...) type name(__VA_ARGS__);
#include "kernels/device/cuda_nvrtc.def"
#undef CALL

#pragma GCC visibility pop

#endif

/* cuda_driver.h — the CUDA driver, loaded at run time so that no build needs CUDA.
 *
 * The test device_cuda_headers compares these declarations with NVIDIA's cuda.h. */

#ifndef TALLY_KERNELS_DEVICE_CUDA_DRIVER_H
#define TALLY_KERNELS_DEVICE_CUDA_DRIVER_H

#include "tally/status.h"

typedef unsigned cuda_result;
typedef int cuda_gpu;
typedef unsigned long long cuda_address;
typedef struct CUctx_st *cuda_context;
typedef struct CUmod_st *cuda_module;
typedef struct CUfunc_st *cuda_function;
typedef struct CUstream_st *cuda_stream;

enum { CUDA_OLDEST_MAJOR = 12 }; /* of the driver and of NVRTC */

enum { /* results */
       CUDA_OK = 0,
       CUDA_INVALID_VALUE = 1,
       CUDA_OUT_OF_MEMORY = 2,
       CUDA_STUB_LIBRARY = 34,
       CUDA_NO_DEVICE = 100,
       CUDA_INVALID_CONTEXT = 201,
       CUDA_CAPTURE_IMPLICIT = 906
};

enum { CUDA_CAPABILITY_MAJOR = 75, CUDA_CAPABILITY_MINOR = 76 };

enum { CUDA_POINTER_TYPE = 2, CUDA_POINTER_IS_MANAGED = 8, CUDA_POINTER_GPU = 9 };

enum { CUDA_MEMORY_HOST = 1, CUDA_MEMORY_DEVICE = 2 };

enum { CUDA_NOT_CAPTURING = 0 };

typedef struct cuda_driver {
#define CALL(name, suffix, ...) cuda_result (*name)(__VA_ARGS__);
#include "kernels/device/cuda_driver.def"
#undef CALL
    int major; /* the newest CUDA that it supports */
} cuda_driver;

/* Valid once cuda_load_driver has succeeded, until the process ends. */
extern cuda_driver cuda;

/* Loads and initializes the driver, unless that is done.  Any thread may call it.  `is_absent` may be
 * NULL, and tells whether a failure only means that there is no driver or no GPU. */
tally_status cuda_load_driver(bool *is_absent);

/* TALLY_OK, or else a failure that names `who`, the call and CUDA's error. */
tally_status cuda_check(const char *who, const char *call, cuda_result result);

#define CUDA_CALL(who, name, ...) cuda_check(who, #name, cuda.name(__VA_ARGS__))

/* Sets a function pointer, given its address, to a symbol of a library from dlopen. */
bool cuda_find_symbol(void *library, const char *symbol, void *function);

#endif

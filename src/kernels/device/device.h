/* device.h — memory and a queue of work: of the host, or of a GPU.
 *
 * Copies and kernels take effect in the order of their calls, at the latest in device_wait.  Until
 * then, the host memory of a copy must stay valid and untouched.  A failure may be reported by any
 * later call.  One thread at a time uses a device, but not always the same one. */

#ifndef TALLY_KERNELS_DEVICE_DEVICE_H
#define TALLY_KERNELS_DEVICE_DEVICE_H

#include "kernels/device/kernels.h"

typedef enum device_kernel {

#define KERNEL(name) KERNEL_##name,
#include "kernels/device/kernels.def"
#undef KERNEL
    DEVICE_KERNELS
} device_kernel;

typedef enum device_memory {
    DEVICE_MEMORY,
    DEVICE_PINNED /* host memory, which the device copies fastest */
} device_memory;

typedef enum device_direction {
    DEVICE_UPLOAD,
    DEVICE_DOWNLOAD,
    DEVICE_WITHIN
} device_direction;

/* A program's source of device memory: see tally_sync_allocator. */
typedef struct device_allocator {
    void *(*allocate)(void *context, size_t bytes);
    void (*release)(void *context, void *at);
    void *context;
} device_allocator;

typedef struct device device;

/* No size or count is 0, and no pointer NULL. */
typedef struct device_ops {
    /* The content is undefined. */
    tally_status (*allocate)(device *d, device_memory memory, size_t bytes, void **at);
    /* No work that uses it is pending. */
    void (*release)(device *d, device_memory memory, void *at);
    tally_status (*copy)(device *d, device_direction direction, void *to,
                         const void *from, size_t bytes);
    tally_status (*clear)(device *d, void *at, size_t bytes);
    /* The arguments are copied. */
    tally_status (*run)(device *d, device_kernel kernel, const void *arguments,
                        size_t items);
    /* Nothing is pending afterwards, even if it fails. */
    tally_status (*wait)(device *d);
    /* Returns TALLY_OPTION, and says where the address is, unless kernels can use it. */
    tally_status (*check_address)(device *d, const void *at);
    void (*close)(device *d);
} device_ops;

/* A member embeds it first. */
struct device {
    const device_ops *ops;
    char name[96]; /* for messages: "GPU 0 (NVIDIA H200)" */
    /* Set by the owner, while nothing is pending. */
    void *stream; /* a CUstream, on which the work is queued; NULL: the default one */
};

/* The CPU.  Its work takes effect at once, and any number of threads may use it. */
extern device device_host;

static inline bool device_is_host(const device *d)
{
    return d == &device_host;
}

/* ---- cuda.c ---- */

/* Opens the GPU of that number in its primary context.  The first call loads the driver and NVRTC,
 * and the first for each GPU compiles the kernels.  Returns TALLY_UNSUPPORTED, and names what is
 * missing, if there is no driver, GPU or NVRTC.  Without `allocator.allocate`, memory is the driver's. */
tally_status device_open_cuda(device **d, int gpu, device_allocator allocator);

/* *gpu <- the number of the GPU whose memory has that address; TALLY_OPTION if there is none. */
tally_status device_find_cuda(const void *at, int *gpu);

/* *count <- the GPUs that this process sees; 0 if there is no driver. */
tally_status device_count_cuda(int *count);

/* ---- device.c: the operations, which also accept a size of 0 and a NULL to release ---- */

/* `at` is the address of a pointer, which is NULL after a failure. */
tally_status device_allocate(device *d, device_memory memory, size_t bytes, void *at);
void device_release(device *d, device_memory memory, void *at);
tally_status device_copy(device *d, device_direction direction, void *to,
                         const void *from, size_t bytes);
tally_status device_clear(device *d, void *at, size_t bytes);
tally_status device_run(device *d, device_kernel kernel, const void *arguments,
                        size_t items);
tally_status device_wait(device *d);
void device_close(device *d); /* accepts NULL */

/* Waits, also after a failure.  Returns `status` with its message, or else that of the wait. */
tally_status device_finish(device *d, tally_status status);

const char *device_kernel_name(device_kernel kernel);
size_t device_argument_bytes(device_kernel kernel);

/* The items of a kernel that has a span. */
static inline size_t device_items(tally_span span)
{
    return (span.count + KERNEL_ITEM_VALUES - 1) / KERNEL_ITEM_VALUES;
}

/* to <- x + factor y on a span of flat vectors, which may be the same.  x may be NULL. */
tally_status device_add(device *d, tally_span span, const tally_real *x,
                        tally_real factor, const tally_real *y, tally_real *to);

/* ---- conformance.c ---- */

/* Runs each kernel on d and on the host, with a small input that follows from the seed.  Returns
 * TALLY_MISMATCH, and names the kernel, if any bit of the results differs. */
tally_status device_check_kernels(device *d, uint64_t seed);

#endif

/* emulator.c — warps.cu, compiled as C, and a device that launches its kernels. */

#include "device/warp_threads.h"

// NOLINTBEGIN(clang-diagnostic-reserved-macro-identifier,bugprone-suspicious-include)
#define __shfl_xor_sync(mask, x, distance)                                             \
    (typeof(x))warp_shuffle_xor(mask, x, distance)
#define __ballot_sync warp_ballot
#define __syncwarp    warp_synchronize
#define WARP_KERNEL   static void
#include "kernels/device/warps.cu"
// NOLINTEND(clang-diagnostic-reserved-macro-identifier,bugprone-suspicious-include)

/* After warps.cu, whose warp.h must precede kernels.h. */
#include "device/emulator.h"

#include <stdlib.h>
#include <string.h>

enum { BLOCK_THREADS = 128, BLOCK_WARPS = BLOCK_THREADS / THREADS, GARBAGE = 0xa5 };

typedef struct launch {
    device_kernel kernel;
    const void *arguments;
    size_t items;
} launch;

static void run_thread(const void *context)
{
    const launch *l = context;

#define KERNEL(name)                                                                   \
    if (l->kernel == KERNEL_##name)                                                    \
        name(*(const name##_arguments *)l->arguments, l->items);
#include "kernels/device/kernels.def"
#undef KERNEL
}

static tally_status emulator_run(device *, device_kernel kernel, const void *arguments,
                                 size_t items)
{
    warp_launch((items + BLOCK_WARPS - 1) / BLOCK_WARPS, BLOCK_THREADS, run_thread,
                &(launch){kernel, arguments, items});
    return TALLY_OK;
}

static tally_status emulator_allocate(device *, device_memory, size_t bytes, void **at)
{
    *at = malloc(bytes);
    if (!*at)
        return TALLY_FAIL(MEMORY, "no memory for %zu bytes of the warp emulator",
                          bytes);
    memset(*at, GARBAGE, bytes);
    return TALLY_OK;
}

static void emulator_release(device *, device_memory, void *at)
{
    free(at);
}

static tally_status emulator_copy(device *, device_direction, void *to,
                                  const void *from, size_t bytes)
{
    memcpy(to, from, bytes);
    return TALLY_OK;
}

static tally_status emulator_clear(device *, void *at, size_t bytes)
{
    memset(at, 0, bytes);
    return TALLY_OK;
}

static tally_status emulator_wait(device *)
{
    return TALLY_OK;
}

static tally_status emulator_check_address(device *, const void *)
{
    return TALLY_OK;
}

static void emulator_close(device *d)
{
    free(d);
}

device *emulator_open(void)
{
    static const device_ops ops = {.allocate = emulator_allocate,
                                   .release = emulator_release,
                                   .copy = emulator_copy,
                                   .clear = emulator_clear,
                                   .run = emulator_run,
                                   .wait = emulator_wait,
                                   .check_address = emulator_check_address,
                                   .close = emulator_close};
    device *d = malloc(sizeof *d);

    if (!d) abort();
    *d = (device){.ops = &ops, .name = "the warp emulator"};
    return d;
}

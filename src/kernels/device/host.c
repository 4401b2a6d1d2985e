/* host.c — the CPU as a device: the kernels run at once, on all threads that they are worth. */

#include "kernels/device/device.h"
#include "kernels/machine/isa.h"
#include "kernels/vector/ranges.h"

#include <stdlib.h>
#include <string.h>

#define KERNEL(name) tally_range_work kernel_##name##_avx2, kernel_##name##_avx512;
#include "kernels/device/kernels.def"
#undef KERNEL

static tally_range_work *const kernels[DEVICE_KERNELS][TALLY_ISAS] = {
#define KERNEL(name) TALLY_EACH_ISA(kernel_##name),
#include "kernels/device/kernels.def"
#undef KERNEL
};

static tally_status allocate(device *, device_memory, size_t bytes, void **at)
{
    *at = tally_allocate(bytes, 1);
    if (*at) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for %zu bytes of an exchange", bytes);
}

static void release(device *, device_memory, void *at)
{
    free(at);
}

static tally_status copy(device *, device_direction, void *to, const void *from,
                         size_t bytes)
{
    if (to != from) memcpy(to, from, bytes);
    return TALLY_OK;
}

static tally_status clear(device *, void *at, size_t bytes)
{
    memset(at, 0, bytes);
    return TALLY_OK;
}

static tally_status run(device *, device_kernel kernel, const void *arguments,
                        size_t items)
{
    tally_share_range(items, KERNEL_ITEM_VALUES, kernels[kernel][tally_isa_used()],
                      arguments);
    return TALLY_OK;
}

static tally_status wait(device *)
{
    return TALLY_OK;
}

static tally_status check_address(device *, const void *)
{
    return TALLY_OK;
}

static void close(device *) {}

device device_host = {
    &(const device_ops){allocate, release, copy, clear, run, wait, check_address,
                        close},
    "the CPU"
};

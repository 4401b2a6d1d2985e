/* device.c — what all devices share. */

#include "kernels/device/device.h"

#include "base/status.h"

#include <string.h>

tally_status device_allocate(device *d, device_memory memory, size_t bytes, void *at)
{
    void *block = NULL;
    const tally_status status =
        bytes ? d->ops->allocate(d, memory, bytes, &block) : TALLY_OK;

    if (status) block = NULL;
    memcpy(at, (const void *)&block, sizeof block);
    return status;
}

void device_release(device *d, device_memory memory, void *at)
{
    if (at) d->ops->release(d, memory, at);
}

tally_status device_copy(device *d, device_direction direction, void *to,
                         const void *from, size_t bytes)
{
    return bytes ? d->ops->copy(d, direction, to, from, bytes) : TALLY_OK;
}

tally_status device_clear(device *d, void *at, size_t bytes)
{
    return bytes ? d->ops->clear(d, at, bytes) : TALLY_OK;
}

tally_status device_run(device *d, device_kernel kernel, const void *arguments,
                        size_t items)
{
    return items ? d->ops->run(d, kernel, arguments, items) : TALLY_OK;
}

tally_status device_wait(device *d)
{
    return d->ops->wait(d);
}

void device_close(device *d)
{
    if (d) d->ops->close(d);
}

tally_status device_finish(device *d, tally_status status)
{
    tally_error first;

    if (!status) return device_wait(d);
    tally_error_save(&first);
    (void)device_wait(d);
    tally_error_restore(&first);
    return status;
}

tally_status device_add(device *d, tally_span span, const tally_real *x,
                        tally_real factor, const tally_real *y, tally_real *to)
{
    const combine_arguments a = {span, NULL, to, x, y, 1, factor, 1};

    return device_run(d, KERNEL_combine, &a, device_items(span));
}

const char *device_kernel_name(device_kernel kernel)
{
    static const char *const names[] = {
#define KERNEL(name) #name,
#include "kernels/device/kernels.def"
#undef KERNEL
    };

    return names[kernel];
}

size_t device_argument_bytes(device_kernel kernel)
{
    static const size_t bytes[] = {
#define KERNEL(name) sizeof(name##_arguments),
#include "kernels/device/kernels.def"
#undef KERNEL
    };

    return bytes[kernel];
}

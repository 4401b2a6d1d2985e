/* memory.h — ownership of a device's memory, and buffers that it shares with the host. */

#ifndef TALLY_KERNELS_DEVICE_MEMORY_H
#define TALLY_KERNELS_DEVICE_MEMORY_H

#include "kernels/device/device.h"

enum { DEVICE_ARENA_BLOCKS = 20 };

/* Owns a few allocations that have one lifetime.  Starts as {d}. */
typedef struct device_arena {
    device *device;
    size_t count;

    struct {
        device_memory memory;
        void *at;
    } blocks[DEVICE_ARENA_BLOCKS];
} device_arena;

/* As device_allocate. */
tally_status device_arena_allocate(device_arena *arena, device_memory memory,
                                   size_t bytes, void *at);

/* No work may be pending. */
void device_arena_free(device_arena *arena);

/* A buffer in pinned host memory and one of the same size on the device.  If that is the host, they
 * are one, and nothing is copied. */
typedef struct device_mirror {
    device *device;
    void *here, *there;
} device_mirror;

tally_status device_mirror_open(device_mirror *m, device_arena *arena, size_t bytes);

/* These copy the bytes [first, first + bytes). */
tally_status device_mirror_upload(const device_mirror *m, size_t first, size_t bytes);
tally_status device_mirror_download(const device_mirror *m, size_t first, size_t bytes);

#endif

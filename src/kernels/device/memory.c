/* memory.c — ownership of a device's memory, and buffers that it shares with the host. */

#include "kernels/device/memory.h"

#include <assert.h>
#include <string.h>

tally_status device_arena_allocate(device_arena *arena, device_memory memory,
                                   size_t bytes, void *at)
{
    void *block;

    assert(arena->count < DEVICE_ARENA_BLOCKS);
    TALLY_TRY(device_allocate(arena->device, memory, bytes, (void *)&block));
    arena->blocks[arena->count].memory = memory;
    arena->blocks[arena->count++].at = block;
    memcpy(at, (const void *)&block, sizeof block);
    return TALLY_OK;
}

void device_arena_free(device_arena *arena)
{
    for (; arena->count > 0; arena->count--)
        device_release(arena->device, arena->blocks[arena->count - 1].memory,
                       arena->blocks[arena->count - 1].at);
}

tally_status device_mirror_open(device_mirror *m, device_arena *arena, size_t bytes)
{
    *m = (device_mirror){arena->device};
    TALLY_TRY(device_arena_allocate(arena, DEVICE_PINNED, bytes, (void *)&m->here));
    m->there = m->here;
    if (device_is_host(m->device)) return TALLY_OK;
    return device_arena_allocate(arena, DEVICE_MEMORY, bytes, (void *)&m->there);
}

tally_status device_mirror_upload(const device_mirror *m, size_t first, size_t bytes)
{
    if (bytes == 0) return TALLY_OK;
    return device_copy(m->device, DEVICE_UPLOAD, (char *)m->there + first,
                       (const char *)m->here + first, bytes);
}

tally_status device_mirror_download(const device_mirror *m, size_t first, size_t bytes)
{
    if (bytes == 0) return TALLY_OK;
    return device_copy(m->device, DEVICE_DOWNLOAD, (char *)m->here + first,
                       (const char *)m->there + first, bytes);
}

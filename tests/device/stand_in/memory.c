/* memory.c — the stand-in's allocations, and what it tells about an address. */

#include "device/stand_in/driver.h"

#include <stdlib.h>
#include <string.h>

enum { ALIGNMENT = 256, GARBAGE = 0xa5, NO_GPU = -2 };

typedef enum memory_kind { ON_GPU, MANAGED, PINNED } memory_kind;

typedef struct allocation {
    struct allocation *next;
    void *at;
    size_t bytes;
    memory_kind kind;
    int gpu;
} allocation;

static allocation *allocations;

static const allocation *find(uintptr_t at)
{
    static const allocation everything = {.bytes = SIZE_MAX, .kind = ON_GPU};

    if (settings.any_address) return &everything;
    for (const allocation *a = allocations; a; a = a->next)
        if (at - (uintptr_t)a->at < a->bytes) return a;
    return NULL;
}

bool is_gpu_range(int gpu, const void *at, size_t bytes)
{
    const allocation *a = find((uintptr_t)at);

    return a && (a->kind == MANAGED || (a->kind == ON_GPU && a->gpu == gpu)) &&
           bytes <= a->bytes - ((uintptr_t)at - (uintptr_t)a->at);
}

static cuda_result allocate(void **at, size_t bytes, memory_kind kind)
{
    REQUIRE(bytes > 0, CUDA_INVALID_VALUE);
    REQUIRE(!is_any_stream_capturing(), CUDA_CAPTURE_UNSUPPORTED);

    allocation *a = malloc(sizeof *a);

    if (!a || posix_memalign(at, ALIGNMENT, bytes) != 0) {
        free(a);
        return CUDA_OUT_OF_MEMORY;
    }
    memset(*at, GARBAGE, bytes);
    *a = (allocation){allocations, *at, bytes, kind, current_context()->gpu};
    allocations = a;
    state.allocations++;
    return CUDA_OK;
}

static cuda_result allocate_address(cuda_address *address, size_t bytes,
                                    memory_kind kind)
{
    void *at = NULL;
    const cuda_result result = allocate(&at, bytes, kind);

    if (result == CUDA_OK) *address = (uintptr_t)at;
    return result;
}

static bool release(uintptr_t at, bool is_pinned)
{
    for (allocation **link = &allocations, *a; (a = *link); link = &a->next) {
        if ((uintptr_t)a->at != at || (a->kind == PINNED) != is_pinned) continue;
        *link = a->next;
        free(a->at);
        free(a);
        state.allocations--;
        return true;
    }
    return false;
}

cuda_result cuMemAlloc_v2(cuda_address *at, size_t bytes)
{
    BEGIN(NEEDS_CONTEXT);
    return allocate_address(at, bytes, ON_GPU);
}

cuda_result cuMemAllocManaged(cuda_address *at, size_t bytes, unsigned flags)
{
    BEGIN(NEEDS_CONTEXT);
    REQUIRE(flags == CUDA_ATTACH_GLOBAL, CUDA_INVALID_VALUE);
    return allocate_address(at, bytes, MANAGED);
}

cuda_result cuMemHostAlloc(void **at, size_t bytes, unsigned flags)
{
    BEGIN(NEEDS_CONTEXT);
    REQUIRE(flags == 0, CUDA_INVALID_VALUE);
    return allocate(at, bytes, PINNED);
}

cuda_result cuMemFree_v2(cuda_address at)
{
    BEGIN(NEEDS_CONTEXT | RELEASES);
    REQUIRE(release(at, false), CUDA_INVALID_VALUE);
    return this_call.result;
}

cuda_result cuMemFreeHost(void *at)
{
    BEGIN(NEEDS_CONTEXT | RELEASES);
    REQUIRE(release((uintptr_t)at, true), CUDA_INVALID_VALUE);
    return this_call.result;
}

/* An unknown address is no error.  A boolean attribute may be as short as one byte. */
cuda_result cuPointerGetAttributes(unsigned count, unsigned *attributes, void **values,
                                   cuda_address at)
{
    BEGIN(NEEDS_INIT);

    const allocation *a = find(at);

    for (unsigned i = 0; i < count; i++) {
        if (attributes[i] == CUDA_POINTER_TYPE)
            *(unsigned *)values[i] = !a                  ? 0
                                     : a->kind == PINNED ? CUDA_MEMORY_HOST
                                                         : CUDA_MEMORY_DEVICE;
        else if (attributes[i] == CUDA_POINTER_IS_MANAGED)
            *(bool *)values[i] = a && a->kind == MANAGED;
        else if (attributes[i] == CUDA_POINTER_GPU)
            *(int *)values[i] = a ? a->gpu : NO_GPU;
        else
            return violation(__func__, CUDA_INVALID_VALUE,
                             "an attribute that it knows");
    }
    return CUDA_OK;
}

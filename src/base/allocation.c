/* allocation.c — arenas, scoped pointers and growing arrays.
 *
 * Each block of an arena is an allocation of its own, so sanitizers see its bounds. */

#include "base/allocation.h"

#include "tally/layout.h"

#include "base/scalar.h"
#include "base/system/memory.h"

#include <malloc.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

tally_status tally_array_reserve(void *array, size_t *capacity, size_t needed,
                                 size_t size)
{
    if (needed <= *capacity) return TALLY_OK;
    size_t count = tally_max(needed, tally_max(2 * *capacity, 8));
    char *old, *grown = NULL;

    memcpy(&old, array, sizeof old);
    if (count <= SIZE_MAX / size && tally_memory_allows((count - *capacity) * size))
        grown = realloc(old, count * size);
    if (!grown)
        return TALLY_FAIL(MEMORY, "no memory for %zu elements of %zu bytes", count,
                          size);
    memset(grown + *capacity * size, 0, (count - *capacity) * size);
    memcpy(array, &grown, sizeof grown);
    *capacity = count;
    return TALLY_OK;
}

void tally_free_at(void *pointer)
{
    void *block;

    memcpy(&block, pointer, sizeof block);
    free(block);
}

void *tally_arena_adopt(tally_arena *arena, void *block)
{
    if (block && !tally_array_reserve(&arena->blocks, &arena->capacity,
                                      arena->count + 1, sizeof *arena->blocks))
        return arena->blocks[arena->count++] = block;
    free(block);
    arena->failed = true;
    return NULL;
}

void *tally_arena_allocate(tally_arena *arena, size_t count, size_t size)
{
    return tally_arena_adopt(arena, tally_allocate(count, size));
}

tally_status tally_arena_check(const tally_arena *arena, const char *what, ...)
{
    if (!arena->failed) return TALLY_OK;
    char text[256];
    va_list arguments;

    va_start(arguments, what);
    vsnprintf(text, sizeof text, what, arguments);
    va_end(arguments);
    return TALLY_FAIL(MEMORY, "no memory for %s", text);
}

void tally_arena_free(tally_arena *arena)
{
    for (size_t i = 0; i < arena->count; i++)
        free(arena->blocks[i]);
    free(arena->blocks);
    *arena = (tally_arena){0};
}

/* If another allocator replaces malloc, as jemalloc or a sanitizer does, the first call initializes
 * glibc's own, and a second thread that calls it meanwhile crashes. */
void tally_release_freed_memory(void)
{
#ifdef __GLIBC__
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

    pthread_mutex_lock(&lock);
    malloc_trim(0);
    pthread_mutex_unlock(&lock);
#endif
}

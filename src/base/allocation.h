/* allocation.h — ownership of memory: arenas, scoped pointers and growing arrays.
 *
 * Local; an arena belongs to one thread at a time. */

#ifndef TALLY_BASE_ALLOCATION_H
#define TALLY_BASE_ALLOCATION_H

#include "tally/status.h"

#include <stdint.h>

/* Owns allocations that have one lifetime.  A failure is remembered, so that a function
 * can make all its allocations and then check once.  Starts as {0}. */
typedef struct tally_arena {
    void **blocks;
    size_t count, capacity;
    bool failed;
} tally_arena;

/* Allocates from the arena as tally_allocate does: zeroed, aligned to 64 bytes, and NULL on
 * failure. */
void *tally_arena_allocate(tally_arena *arena, size_t count, size_t size);

/* Takes over memory from malloc, such as the result of strdup, and returns it.  NULL
 * counts as a failure. */
void *tally_arena_adopt(tally_arena *arena, void *block);

/* After a failure, TALLY_MEMORY with the message "no memory for " and `what`. */
tally_status tally_arena_check(const tally_arena *arena, const char *what, ...)
    TALLY_PRINTF(2, 3);

/* Frees everything; the arena can be used again. */
void tally_arena_free(tally_arena *arena);

/* Makes room for `needed` elements in an array from malloc, which may be NULL.  `array`
 * is the address of its pointer.  New elements are zero.  On failure nothing changes. */
tally_status tally_array_reserve(void *array, size_t *capacity, size_t needed,
                                 size_t size);

/* Frees a pointer, given its address. */
void tally_free_at(void *pointer);

/* Returns the pages of freed small blocks to the system, where the C library can. */
void tally_release_freed_memory(void);

/* Local variables that are freed on every return; they must be initialized:
 *
 *     TALLY_SCOPED char *copy = strdup(text);
 *     TALLY_SCOPED_ARENA arena = {0}; */
#define TALLY_SCOPED       __attribute__((cleanup(tally_free_at)))
#define TALLY_SCOPED_ARENA __attribute__((cleanup(tally_arena_free))) tally_arena

/* The bytes that this thread has got from tally_allocate, and so from arenas and states, since
 * it began.  Freeing does not lower it. */
uint64_t tally_allocated_bytes(void);

#endif

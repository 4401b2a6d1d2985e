#include "base/allocation.h"

#include "support/expect.h"

#include <stdint.h>
#include <string.h>

Test(allocation, an_arena_gives_zeroed_and_aligned_blocks)
{
    TALLY_SCOPED_ARENA arena = {0};

    for (size_t n = 1; n < 40; n++) {
        const int *block = tally_arena_allocate(&arena, n, sizeof *block);

        cr_assert(eq(sz, (uintptr_t)block % 64, 0));
        cr_assert(eq(int, block[n - 1], 0));
    }
    cr_assert(eq(int, tally_arena_check(&arena, "blocks"), TALLY_OK));
}

Test(allocation, an_arena_remembers_a_failure_until_it_is_freed)
{
    tally_arena arena = {0};

    cr_assert(zero(ptr, tally_arena_allocate(&arena, SIZE_MAX / 2, 4)));
    cr_assert(not(zero(ptr, tally_arena_adopt(&arena, strdup("text")))));
    cr_assert(eq(int, tally_arena_check(&arena, "%d layers", 3), TALLY_MEMORY));
    cr_assert(eq(int, strcmp(tally_error_sentence(), "no memory for 3 layers"), 0));
    tally_arena_free(&arena);
    cr_assert(eq(int, tally_arena_check(&arena, "nothing"), TALLY_OK));
}

Test(allocation, a_growing_array_keeps_its_elements_and_zeroes_new_ones)
{
    TALLY_SCOPED size_t *array = NULL;
    size_t capacity = 0;

    for (size_t i = 0; i < 100; i++) {
        cr_assert(eq(int, tally_array_reserve(&array, &capacity, i + 1, sizeof *array),
                     TALLY_OK));
        cr_assert(eq(sz, array[i], 0));
        array[i] = i;
    }
    cr_assert(eq(int,
                 tally_array_reserve(&array, &capacity, SIZE_MAX / 2, sizeof *array),
                 TALLY_MEMORY));
    for (size_t i = 0; i < 100; i++)
        cr_assert(eq(sz, array[i], i));
}

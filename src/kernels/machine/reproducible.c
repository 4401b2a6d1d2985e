/* reproducible.c — the mode in which no result depends on the CPU or the threads. */

#include "kernels/machine/reproducible.h"

#include "tally/layout.h"

#include <stdatomic.h>

enum { MAX_PARTS = 64 };

static atomic_size_t users;

void tally_reproducible_begin(void)
{
    atomic_fetch_add(&users, 1);
}

void tally_reproducible_end(void)
{
    atomic_fetch_sub(&users, 1);
}

bool tally_is_reproducible(void)
{
    return atomic_load_explicit(&users, memory_order_relaxed) > 0;
}

bool tally_reproducible_is_supported(void)
{
    if (sizeof(tally_real) > sizeof(float)) return false;
#ifdef __aarch64__
    return true;
#else
    return tally_isa_best() >= TALLY_AVX2;
#endif
}

tally_isa tally_fma_isa(tally_isa otherwise)
{
    if (!tally_is_reproducible() || tally_isa_best() < TALLY_AVX2) return otherwise;
    return tally_isa_used() < TALLY_AVX2 ? TALLY_AVX2 : tally_isa_used();
}

/* A power of two, which the usual numbers of threads divide. */
size_t tally_reproducible_parts(size_t terms, size_t min_terms)
{
    size_t parts = 1;

    while (parts < MAX_PARTS && 2 * parts * min_terms <= terms)
        parts *= 2;
    return parts;
}

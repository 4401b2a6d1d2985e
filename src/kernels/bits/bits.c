/* bits.c — the functions of bits.h, on the instruction set in use. */

#include "kernels/bits/bits.h"

#include "base/scalar.h"
#include "kernels/bits/bits_kernels.h"
#include "kernels/machine/isa.h"
#include "kernels/vector/ranges.h"

#include <assert.h>

static const tally_bits_table *const tables[] = TALLY_EACH_ISA(&tally_bits_kernels);

size_t tally_bits_words(size_t count)
{
    return count / 64 + (count % 64 != 0);
}

void tally_bits_trim(uint64_t *bits, size_t length)
{
    if (length % 64) bits[length / 64] &= (UINT64_C(1) << length % 64) - 1;
}

/* ---- between values and bits: threads take whole words ---- */

typedef struct conversion {
    tally_span s;
    const tally_real *from;
    uint64_t *to_bits, *to_mask;
    const uint64_t *bits, *mask;
    tally_real scale, *to;
} conversion;

static void convert_words(const void *context, size_t first, size_t end)
{
    const conversion *c = context;
    const tally_span s = {c->s.first + 64 * first,
                          tally_min(64 * end, c->s.count) - 64 * first};
    const tally_bits_table *table = tables[tally_isa_used()];

    if (c->to)
        table->expand(c->bits, c->mask, s, c->scale, c->to);
    else if (c->to_mask)
        table->pack_masked(c->from, s, c->to_bits, c->to_mask);
    else
        table->pack(c->from, s, c->to_bits);
}

static void convert(const conversion *c)
{
    assert(c->s.first % 64 == 0);
    tally_share_range(tally_bits_words(c->s.count), 64, convert_words, c);
}

void tally_bits_pack(const tally_real *v, tally_span s, uint64_t *bits)
{
    convert(&(conversion){s, v, bits});
}

void tally_bits_pack_masked(const tally_real *v, tally_span s, uint64_t *bits,
                            uint64_t *mask)
{
    convert(&(conversion){s, v, bits, mask});
}

void tally_bits_expand(const uint64_t *bits, const uint64_t *mask, tally_span s,
                       tally_real scale, tally_real *v)
{
    convert(&(conversion){s, .bits = bits, .mask = mask, .scale = scale, .to = v});
}

/* ---- counting ---- */

/* The cost of counting a word of n ballots or terms, in values of an elementwise loop. */
static size_t word_cost(size_t n)
{
    return 16 + 8 * n;
}

typedef struct election {
    const uint64_t *const *ballots;
    size_t n;
    uint64_t *minus, *tie;
} election;

static void count_words(const void *context, size_t first, size_t end)
{
    const election *e = context;

    tables[tally_isa_used()]->majority(
        e->ballots, e->n, (tally_span){first, end - first}, e->minus, e->tie);
}

void tally_bits_majority(const uint64_t *const *ballots, size_t n, size_t words,
                         uint64_t *minus, uint64_t *tie)
{
    assert(n >= 1 && n <= (size_t)1 << 31);
    tally_share_range(words, word_cost(n), count_words,
                      &(election){ballots, n, minus, tie});
}

void tally_bits_sum(const tally_bits_term *terms, size_t n, size_t words, size_t planes,
                    uint64_t *sums)
{
    assert(planes <= TALLY_BITS_PLANES);
    tally_share_range(words, word_cost(n), tables[tally_isa_used()]->count,
                      &(tally_bits_count){terms, n, words, planes, sums});
}

void tally_bits_weigh(const tally_bits_term *terms, size_t n, size_t words,
                      uint64_t all, uint64_t *minus, uint64_t *tie)
{
    assert(all >> TALLY_BITS_PLANES == 0);
    tally_share_range(words, word_cost(n), tables[tally_isa_used()]->count,
                      &(tally_bits_count){terms, n, words, tally_bits_planes(all), NULL,
                                          all, minus, tie});
}

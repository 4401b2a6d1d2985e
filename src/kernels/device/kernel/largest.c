/* largest.c — selects the largest magnitudes, for topk and chunk_topk.
 *
 * It is a radix selection on the bits of |v| as a float, whose order is that of the values, with NaN last.
 * Each unit counts for itself, so no atomic operation is needed and a selection may have any length. */

#include "kernels/bits/half.h"
#include "kernels/device/kernel/units.h"

INLINE uint32_t magnitude_bits(tally_real v)
{
    return tally_float_bits((float)v) & INT32_MAX;
}

INLINE uint32_t cut_so_far(const sparse_arguments *a, size_t selection)
{
    return a->shift == CUT_FIRST_SHIFT ? 0 : a->cuts[selection];
}

INLINE void count_unit(const sparse_arguments *a, size_t number)
{
    const device_unit unit = a->coding.units[number];
    const uint32_t cut = cut_so_far(a, unit.selection);
    uint32_t at_least[CUT_DIGITS] = {0};

    EACH_OF_THREAD (i, unit.span.count) {
        const uint32_t magnitude =
            magnitude_bits(a->coding.values[unit.span.first + i]);

        UNROLLED
        for (uint32_t digit = 0; digit < CUT_DIGITS; digit++)
            at_least[digit] += magnitude >= cut + (digit << a->shift);
    }
    UNROLLED
    for (uint32_t digit = 0; digit < CUT_DIGITS; digit++) {
        const uint32_t count = threads_sum(at_least[digit]);

        if (THREAD == 0) a->counts[number].at_least[digit] = count;
    }
}

/* The values of a selection that reach the cut with this digit. */
INLINE uint32_t count_reaching(const unit_counts *counts, size_t units, uint32_t digit)
{
    uint32_t count = 0;

    EACH_OF_THREAD (u, units)
        count += counts[u].at_least[digit];
    return threads_sum(count);
}

/* ties: how many values that equal the cut are kept. */
INLINE void place_entries(unit_counts *counts, size_t units, uint32_t digit,
                          uint32_t ties)
{
    uint32_t before = 0;

    for (unit_counts *c = counts; c < counts + units; c++) {
        const uint32_t above = c->at_least[digit + 1],
                       own = (uint32_t)least(c->at_least[digit] - above, ties);

        c->before = before;
        c->ties = own;
        before += above + own;
        ties -= own;
    }
}

/* The last digit has fewer bits than the others, so a larger one has been counted too. */
INLINE void cut_selection(const sparse_arguments *a, size_t number)
{
    const device_selection s = a->selections[number];
    const uint32_t cut = cut_so_far(a, number);
    unit_counts *counts = a->counts + s.first_unit;
    uint32_t digit = 0;

    static_assert(CUT_FIRST_SHIFT % CUT_DIGIT_BITS != 0, "the last digit is shorter");
    for (uint32_t bit = CUT_DIGITS / 2; bit > 0; bit /= 2)
        if (count_reaching(counts, s.units, digit | bit) >= s.kept) digit |= bit;
    lanes_synchronize();
    if (THREAD == 0) a->cuts[number] = cut + (digit << a->shift);
    if (a->shift > 0) return;
    const uint32_t above = count_reaching(counts, s.units, digit + 1);

    if (THREAD == 0) place_entries(counts, s.units, digit, (uint32_t)s.kept - above);
}

INLINE uint32_t count_threads(uint32_t threads)
{
    return (uint32_t)__builtin_popcount(threads);
}

INLINE void list_unit(const sparse_arguments *a, size_t number)
{
    const device_unit unit = a->coding.units[number];
    const device_selection s = a->selections[unit.selection];
    const uint32_t cut = a->cuts[unit.selection], earlier_threads = (1U << THREAD) - 1;
    size_t entry = s.first_entry + a->counts[number].before,
           ties = a->counts[number].ties;

    for (size_t at = 0; at < unit.span.count; at += THREADS) {
        const size_t i = unit.span.first + at + THREAD;
        const bool exists = at + THREAD < unit.span.count;
        const tally_real v = exists ? a->coding.values[i] : 0;
        const bool is_tie = exists && magnitude_bits(v) == cut;
        const uint32_t tied = threads_where(is_tie);
        const bool is_kept = magnitude_bits(v) > cut ||
                             (is_tie && count_threads(tied & earlier_threads) < ties);
        const uint32_t kept = threads_where(is_kept);

        if (is_kept) {
            const size_t own = entry + count_threads(kept & earlier_threads);

            a->entries.index[own] = (uint32_t)(i - s.span.first);
            a->entries.value[own] = (float)v;
        }
        entry += count_threads(kept);
        ties -= least(count_threads(tied), ties);
    }
}

CODING_KERNEL(count_largest, count_unit)
CODING_KERNEL(cut_largest, cut_selection)
CODING_KERNEL(list_largest, list_unit)

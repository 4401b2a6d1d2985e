/* decode_signs.c — the sum of several senders' messages of the compressor `sign`. */

#include "kernels/device/blocks.h"

/* The values [at, at + count) of a unit, which share scale number b and fit into the lanes. */
INLINE tally_lanes decode_lanes(const unsigned char *messages, signs_unit unit,
                                size_t b, size_t at, size_t count)
{
    const uint64_t *word =
        (const uint64_t *)(const void *)(messages + unit.signs) + at / WORD;
    const tally_real scale =
        (tally_real)((const float *)(const void *)(messages + unit.scales))[b];
    uint64_t signs = word[0] >> at % WORD;

    if (at % WORD + count > WORD) signs |= word[1] << (WORD - at % WORD);
    return tally_lanes_choose(tally_lanes_where(signs), repeat(-scale), repeat(scale));
}

/* Each sender's values, times their number, estimate the sum. */
INLINE tally_lanes sum_senders(const decode_signs_arguments *a, signs_unit unit,
                               size_t b, size_t at, size_t count)
{
    const tally_real n = (tally_real)a->senders;
    tally_lanes sum = n * decode_lanes(a->messages, unit, b, at, count);

    for (size_t r = 1; r < a->senders; r++)
        sum += n * decode_lanes(a->messages + r * a->stride, unit, b, at, count);
    return a->senders > 1 ? sum / n : sum;
}

KERNEL_FUNCTION kernel_decode_signs(const void *arguments, size_t first, size_t end)
{
    const decode_signs_arguments a = *(const decode_signs_arguments *)arguments;

    for (size_t item = first; item < end; item++) {
        const signs_unit unit = a.units[item];

        for (size_t b = 0; b * a.block < unit.span.count; b++) {
            const size_t stop = least((b + 1) * a.block, unit.span.count);

            for (size_t at = b * a.block; at < stop; at += TALLY_LANES) {
                const size_t count = least(stop - at, TALLY_LANES);

                tally_lanes_store(sum_senders(&a, unit, b, at, count),
                                  a.values + unit.span.first + at, count);
            }
        }
    }
}

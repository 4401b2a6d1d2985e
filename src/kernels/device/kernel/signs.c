/* signs.c — messages of the compressor sign. */

#include "kernels/device/kernel/units.h"
#include "kernels/vector/magnitudes.h"

INLINE uint64_t *signs_of(const device_coding *c, device_unit unit)
{
    return (uint64_t *)(void *)(c->messages + unit.codes);
}

INLINE void encode_sign_unit(const dense_arguments *a, size_t number)
{
    const device_unit unit = a->coding.units[number];
    const tally_real *v = a->coding.values + unit.span.first;
    const size_t count = unit.span.count, block = a->format.block;

    for (size_t at = 0; at < count; at += BLOCK) {
        const size_t n = least(count - at, BLOCK);
        OWN_BLOCK(own);

        clear_block(own);
        EACH_OWN (k, i, 0, n)
            own[k] = v[at + i];
        pack_block(own, n, signs_of(&a->coding, unit) + at / WORD, nullptr);
    }
    for (size_t b = THREAD; b * block < count; b += THREADS) {
        const size_t n = least(count - b * block, block);

        scales_of(&a->coding, unit)[b] = tally_mean_magnitude(
            v + b * block, n, TALLY_BOTH_SIDES, a->format.has_squares, n);
    }
}

INLINE void decode_sign_unit(const dense_arguments *a, size_t number)
{
    const device_unit unit = a->coding.units[number];

    EACH_OF_THREAD (i, unit.span.count) {
        const tally_real scale =
            (tally_real)scales_of(&a->coding, unit)[(unsigned)i / a->format.block];
        const bool is_negative = signs_of(&a->coding, unit)[i / WORD] >> i % WORD & 1;

        put_decoded(&a->coding, unit.span.first + i, is_negative ? -scale : scale);
    }
}

CODING_KERNEL(encode_signs, encode_sign_unit)
CODING_KERNEL(decode_signs, decode_sign_unit)

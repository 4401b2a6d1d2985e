/* qsgd.c — messages of the compressor qsgd. */

#include "kernels/bits/qsgd.h"

#include "kernels/device/kernel/units.h"
#include "kernels/vector/magnitudes.h"

INLINE unsigned qsgd_bits(const dense_arguments *a)
{
    return tally_packed_bits(2 * a->format.levels + 1);
}

INLINE void write_norms(const dense_arguments *a, device_unit unit)
{
    const size_t block = a->format.block;

    for (size_t b = THREAD; b * block < unit.span.count; b += THREADS) {
        const tally_real *v = a->coding.values + unit.span.first + b * block;
        const size_t n = least(unit.span.count - b * block, block);

        scales_of(&a->coding, unit)[b] =
            a->format.has_squares
                ? tally_mean_magnitude(v, n, TALLY_BOTH_SIDES, true, 1)
                : tally_max_magnitude(v, n);
    }
    lanes_synchronize();
}

/* A random number has the coins of an even coordinate and of the next. */
INLINE void write_codes(const dense_arguments *a, device_unit unit, size_t group,
                        unsigned bits)
{
    const size_t first = group * PACKED_GROUP,
                 end = least(first + PACKED_GROUP, unit.span.count);
    tally_packer to = {a->coding.messages + unit.codes + group * bits, 0, 0};
    uint64_t coins = 0;

    for (size_t i = first; i < end; i++) {
        const size_t c = unit.span.first + i;
        const float norm = scales_of(&a->coding, unit)[(unsigned)i / a->format.block];

        if (i == first || c % 2 == 0)
            coins = tally_philox(a->seed, a->purpose, a->step, c / 2);
        tally_pack(&to,
                   tally_qsgd_code(a->coding.values[c], (uint32_t)(coins >> c % 2 * 32),
                                   (double)norm, a->format.levels),
                   bits);
    }
    tally_pack_end(&to);
}

INLINE void encode_qsgd_unit(const dense_arguments *a, size_t number)
{
    const device_unit unit = a->coding.units[number];
    const unsigned bits = qsgd_bits(a);

    write_norms(a, unit);
    EACH_OF_THREAD (group, (unit.span.count + PACKED_GROUP - 1) / PACKED_GROUP)
        write_codes(a, unit, group, bits);
}

INLINE void decode_qsgd_unit(const dense_arguments *a, size_t number)
{
    const device_unit unit = a->coding.units[number];
    const unsigned bits = qsgd_bits(a);

    EACH_OF_THREAD (i, unit.span.count) {
        const float norm = scales_of(&a->coding, unit)[(unsigned)i / a->format.block];
        const int code = (int)packed_code(a->coding.messages + unit.codes, i, bits);

        put_decoded(&a->coding, unit.span.first + i,
                    tally_qsgd_value(code, (double)norm, a->format.levels));
    }
}

CODING_KERNEL(encode_qsgd, encode_qsgd_unit)
CODING_KERNEL(decode_qsgd, decode_qsgd_unit)

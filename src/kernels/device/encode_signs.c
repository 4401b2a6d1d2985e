/* encode_signs.c — messages of the compressor `sign`, and what they leave out.
 *
 * The format is that of parallel/codec/sign.c, and the error feedback that of codec/memory.c. */

#include "kernels/device/blocks.h"
#include "kernels/vector/magnitudes.h"

/* v <- p, and signs <- its signs. */
INLINE void add_residual(const encode_signs_arguments *a, tally_real *v,
                         const tally_real *e, size_t count, uint64_t *signs)
{
    OWN_BLOCK(p);

    if (count < BLOCK) clear_block(p);
    if (a->divisor == 1) {
        EACH_OWN (k, i, 0, count)
            p[k] = v[i] + a->factor * e[i];
    } else {
        EACH_OWN (k, i, 0, count)
            p[k] = v[i] + a->factor * e[i] / a->divisor;
    }
    EACH_OWN (k, i, 0, count)
        v[i] = p[k];
    pack_block(p, count, signs, nullptr);
}

/* For values that share a scale. */
INLINE void keep_residual(const tally_real *p, tally_real *e, size_t count,
                          tally_real scale, tally_real rate)
{
    for (size_t at = 0; at < count; at += TALLY_LANES) {
        const tally_lanes x = tally_lanes_load(p + at, count - at);
        const tally_lanes q = tally_lanes_choose(x < 0, repeat(-scale), repeat(scale));

        tally_lanes_store(rate * (x - q), e + at, count - at);
    }
}

INLINE void encode_unit(const encode_signs_arguments *a, signs_unit unit)
{
    tally_real *v = a->values + unit.span.first, *e = a->residual + unit.span.first;
    uint64_t *signs = (uint64_t *)(void *)(a->messages + unit.signs);
    float *scales = (float *)(void *)(a->messages + unit.scales);
    const size_t count = unit.span.count, block = a->block;

    for (size_t at = 0; at < count; at += BLOCK)
        add_residual(a, v + at, e + at, least(count - at, BLOCK), signs + at / WORD);
    lanes_synchronize();
    for (size_t b = THREAD; b * block < count; b += THREADS) {
        const size_t n = least(count - b * block, block);

        scales[b] = tally_mean_magnitude(v + b * block, n, TALLY_BOTH_SIDES, false, n);
    }
    lanes_synchronize();
    for (size_t b = 0, at = 0; at < count; b++, at += block)
        keep_residual(v + at, e + at, least(count - at, block), (tally_real)scales[b],
                      a->rate);
}

KERNEL_FUNCTION kernel_encode_signs(const void *arguments, size_t first, size_t end)
{
    const encode_signs_arguments a = *(const encode_signs_arguments *)arguments;

    for (size_t item = first; item < end; item++)
        encode_unit(&a, a.units[item]);
}

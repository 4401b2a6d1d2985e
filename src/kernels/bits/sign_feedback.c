/* sign_feedback.c — the loop of sign_feedback.h, for each instruction set. */

#include "kernels/bits/sign_feedback.h"

#include "kernels/vector/sign_bits.h"

enum { WORD = 64, VECTORS = WORD / TALLY_LANES };

/* A word's scale is a long chain of dependent operations.  Those of a block are computed first, so
 * that they overlap, and its values are then read again from the cache. */
enum { BLOCK_WORDS = 8 };

/* Keeps the scale of a word without gradients, and its residuals, from becoming subnormal. */
static const tally_real MIN_SCALE = (tally_real)0x1p-90;
/* Larger values could overflow the residual. */
static const tally_real MAX_VALUE = (tally_real)0x1p100;

INLINE tally_lanes_mask sign_bit(void)
{
    return (tally_lanes_mask) - (tally_lanes){0};
}

INLINE tally_lanes magnitude(tally_lanes x)
{
    return (tally_lanes)((tally_lanes_mask)x & ~sign_bit());
}

/* size is not negative. */
INLINE tally_lanes with_sign_of(tally_lanes size, tally_lanes x)
{
    return (tally_lanes)((tally_lanes_mask)size | ((tally_lanes_mask)x & sign_bit()));
}

/* Adds the second half of the word to the first until one value is left, which is the same order
 * for any number of lanes. */
INLINE tally_real sum_magnitudes(const tally_lanes v[VECTORS])
{
    tally_lanes sums[VECTORS];

    UNROLLED
    for (size_t k = 0; k < VECTORS; k++)
        sums[k] = magnitude(v[k]);
    UNROLLED
    for (size_t half = VECTORS / 2; half > 0; half /= 2) {
        UNROLLED
        for (size_t k = 0; k < half; k++)
            sums[k] += sums[k + half];
    }
    tally_lanes sum = sums[0];

    UNROLLED
    for (size_t half = TALLY_LANES / 2; half > 0; half /= 2) {
        /* With a vector here, GCC 16 emits longer code and a false warning. */
        tally_real other[TALLY_LANES];

        UNROLLED
        for (size_t lane = 0; lane < TALLY_LANES; lane++)
            other[lane] = sum[lane ^ half];
        sum += tally_lanes_load(other, TALLY_LANES);
    }
    return sum[0];
}

INLINE tally_lanes load_values(const tally_real *word, size_t at, size_t count,
                               bool has_outliers)
{
    const tally_lanes x =
        at < count ? tally_lanes_load(word + at, count - at) : repeat(0);

    return has_outliers ? tally_lanes_choose(magnitude(x) < MAX_VALUE, x, repeat(0))
                        : x;
}

INLINE tally_real sum_word(const tally_real *word, size_t count, bool has_outliers)
{
    tally_lanes v[VECTORS];

    UNROLLED
    for (size_t k = 0; k < VECTORS; k++)
        v[k] = load_values(word, k * TALLY_LANES, count, has_outliers);
    return sum_magnitudes(v);
}

INLINE tally_real next_scale(const sign_feedback *f, tally_real scale, tally_real mean)
{
    const tally_real next = scale + f->gain * (mean - scale);

    if (scale > MIN_SCALE && next > f->growth * scale) return f->growth * scale;
    return next > MIN_SCALE ? next : MIN_SCALE;
}

/* Returns whether the word may have values that count as zero. */
INLINE bool update_scale(const sign_feedback *f, size_t word, size_t count)
{
    tally_real sum = sum_word(f->v + WORD * word, count, false);
    const bool has_outliers = !(sum < MAX_VALUE);

    if (has_outliers) sum = sum_word(f->v + WORD * word, count, true);
    f->scale[word] = next_scale(f, f->scale[word], sum / (tally_real)count);
    return has_outliers;
}

INLINE void pack_word(const sign_feedback *f, size_t word, size_t count,
                      bool has_outliers)
{
    tally_real *residual = f->residual + WORD * word;
    const tally_lanes size = repeat(f->size * f->scale[word]), limit = f->limit * size;
    uint64_t bits = 0, mask = 0;

    UNROLLED
    for (size_t half = 0; half < WORD; half += TALLY_SIGN_VALUES) {
        tally_lanes_mask negative[TALLY_SIGN_VECTORS] = {{0}},
                         nonzero[TALLY_SIGN_VECTORS] = {{0}};

        UNROLLED
        for (size_t k = 0; k < TALLY_SIGN_VECTORS; k++) {
            const size_t at = half + k * TALLY_LANES;

            if (at >= count) break;
            const tally_lanes x =
                load_values(f->v + WORD * word, at, count, has_outliers);
            tally_lanes e = tally_lanes_load(residual + at, count - at) + x;
            const tally_lanes vote = e + f->lead * x;

            negative[k] = vote < 0;
            nonzero[k] = vote != 0;
            e -= (tally_lanes)((tally_lanes_mask)with_sign_of(size, vote) & nonzero[k]);
            e = tally_lanes_max(tally_lanes_choose(e < limit, e, limit), -limit);
            tally_lanes_store(e, residual + at, count - at);
        }
        bits |= tally_sign_bits(negative) << half;
        mask |= tally_sign_bits(nonzero) << half;
    }
    f->bits[word] = bits;
    if (f->mask) f->mask[word] = mask;
}

void sign_feedback_words(const void *context, size_t first, size_t end)
{
    const sign_feedback f = *(const sign_feedback *)context;
    const size_t offset = f.span.first / WORD, full = least(end, f.span.count / WORD);

    for (size_t block = first; block < full; block += BLOCK_WORDS) {
        const size_t from = offset + block,
                     to = offset + least(block + BLOCK_WORDS, full);
        bool has_outliers = false;

        for (size_t i = from; i < to; i++)
            has_outliers |= update_scale(&f, i, WORD);
        for (size_t i = from; i < to && !has_outliers; i++)
            pack_word(&f, i, WORD, false);
        for (size_t i = from; i < to && has_outliers; i++)
            pack_word(&f, i, WORD, true);
    }
    if (full < end && first < end) {
        (void)update_scale(&f, offset + full, f.span.count % WORD);
        pack_word(&f, offset + full, f.span.count % WORD, true);
    }
}

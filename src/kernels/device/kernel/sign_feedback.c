/* sign_feedback.c — the ballot of a voter: signs with error feedback, packed into words.
 *
 * kernels.h has the equations, and parallel/exchange/voter.c their reasons. */

#include "kernels/device/tensors.h"

/* Keeps the scale of a word without gradients, and its residuals, from becoming subnormal. */
#define MIN_SCALE ((tally_real)0x1p-90)
/* Larger values could overflow the residual. */
#define MAX_VALUE ((tally_real)0x1p100)

INLINE tally_real next_scale(const sign_feedback_arguments *f, tally_real scale,
                             tally_real mean)
{
    const tally_real next = scale + f->gain * (mean - scale);

    if (scale > MIN_SCALE && next > f->growth * scale) return f->growth * scale;
    return next > MIN_SCALE ? next : MIN_SCALE;
}

/* Of the word that begins at value `at` of a block. */
INLINE tally_real sum_magnitudes(const tally_real *v, size_t at)
{
    tally_lanes magnitudes[WORD_VECTORS];

    UNROLLED
    for (size_t k = 0; k < WORD_VECTORS; k++)
        magnitudes[k] = lanes_magnitude(lanes_get(v, at + k * TALLY_LANES));
    return sum_vectors(magnitudes, WORD_VECTORS);
}

/* The same, after it has zeroed the values that count as zero. */
INLINE tally_real sum_usable(tally_real *v, size_t at)
{
    const tally_real sum = sum_magnitudes(v, at);

    if (sum < MAX_VALUE) return sum;
    UNROLLED
    for (size_t k = 0; k < WORD; k += TALLY_LANES) {
        const tally_lanes x = lanes_get(v, at + k);

        lanes_put(tally_lanes_choose(lanes_magnitude(x) < MAX_VALUE, x, repeat(0)), v,
                  at + k);
    }
    return sum_magnitudes(v, at);
}

/* Updates the residual, and returns a value with the sign of the vote. */
INLINE tally_lanes cast_votes(const sign_feedback_arguments *f, tally_lanes v,
                              tally_real scale, tally_lanes *residual)
{
    const tally_lanes size = repeat(f->size * scale), limit = f->limit * size;
    tally_lanes e = *residual + v;
    const tally_lanes vote = e + f->lead * v;

    e -= tally_lanes_choose(vote != 0, lanes_with_sign_of(size, vote), repeat(0));
    *residual = tally_lanes_max(tally_lanes_choose(e < limit, e, limit), -limit);
    return vote;
}

/* Of the word that begins at value `at` of v, which has the `count` coordinates from `first` on. */
INLINE void mark_nonzeros(const sign_feedback_arguments *f, size_t first, size_t count,
                          const tally_real *v, size_t at)
{
    if (!f->nonzero) return;
    const size_t word = (first + at) / WORD;
    const uint64_t bits = nonzero_bits(v, at),
                   all = ~(uint64_t)0 >> (WORD - least(count - at, WORD));

    if (THREAD != 0) return;
    f->nonzero[word] = bits;
    if (f->has_zeros && bits != all) f->has_zeros[word / KERNEL_FLAG_WORDS] = 1;
}

/* v: the `count` coordinates from `first` on.  All loads precede the first store. */
INLINE void vote_on_block(const sign_feedback_arguments *f, size_t first, size_t count,
                          tally_real *v)
{
    tally_real *residual = f->residual + first, scales[BLOCK_WORDS];
    const size_t word = first / WORD;
    const bool copies = LOADS_AHEAD || count < BLOCK;
    OWN_BLOCK(e);

    if (copies) {
        clear_block(e);
        EACH_OWN (k, i, 0, count)
            e[k] = residual[i];
    }
    WORDS_UNROLLED
    for (size_t w = 0; w < BLOCK_WORDS; w++)
        scales[w] = f->scale && w * WORD < count ? f->scale[word + w] : 1;
    WORDS_UNROLLED
    for (size_t w = 0; w < BLOCK_WORDS; w++) {
        if (w * WORD >= count) continue;
        mark_nonzeros(f, first, count, v, w * WORD);
        const tally_real sum = sum_usable(v, w * WORD);

        if (f->scale)
            scales[w] = next_scale(f, scales[w],
                                   sum / (tally_real)least(count - w * WORD, WORD));
    }
    WORDS_UNROLLED
    for (size_t w = 0; w < BLOCK_WORDS; w++) {
        tally_lanes_mask negative[WORD_VECTORS], nonzero[WORD_VECTORS];

        if (w * WORD >= count) break;
        prefetch_ahead(residual + w * WORD, WORD * sizeof *residual);
        UNROLLED
        for (size_t k = 0; k < WORD_VECTORS; k++) {
            const size_t at = w * WORD + k * TALLY_LANES;
            tally_lanes rest = lanes_get(copies ? e : residual, at);
            const tally_lanes vote = cast_votes(f, lanes_get(v, at), scales[w], &rest);

            negative[k] = vote < 0;
            nonzero[k] = vote != 0;
            if (at < count) tally_lanes_store(rest, residual + at, count - at);
        }
        const uint64_t bits = word_bits(negative), mask = word_bits(nonzero);

        if (THREAD != 0) continue;
        if (f->scale) f->scale[word + w] = scales[w];
        f->bits[word + w] = bits;
        if (f->mask) f->mask[word + w] = mask;
    }
}

/* The same without error feedback, or without a vote. */
INLINE void mark_and_pack(const sign_feedback_arguments *f, size_t first, size_t count,
                          const tally_real *v)
{
    const size_t word = first / WORD;

    WORDS_UNROLLED
    for (size_t at = 0; at < BLOCK; at += WORD)
        if (at < count) mark_nonzeros(f, first, count, v, at);
    if (f->bits)
        pack_block(v, count, f->bits + word, f->mask ? f->mask + word : nullptr);
}

KERNEL_FUNCTION kernel_sign_feedback(const void *arguments, size_t first, size_t end)
{
    sign_feedback_arguments f = *(const sign_feedback_arguments *)arguments;
    const tally_span part = span_of_items(f.span, first, end);

    for (size_t at = 0; at < part.count; at += BLOCK) {
        const size_t start = part.first + at, count = least(part.count - at, BLOCK);
        OWN_BLOCK(v);

        read_block(&f.tensors, start, count, v);
        if (!f.residual)
            mark_and_pack(&f, start, count, v);
        else if (count == BLOCK)
            vote_on_block(&f, start, BLOCK, v);
        else
            vote_on_block(&f, start, count, v);
    }
}

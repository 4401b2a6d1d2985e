/* randblock.c — one block of values at a place that chance chooses, the same for all
 * ranks.
 *
 *     Q(v)_i = v_i for i = s, s + 1, ..., s + c - 1 modulo n, else 0
 *     scale=true: (n / c) v_i;  c = ceil(k n), s uniform in [0, n)
 *
 * Vogels, Karimireddy, Jaggi, PowerSGD, 2019, arXiv:1905.13727, section 4 ("random
 * block"): as `randk`, with the same mean and variance, but it reads and writes memory
 * in order.  Neighbours come and go together.
 *
 * Message: c numbers (tally_real, so that a sum can add them). */

#include "kernels/random/random.h"
#include "kernels/vector/arrays.h"
#include "parallel/codec/chosen.h"

static size_t start_of(const tally_codec *k, tally_piece piece)
{
    uint64_t seed = tally_random(k->common, TALLY_FOR_CHOICE, 1, piece.first);
    double u = tally_random_uniform(seed, TALLY_FOR_CHOICE, piece.step, 0);
    size_t start = (size_t)(u * (double)piece.count);

    return start < piece.count ? start : piece.count - 1;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    size_t c = tally_chosen_count(k, piece.count), start = start_of(k, piece);
    size_t before_end = piece.count - start < c ? piece.count - start : c;
    tally_real *to = bytes;

    tally_vector_copy(v + start, before_end, to);
    tally_vector_copy(v, c - before_end, to + before_end);
    *size = tally_chosen_bound(k, piece.count);
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    size_t c = tally_chosen_count(k, piece.count), start = start_of(k, piece);
    size_t before_end = piece.count - start < c ? piece.count - start : c;
    const tally_real *from = bytes;
    const tally_real factor = tally_chosen_factor(k, piece.count);

    (void)size;
    tally_vector_zero(piece.count, v);
    tally_vector_scale(factor, from, before_end, v + start);
    tally_vector_scale(factor, from + before_end, c - before_end, v);
    return TALLY_OK;
}

const tally_codec_ops tally_codec_randblock = {
    .about = {.name = "randblock",
              .brief = "one contiguous block at a random offset, the same on all ranks",
              .paper = "Vogels et al. 2019, arXiv:1905.13727",
              .options = tally_chosen_options,
              .options_size = sizeof(codec_chosen),
              .brings = "provides high_distortion\n"
                        "rule=sgd"},
    .bytes = "c sizeof(real), c = ceil(k n)",
    .biased = true,
    .summable = true,
    .open = tally_chosen_open,
    .bound = tally_chosen_bound,
    .distortion = tally_chosen_distortion,
    .encode = encode,
    .decode = decode,
};

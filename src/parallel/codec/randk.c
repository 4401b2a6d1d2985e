/* randk.c — values at places that chance chooses, the same for all ranks.
 *
 *     Q(v)_i = v_i at c = ceil(k n) places drawn without replacement, else 0
 *     scale=true: (n / c) v_i
 *
 * Stich, Cordonnier, Jaggi, Sparsified SGD with Memory, 2018, arXiv:1809.07599; the
 * common seed is that of Vogels, Karimireddy, Jaggi, PowerSGD, 2019, arXiv:1905.13727,
 * section 4.  Every rank draws the same places from (seed, step, piece), so places are
 * not sent and messages may be summed on the way.  Biased, and what is dropped is 1 - c /
 * n of the square in the mean; with scale=true unbiased with variance (n / c - 1) |v|^2.
 *
 * Message: c numbers (tally_real, so that a sum can add them). */

#include "kernels/random/random.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/codec/chosen.h"

/* The places of one piece, drawn once for all that is done with it. */
typedef struct draw {
    tally_piece of;
    size_t place[];
} draw;

static void draw_places(const void *coding, size_t first, size_t end)
{
    const tally_coding *c = coding;
    const uint64_t seed =
        tally_random(c->k->common, TALLY_FOR_CHOICE, 0, c->piece.first);
    size_t *place = c->to;

    for (size_t j = first; j < end; j++)
        place[j] = tally_random_permute(seed, TALLY_FOR_CHOICE, c->piece.step,
                                        c->piece.count, j);
}

static tally_status open(tally_codec *k)
{
    TALLY_TRY(tally_chosen_open(k));
    return tally_codec_allocate(k, sizeof(draw) +
                                       tally_chosen_count(k, k->most) * sizeof(size_t));
}

/* The first c of the step's permutation of the piece. */
static const size_t *places(const tally_codec *k, tally_piece piece, size_t c)
{
    enum { COST = 64 }; /* of a place, in values of an elementwise loop */

    draw *d = k->inner;

    if (d->of.step == piece.step && d->of.first == piece.first &&
        d->of.count == piece.count)
        return d->place;
    tally_share_range(c, COST, draw_places, &(tally_coding){k, piece, .to = d->place});
    d->of = piece;
    return d->place;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    size_t c = tally_chosen_count(k, piece.count);
    const size_t *place = places(k, piece, c);
    tally_real *to = bytes;

    for (size_t j = 0; j < c; j++)
        to[j] = v[place[j]];
    *size = tally_chosen_bound(k, piece.count);
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    size_t c = tally_chosen_count(k, piece.count);
    const size_t *place = places(k, piece, c);
    const tally_real *from = bytes;
    const tally_real factor = tally_chosen_factor(k, piece.count);

    (void)size;
    tally_vector_zero(piece.count, v);
    for (size_t j = 0; j < c; j++)
        v[place[j]] = factor * from[j];
    return TALLY_OK;
}

const tally_codec_ops tally_codec_randk = {
    .about = {.name = "randk",
              .brief = "random-k sparsification, with the same indices on all ranks",
              .paper = "Stich et al. 2018, arXiv:1809.07599",
              .options = tally_chosen_options,
              .options_size = sizeof(codec_chosen),
              .brings = "provides high_distortion\n"
                        "rule=sgd"},
    .bytes = "c sizeof(real), c = ceil(k n)",
    .biased = true,
    .summable = true,
    .open = open,
    .bound = tally_chosen_bound,
    .distortion = tally_chosen_distortion,
    .encode = encode,
    .decode = decode,
    .close = tally_codec_free,
};

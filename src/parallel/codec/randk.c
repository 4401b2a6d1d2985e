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

#include "base/scalar.h"
#include "kernels/random/feistel.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/codec/chosen.h"

/* The places of one piece, drawn once for all that is done with it. */
typedef struct draw {
    tally_piece of;
    tally_feistel network;
    uint32_t *table; /* of each round's function; follows the places */
    size_t place[];
} draw;

/* tally_random_permute, a round at a time for many indices: none waits for another, nor for a branch. */
static void draw_places(const void *codec, size_t first, size_t end)
{
    enum { RUN = 1024 };

    draw *d = ((const tally_codec *)codec)->inner;
    const tally_feistel f = d->network;
    const size_t n = d->of.count;
    uint32_t half[2][RUN], pending[RUN];

    for (; first < end; first += RUN) {
        size_t count = tally_min(end - first, RUN);

        for (size_t j = 0; j < count; j++) {
            pending[j] = (uint32_t)j;
            half[0][j] = (uint32_t)((first + j) >> f.half);
            half[1][j] = (uint32_t)((first + j) & f.mask);
        }
        for (size_t left = 0; count > 0; count = left, left = 0) {
            for (size_t round = 0; round < TALLY_FEISTEL_ROUNDS; round += 2) {
                const uint32_t *even = d->table + (round << f.half),
                               *odd = even + f.mask + 1;

                for (size_t j = 0; j < count; j++) {
                    half[0][j] ^= even[half[1][j]];
                    half[1][j] ^= odd[half[0][j]];
                }
            }
            for (size_t j = 0; j < count; j++) {
                const uint32_t high = half[0][j], low = half[1][j], own = pending[j];
                const size_t i = (size_t)high << f.half | low;

                d->place[first + own] = i;
                half[0][left] = high;
                half[1][left] = low;
                pending[left] = own;
                left += i >= n;
            }
        }
    }
}

static tally_status open(tally_codec *k)
{
    const size_t c = tally_chosen_count(k, k->most),
                 entries = (size_t)TALLY_FEISTEL_ROUNDS
                           << tally_feistel_of(0, TALLY_FOR_CHOICE, 0, k->most).half;

    TALLY_TRY(tally_chosen_open(k));
    TALLY_TRY(tally_codec_allocate(k, sizeof(draw) + c * sizeof(size_t) +
                                          entries * sizeof(uint32_t)));
    draw *d = k->inner;

    d->table = (void *)(d->place + c);
    return TALLY_OK;
}

/* The first c of the step's permutation of the piece. */
static const size_t *places(const tally_codec *k, tally_piece piece, size_t c)
{
    enum { COST = 64 }; /* of a place, in values of an elementwise loop */

    draw *d = k->inner;

    if (d->of.step == piece.step && d->of.first == piece.first &&
        d->of.count == piece.count)
        return d->place;
    const tally_feistel f =
        tally_feistel_of(tally_random(k->common, TALLY_FOR_CHOICE, 0, piece.first),
                         TALLY_FOR_CHOICE, piece.step, piece.count);

    for (size_t i = 0; i < (size_t)TALLY_FEISTEL_ROUNDS << f.half; i++)
        d->table[i] = (uint32_t)tally_feistel_round(f, i >> f.half, i & f.mask);
    d->network = f;
    d->of = piece;
    tally_share_range(c, COST, draw_places, k);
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

/* cutmix.c — CutMix: pastes a rectangle of another image and mixes the labels by area.
 *
 *     lambda ~ Beta(a, a),  sides sqrt(1 - lambda) of the image's,  uniform center
 *     label = lambda' y[i] + (1 - lambda') y[j],  1 - lambda' = the area after clipping
 *
 * Yun et al., CutMix: Regularization Strategy to Train Strong Classifiers with
 * Localizable Features, 2019, arXiv:1905.04899, equations 1 and 2; the clipped area
 * follows their code.  j is chosen as in mixup.c. */

#include "data/augment/augment.h"

#include <math.h>
#include <stddef.h>
#include <string.h>

typedef struct cutmix {
    double alpha, chance;
} cutmix;

static const tally_option options[] = {
    TALLY_OPTION(REAL, cutmix, alpha, "1", "[0.001, 1000]",
                 "Beta(alpha, alpha) of the area; 1: uniform; small: nearly "
                 "none or all"),
    TALLY_OPTION(REAL, cutmix, chance, "0.5", "[0, 1]",
                 "probability that a sample is mixed"),
    TALLY_END,
};

/* The interval of length part × size around `centre`, clipped at the border. */
static tally_span clip_side(double part, size_t centre, size_t size)
{
    size_t half = (size_t)((double)size * part) / 2;
    size_t first = centre > half ? centre - half : 0;
    size_t end = centre + half < size ? centre + half : size;

    return (tally_span){first, end - first};
}

double tally_cutmix_paste(double lambda, const size_t centre[2], const size_t shape[3],
                          const tally_real *other, tally_real *x)
{
    const size_t height = shape[1], width = shape[2];
    tally_span rows = clip_side(sqrt(1 - lambda), centre[0], height);
    tally_span columns = clip_side(sqrt(1 - lambda), centre[1], width);

    for (size_t channel = 0; channel < shape[0]; channel++)
        for (size_t i = rows.first; i < rows.first + rows.count; i++) {
            size_t at = (channel * height + i) * width + columns.first;

            memcpy(x + at, other + at, columns.count * sizeof *x);
        }
    return 1 - (double)(rows.count * columns.count) / (double)(height * width);
}

static double mix(const void *opened, const tally_augment_rng *rng,
                  const size_t shape[3], const tally_real *other, tally_real *x)
{
    const cutmix *o = opened;

    if (tally_augment_rng_uniform(rng, 0) >= o->chance) return 1;
    const size_t centre[] = {
        (size_t)(tally_augment_rng_uniform(rng, 1) * (double)shape[1]),
        (size_t)(tally_augment_rng_uniform(rng, 2) * (double)shape[2])};

    return tally_cutmix_paste(tally_augment_rng_beta(rng, o->alpha), centre, shape,
                              other, x);
}

const tally_augment_ops tally_augment_cutmix = {
    .about =
        {.name = "cutmix",
                .brief =
             "CutMix: pastes a rectangle of another image, mixes labels by area", //
         .paper = "arXiv:1905.04899",
                .options = options,
                .options_size = sizeof(cutmix)},
    .needs_images = true,
    .mix = mix,
};

/* flip.c — random horizontal flip.
 *
 * Krizhevsky, Sutskever and Hinton, ImageNet Classification with Deep Convolutional
 * Neural Networks, 2012, section 4.1.  Not for letters and digits. */

#include "data/augment/augment.h"

#include <stddef.h>

typedef struct flip {
    double chance;
} flip;

static const tally_option options[] = {
    TALLY_OPTION(REAL, flip, chance, "0.5", "[0, 1]", "probability of a flip"),
    TALLY_END,
};

static void transform(const void *opened, const tally_augment_rng *rng,
                      const size_t shape[3], tally_real *x, tally_real *scratch)
{
    const flip *o = opened;
    const size_t width = shape[2];

    (void)scratch;
    if (tally_augment_rng_uniform(rng, 0) >= o->chance) return;
    for (size_t line = 0; line < shape[0] * shape[1]; line++, x += width)
        for (size_t i = 0; i < width / 2; i++) {
            tally_real left = x[i];

            x[i] = x[width - 1 - i];
            x[width - 1 - i] = left;
        }
}

const tally_augment_ops tally_augment_flip = {
    .about = {.name = "flip",
              .brief = "random horizontal flip; not for digits",
              .paper = "Krizhevsky et al. 2012",
              .options = options,
              .options_size = sizeof(flip)},
    .needs_images = true,
    .transform = transform,
};

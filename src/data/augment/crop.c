/* crop.c — random crop: shifts an image by a few pixels and replicates its border.
 *
 *     y[i, j] = x[i + a, j + b],  a, b uniform in {-pad, ..., pad},  indices clamped
 *
 * He et al., Deep Residual Learning for Image Recognition, 2015, arXiv:1512.03385,
 * section 4.2: a crop of the original size from a 32-pixel image padded by 4.  They pad
 * with zeros, which is mid-range for standardized pixels; here the border is
 * replicated. */

#include "data/augment/augment.h"

#include <stddef.h>
#include <string.h>

typedef struct crop {
    uint64_t pad;
} crop;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, crop, pad, "0", "[0, 65535]",
                 "maximum shift in pixels; 0: an eighth of the height"),
    TALLY_END,
};

/* i + by, clamped to [0, size). */
static size_t clamp_index(size_t i, long by, size_t size)
{
    long at = (long)i + by;

    if (at < 0) return 0;
    return (size_t)at < size ? (size_t)at : size - 1;
}

static void transform(const void *opened, const tally_augment_rng *rng,
                      const size_t shape[3], tally_real *x, tally_real *scratch)
{
    const crop *o = opened;
    const size_t height = shape[1], width = shape[2];
    double pad = (double)(o->pad ? o->pad : height / 8 + (height < 8));
    long down = (long)(tally_augment_rng_uniform(rng, 0) * (2 * pad + 1)) - (long)pad;
    long right = (long)(tally_augment_rng_uniform(rng, 1) * (2 * pad + 1)) - (long)pad;

    memcpy(scratch, x, shape[0] * height * width * sizeof *x);
    for (size_t channel = 0; channel < shape[0]; channel++, scratch += height * width)
        for (size_t i = 0; i < height; i++, x += width) {
            const tally_real *from = scratch + clamp_index(i, down, height) * width;

            for (size_t j = 0; j < width; j++)
                x[j] = from[clamp_index(j, right, width)];
        }
}

const tally_augment_ops tally_augment_crop = {
    .about = {.name = "crop",
              .brief = "random crop: shifts images by a few pixels",
              .paper = "He et al. 2015, arXiv:1512.03385",
              .options = options,
              .options_size = sizeof(crop)},
    .needs_images = true,
    .transform = transform,
};

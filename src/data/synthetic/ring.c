/* ring.c — Gaussians on a circle, generated on demand: a benchmark for GANs.
 *
 *     label ~ uniform over the modes
 *     x     = radius (cos t, sin t) + deviation e,   t = 2 pi label / modes,  e ~ N(0, I)
 *
 * It makes mode collapse visible.  Every value is a function of (seed, sample). */

#include "data/source.h"
#include "kernels/random/random.h"
#include "kernels/vector/elementary.h"

#include <math.h>
#include <xxhash.h>

typedef struct ring {
    uint64_t modes, train, test, seed;
    double radius, deviation;
} ring;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, ring, modes, "8", "[2, 1000]",
                 "number of Gaussians, one per class"),
    TALLY_OPTION(REAL, ring, radius, "2", "(0, 1e6]", "radius of the circle"),
    TALLY_OPTION(REAL, ring, deviation, "0.1", "[0, 1e6]",
                 "standard deviation of each Gaussian"),
    TALLY_OPTION(COUNT, ring, train, "10000", "[1, 1e15]", "training samples"),
    TALLY_OPTION(COUNT, ring, test, "2000", "[0, 1e15]", "test samples"),
    TALLY_OPTION(COUNT, ring, seed, "1", NULL,
                 "seed of the data, independent of --seed"),
    TALLY_END,
};

static tally_status open(tally_source *s)
{
    const ring *o = s->options;
    const double sizes[] = {o->radius, o->deviation};
    const uint64_t identity[] = {o->modes, o->train, o->test, o->seed,
                                 XXH3_64bits(sizes, sizeof sizes)};

    s->features = 2;
    s->classes = (size_t)o->modes;
    s->train_count = (size_t)o->train;
    s->test_count = (size_t)o->test;
    s->hash = XXH3_64bits(identity, sizeof identity);
    return TALLY_OK;
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const ring *o = s->options;
    size_t count = split == TALLY_TEST ? s->test_count : s->train_count;

    TALLY_TRY(tally_source_check_rows(s, rows, n, count));
    for (size_t i = 0; i < n; i++) {
        uint64_t step = 2 * rows[i] + (split == TALLY_TEST);
        double e[2], angle;

        angle = tally_random_uniform(o->seed, TALLY_FOR_RING, step, 2);
        label[i] = (int32_t)(angle * (double)o->modes);
        angle = 2 * M_PI * label[i] / (double)o->modes;
        tally_random_normal(o->seed, TALLY_FOR_RING, step, 0, e);
        x[2 * i] =
            (tally_real)(o->radius * tally_math_cos(angle) + o->deviation * e[0]);
        x[2 * i + 1] =
            (tally_real)(o->radius * tally_math_sin(angle) + o->deviation * e[1]);
    }
    return TALLY_OK;
}

const tally_source_ops tally_source_ring = {
    .about = {.name = "ring",
              .brief = "synthetic Gaussians on a circle",
              .paper = "",
              .options = options,
              .options_size = sizeof(ring),
              .brings = "provides built_in_data"},
    .open = open,
    .fetch = fetch,
};

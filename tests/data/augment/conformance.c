/* Augmentations: golden values, and that randomness depends only on seed, step and
 * sample. */

#include "data/augment/augment.h"
#include "data/shards.h"
#include "data/source.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"
#include "support/memory_source.h"

#include <math.h>
#include <stdlib.h>

/* ---- mixtures ---- */

static const double tolerance = REAL_EPSILON > 1e-10 ? 16 * REAL_EPSILON : 1e-10;

/* Each image of the golden file, mixed with its partner in the permutation. */
static void check_golden(const char *name, bool cuts)
{
    json_t *golden = golden_open(name);
    const json_t *x = golden_at(golden, "x"), *one = json_array_get(x, 0);
    const size_t shape[] = {json_array_size(one),
                            json_array_size(json_array_get(one, 0)),
                            json_array_size(json_array_get(json_array_get(one, 0), 0))};
    size_t n, count, classes;
    tally_real *all = golden_reals(x, &n), *mixed = golden_reals(x, &n);
    tally_real *label = golden_reals(golden_at(golden, "y_onehot"), &classes);
    double *centre = golden_numbers(golden_at(golden, "hyper.center"), &count);
    int32_t *other = golden_labels(golden_at(golden, "perm"), &count);
    tally_real *target = random_reals(1, classes);
    double share = golden_number(golden, "hyper.lam", NAN), kept = share;
    size_t features = n / count;

    classes /= count;
    for (size_t i = 0; i < count; i++) {
        const tally_real *from = all + (size_t)other[i] * features;

        if (cuts)
            kept = tally_cutmix_paste(share,
                                      (size_t[]){(size_t)centre[1], (size_t)centre[0]},
                                      shape, from, mixed + i * features);
        else
            tally_mixup_blend(share, from, features, mixed + i * features);
        for (size_t k = 0; k < classes; k++)
            target[i * classes + k] =
                (tally_real)(kept * (double)label[i * classes + k] +
                             (1 - kept) *
                                 (double)label[(size_t)other[i] * classes + k]);
    }
    expect_golden("x", mixed, n, golden_at(golden, cuts ? "cutmix_x" : "mixup_x"),
                  tolerance);
    expect_golden("y", target, count * classes,
                  golden_at(golden, cuts ? "cutmix_y" : "mixup_y"), tolerance);
    free(all);
    free(mixed);
    free(label);
    free(centre);
    free(other);
    free(target);
    json_decref(golden);
}

Test(augment, mixup_is_as_in_the_reference)
{
    check_golden("mixup_cutmix.a", false);
    check_golden("mixup_cutmix.b", false);
}

Test(augment, cutmix_is_as_in_the_reference)
{
    check_golden("mixup_cutmix.a", true);
    check_golden("mixup_cutmix.b", true);
}

/* Beta(a, a) has mean 1/2 and variance 1 / (4 (2 a + 1)).  The tolerance is 6 standard
 * errors of 20,000 samples; the standard deviation of a square is below 1/4. */
Test(augment, mixing_weights_follow_the_beta_distribution)
{
    static const double shapes[] = {0.01, 0.2, 1, 8};
    const size_t n = 20000;

    for (size_t k = 0; k < 4; k++) {
        double sum = 0, squares = 0;

        for (size_t i = 0; i < n; i++) {
            double share =
                tally_augment_rng_beta(&(tally_augment_rng){k, i}, shapes[k]);

            cr_assert(share >= 0 && share <= 1);
            sum += share / (double)n;
            squares += (share - 0.5) * (share - 0.5) / (double)n;
        }
        cr_assert(fabs(sum - 0.5) < 6 * 0.5 / sqrt((double)n), "%g: mean %g", shapes[k],
                  sum);
        cr_assert(fabs(squares - 0.25 / (2 * shapes[k] + 1)) <
                      6 * 0.25 / sqrt((double)n),
                  "%g: variance %g", shapes[k], squares);
    }
}

/* ---- composition ---- */

enum { ROWS = 24, HEIGHT = 8, WIDTH = 5, CHANNELS = 2, CLASSES = 3 };

enum { FEATURES = CHANNELS * HEIGHT * WIDTH };

typedef struct album {
    memory_samples samples;
    tally_source source;
    tally_sampler sampler;
    tally_real *x; /* owned */
    int32_t label[ROWS];
    uint64_t rows[ROWS];
} album;

static void open_album(album *a, uint64_t seed, uint64_t held_out)
{
    a->x = random_reals(4, ROWS * FEATURES);
    for (size_t i = 0; i < ROWS; i++) {
        a->label[i] = (int32_t)(i % CLASSES);
        a->rows[i] = i;
    }
    a->samples = (memory_samples){ROWS, FEATURES, CLASSES, a->x, a->label};
    a->source = memory_source(&a->samples);
    a->source.shape[0] = CHANNELS;
    a->source.shape[1] = HEIGHT;
    a->source.shape[2] = WIDTH;
    expect_ok(tally_sampler_open(&a->sampler, &a->source, seed, held_out, 4, 2));
}

typedef struct changed {
    tally_real x[ROWS * FEATURES], target[ROWS * CLASSES];
} changed;

/* Samples [first, first + n), augmented for a step. */
static void look(const album *a, const char *spec, uint64_t step, size_t first,
                 size_t n, changed *to)
{
    tally_augment change;

    expect_ok(tally_augment_open(&change, spec, &a->source,
                                 (tally_partners){&a->sampler, 0}, ROWS));
    memcpy(to->x, a->x + first * FEATURES, n * FEATURES * sizeof *to->x);
    expect_ok(tally_augment_samples(&change, step, a->rows + first, n, to->x,
                                    a->label + first, to->target));
    tally_augment_close(&change);
}

/* Bilinear interpolation keeps a linear image linear, so its slopes are the sides of the rectangle. */
Test(augment, resized_crop_enlarges_a_rectangle_inside_the_image)
{
    enum { SIDE = 32, PIXELS = SIDE * SIDE, MIDDLE = PIXELS / 2 + SIDE / 2 };

    const double min_area = 0.25;
    double smallest = 1, largest = 0;

    for (uint64_t row = 0; row < 200; row++) {
        tally_real x[2 * PIXELS], scratch[2 * PIXELS];

        for (size_t i = 0; i < SIDE; i++)
            for (size_t j = 0; j < SIDE; j++) {
                x[i * SIDE + j] = (tally_real)i;
                x[PIXELS + i * SIDE + j] = (tally_real)j;
            }
        tally_augment_resized_crop.transform(&min_area, &(tally_augment_rng){7, row},
                                             (size_t[]){2, SIDE, SIDE}, x, scratch);
        const double height = (double)(x[MIDDLE + SIDE] - x[MIDDLE]);
        const double width = (double)(x[PIXELS + MIDDLE + 1] - x[PIXELS + MIDDLE]);

        cr_assert(height / width > 0.749 && height / width < 1.334);
        cr_assert(fabs((double)(x[PIXELS - 1] - x[0]) - height * (SIDE - 1)) < 0.6);
        smallest = fmin(smallest, height * width);
        largest = fmax(largest, height * width);
    }
    cr_assert(smallest > 0.249 && smallest < 0.3 && largest > 0.9 && largest < 1.001);
}

static const char all[] = "crop+resized_crop+flip+mixup:alpha=1+cutmix:chance=1";

Test(augment, any_piece_of_a_batch_sees_the_same_samples)
{
    static changed whole, part;
    album a;

    open_album(&a, 5, 0);
    look(&a, all, 7, 0, ROWS, &whole);
    look(&a, all, 7, 9, 6, &part);
    expect_same_bits("x", part.x, whole.x + 9 * FEATURES, 6 * FEATURES);
    expect_same_bits("target", part.target, whole.target + 9 * CLASSES, 6 * CLASSES);
    free(a.x);
}

Test(augment, every_member_changes_samples_anew_in_every_step)
{
    static changed before, after;
    const tally_about *about;
    album a;

    open_album(&a, 5, 0);
    for (size_t i = 0; (about = tally_family_at(&tally_augment_family, i)); i++) {
        look(&a, about->name, 7, 0, ROWS, &before);
        look(&a, about->name, 8, 0, ROWS, &after);
        cr_assert(memcmp(before.x, after.x, sizeof after.x) != 0, "%s", about->name);
        cr_assert(memcmp(before.x, a.x, sizeof after.x) != 0, "%s", about->name);
    }
    free(a.x);
}

/* Probabilities add up to 1: at most 4 products of numbers below 1. */
Test(augment, targets_are_probabilities)
{
    static changed seen;
    album a;

    open_album(&a, 5, 0);
    look(&a, all, 3, 0, ROWS, &seen);
    for (size_t i = 0; i < ROWS; i++) {
        double sum = 0;

        for (size_t j = 0; j < CLASSES; j++)
            sum += (double)seen.target[i * CLASSES + j];
        cr_assert(fabs(sum - 1) < 16 * REAL_EPSILON, "%zu: %g", i, sum);
    }
    free(a.x);
}

/* Any probability on another class must come from that training sample. */
static void check_mixed_with(const album *a, uint64_t only)
{
    static changed seen;

    look(a, "mixup:alpha=1", 3, 0, ROWS, &seen);
    for (size_t i = 0; i < ROWS; i++)
        for (size_t j = 0; j < CLASSES; j++)
            cr_assert(a->label[i] == (int32_t)j || a->label[only] == (int32_t)j ||
                      seen.target[i * CLASSES + j] == 0);
}

Test(augment, partners_come_only_from_the_training_set)
{
    uint64_t only;
    album a;

    open_album(&a, 5, ROWS - 1);
    tally_sampler_rows(&a.sampler, TALLY_TRAIN, 0, 0, 1, &only);
    check_mixed_with(&a, only);
    free(a.x);
}

Test(augment, samples_are_mixed_with_those_of_their_own_rank)
{
    uint64_t count = 1, mine = 7;
    const tally_shards own = {.ranks = 1, .count = &count, .mine = &mine};
    album a;

    open_album(&a, 5, 0);
    a.sampler.shards = &own;
    check_mixed_with(&a, mine);
    free(a.x);
}

Test(augment, a_flip_is_a_mirror_and_a_crop_keeps_to_its_pad)
{
    static changed seen;
    album a;

    open_album(&a, 5, 0);
    look(&a, "flip:chance=1", 3, 0, ROWS, &seen);
    for (size_t i = 0; i < ROWS * FEATURES; i++) {
        size_t mirrored = i - i % WIDTH + WIDTH - 1 - i % WIDTH;

        cr_assert(memcmp(&seen.x[i], &a.x[mirrored], sizeof *a.x) == 0);
    }
    look(&a, "crop:pad=1", 3, 0, ROWS, &seen);
    for (size_t i = 0; i < ROWS * FEATURES; i++) {
        size_t row = i / WIDTH % HEIGHT, column = i % WIDTH;
        bool found = false;

        for (int down = -(row > 0); down <= (row + 1 < HEIGHT); down++)
            for (int right = -(column > 0); right <= (column + 1 < WIDTH); right++) {
                const tally_real *from = a.x + i + down * WIDTH + right;

                found = found || memcmp(&seen.x[i], from, sizeof *from) == 0;
            }
        cr_assert(found, "value %zu", i);
    }
    free(a.x);
}

Test(augment, invalid_specs_are_refused)
{
    tally_augment change;
    album a;

    open_album(&a, 5, 0);
    expect_fail(tally_augment_open(&change, "crop+flipp", &a.source,
                                   (tally_partners){&a.sampler, 0}, 4),
                OPTION, "did you mean flip?");
    a.source.shape[0] = 0;
    expect_fail(tally_augment_open(&change, "crop", &a.source,
                                   (tally_partners){&a.sampler, 0}, 4),
                OPTION, "augment crop needs images, and the data has none");
    a.source.labels = 7;
    expect_fail(tally_augment_open(&change, "mixup", &a.source,
                                   (tally_partners){&a.sampler, 0}, 4),
                OPTION, "augment mixup needs one label per sample, and the data has 7");
    free(a.x);
}

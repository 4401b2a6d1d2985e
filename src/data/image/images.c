/* images.c — labelled 8-bit pictures in memory, behind every source of them.
 *
 *     standard    x <- (pixel - mean) / deviation
 *     unit        x <- pixel / white
 *     none        x <- pixel
 *
 * mean and deviation are those of all pixels of the training set together: two numbers,
 * from exact integer sums, so every rank and every machine has the same bits.  The test
 * set is scaled by the same two.
 *
 * Memory: the files as they are, one byte a pixel.  A batch is converted through a
 * table of 256 values; one look-up a pixel.  Its pictures lie all over memory, so each
 * is asked for while those before it are converted: 128 pictures of 28x28 take 76
 * microseconds instead of 130 when no cache holds them.  There is no augmentation. */

#include "data/image/images.h"

#include "base/text.h"
#include "data/source.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

tally_status tally_images_new(tally_source *s, tally_images **p)
{
    *p = calloc(1, sizeof **p);
    s->inner = *p;
    if (!*p) return TALLY_FAIL(MEMORY, "no memory for %s", s->ops->about.name);
    return TALLY_OK;
}

/* ---- what belongs together ---- */

static tally_status check_dimensions(const tally_images *p, tally_picture_part images,
                                     tally_picture_part labels)
{
    const char *name = p->file[images].name, *label_name = p->file[labels].name;
    size_t n = p->idx[images].dimensions;

    if (n != 3 && n != 4)
        return TALLY_FAIL(FORMAT,
                          "%s: byte 3 is %zu dimension%s, expected 3 (count, height, "
                          "width) or 4 (count, channels, height, width)",
                          name, n, tally_text_plural(n));
    if (p->idx[labels].dimensions != 1)
        return TALLY_FAIL(FORMAT, "%s: byte 3 is %zu dimensions, expected 1, the count",
                          label_name, p->idx[labels].dimensions);
    if (p->idx[images].shape[0] != p->idx[labels].shape[0])
        return TALLY_FAIL(
            FORMAT, "%s: byte 4: %zu label%s, expected %zu, the count of %s",
            label_name, p->idx[labels].shape[0],
            tally_text_plural(p->idx[labels].shape[0]), p->idx[images].shape[0], name);
    return TALLY_OK;
}

static tally_status check_labels(const tally_images *p, tally_picture_part labels,
                                 size_t classes)
{
    const tally_idx *idx = &p->idx[labels];

    for (size_t i = 0; i < idx->shape[0]; i++)
        if (idx->values[i] >= classes)
            return TALLY_FAIL(FORMAT,
                              "%s: byte %zu: label %zu is %u, expected less than %zu, "
                              "the number of classes",
                              p->file[labels].name, idx->offset + i, i, idx->values[i],
                              classes);
    return TALLY_OK;
}

/* Channels, height and width; pictures of one channel may leave it out. */
static void shape_of(const tally_idx *images, size_t shape[3])
{
    bool has_channels = images->dimensions == 4;

    shape[0] = has_channels ? images->shape[1] : 1;
    shape[1] = images->shape[images->dimensions - 2];
    shape[2] = images->shape[images->dimensions - 1];
}

static tally_status check_shapes(const tally_images *p, const size_t train[3])
{
    size_t test[3];

    shape_of(&p->idx[TALLY_TEST_IMAGES], test);
    if (memcmp(train, test, sizeof test) != 0)
        return TALLY_FAIL(
            FORMAT, "%s: images are %zux%zux%zu, expected %zux%zux%zu as in %s",
            p->file[TALLY_TEST_IMAGES].name, test[0], test[1], test[2], train[0],
            train[1], train[2], p->file[TALLY_TRAIN_IMAGES].name);
    return TALLY_OK;
}

static size_t largest_label(const tally_idx *labels)
{
    uint8_t largest = 0;

    for (size_t i = 0; i < labels->shape[0]; i++)
        if (labels->values[i] > largest) largest = labels->values[i];
    return largest;
}

/* ---- scaling ---- */

static void measure(const uint8_t *pixels, size_t n, tally_image_schema *to)
{
    uint64_t sum = 0, squares = 0;

    for (size_t i = 0; i < n; i++) {
        sum += pixels[i];
        squares += (uint64_t)pixels[i] * pixels[i];
    }
    tally_image_schema_standard(to, n, sum, squares);
}

static tally_status learn_scale(tally_images *p, size_t pixels, int scale,
                                unsigned white)
{
    const tally_idx *images = &p->idx[TALLY_TRAIN_IMAGES];
    tally_image_schema *to = &p->schema;

    to->from = 0;
    to->by = 1;
    if (scale == TALLY_SCALE_STANDARD) measure(images->values, pixels, to);
    if (scale == TALLY_SCALE_UNIT || scale == TALLY_SCALE_CENTRED) to->by = white;
    if (to->by <= 0)
        return TALLY_FAIL(
            OPTION,
            "scale=standard divides by the standard deviation of the "
            "pixels of %s, which are all %u; use --data.scale unit or --data.scale none",
            p->file[TALLY_TRAIN_IMAGES].name, images->values[0]);
    return TALLY_OK;
}

/* The mean of each pixel over the training pictures, scaled. */
static tally_status learn_means(tally_images *p, size_t pictures, size_t features)
{
    const uint8_t *pixels = p->idx[TALLY_TRAIN_IMAGES].values;
    tally_real *mean = tally_allocate(features, sizeof *mean);

    p->schema.mean = mean;
    if (!mean) return TALLY_FAIL(MEMORY, "no memory for the mean image");
    for (size_t k = 0; k < features; k++) {
        uint64_t sum = 0;

        for (size_t i = 0; i < pictures; i++)
            sum += pixels[i * features + k];
        mean[k] = (tally_real)((double)sum / (double)pictures * (double)p->value[1]);
    }
    return TALLY_OK;
}

/* A mean picture fits pictures of its own shape alone. */
static tally_status check_mean(const tally_images *p, const size_t shape[3],
                               const char *name)
{
    const size_t *want = p->schema.shape;

    if (!p->schema.mean || memcmp(shape, want, sizeof p->schema.shape) == 0)
        return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s: images are %zux%zux%zu, expected %zux%zux%zu as in training",
                      name, shape[0], shape[1], shape[2], want[0], want[1], want[2]);
}

/* ---- the table's functions ---- */

/* Headers count too: the same bytes in another shape are other data. */
static uint64_t hash_of(const tally_images *p)
{
    uint64_t hash = 0;

    for (int i = 0; i < TALLY_PICTURE_PARTS; i++)
        hash = XXH3_64bits_withSeed(p->file[i].bytes, p->file[i].count, hash);
    return hash;
}

/* s->shape <- that of all pictures. */
static tally_status check_parts(tally_source *s)
{
    tally_images *p = s->inner;

    for (int i = 0; i < TALLY_PICTURE_PARTS; i++)
        TALLY_TRY(tally_idx_parse(&p->idx[i], p->file[i].name, p->file[i].bytes,
                                  p->file[i].count));
    TALLY_TRY(check_dimensions(p, TALLY_TRAIN_IMAGES, TALLY_TRAIN_LABELS));
    TALLY_TRY(check_dimensions(p, TALLY_TEST_IMAGES, TALLY_TEST_LABELS));
    shape_of(&p->idx[TALLY_TRAIN_IMAGES], s->shape);
    TALLY_TRY(check_shapes(p, s->shape));
    return check_mean(p, s->shape, p->file[TALLY_TRAIN_IMAGES].name);
}

tally_status tally_images_open(tally_source *s, uint64_t classes, int scale,
                               unsigned white)
{
    tally_images *p = s->inner;

    TALLY_TRY(tally_image_schema_parse(&p->schema, s->schema));
    p->schema.white = white;
    TALLY_TRY(check_parts(s));
    bool known = p->schema.classes > 0;
    s->classes = classes ? classes : largest_label(&p->idx[TALLY_TRAIN_LABELS]) + 1;
    if (known) s->classes = p->schema.classes;
    if (!s->unlabelled) {
        TALLY_TRY(check_labels(p, TALLY_TRAIN_LABELS, s->classes));
        TALLY_TRY(check_labels(p, TALLY_TEST_LABELS, s->classes));
    }
    s->features = s->shape[0] * s->shape[1] * s->shape[2];
    s->train_count = p->idx[TALLY_TRAIN_IMAGES].shape[0];
    s->test_count = p->idx[TALLY_TEST_IMAGES].shape[0];
    if (!known) TALLY_TRY(learn_scale(p, s->train_count * s->features, scale, white));
    tally_image_schema_values(&p->schema, p->value);
    if (!known && scale == TALLY_SCALE_CENTRED)
        TALLY_TRY(learn_means(p, s->train_count, s->features));
    s->hash = hash_of(p);
    memcpy(p->schema.shape, s->shape, sizeof s->shape);
    p->schema.classes = s->classes;
    free(s->schema);
    s->schema = tally_image_schema_print(&p->schema);
    return TALLY_OK;
}

tally_status tally_images_open_bare(tally_source *s)
{
    tally_images *p = s->inner;
    const tally_data_file *f = &p->file[TALLY_TEST_IMAGES];
    tally_idx *idx = &p->idx[TALLY_TEST_IMAGES];

    TALLY_TRY(tally_image_schema_parse(&p->schema, s->schema));
    if (p->schema.classes == 0)
        return TALLY_FAIL(
            OPTION, "%s has images, but the model was not trained on images", f->name);
    TALLY_TRY(tally_idx_parse(idx, f->name, f->bytes, f->count));
    if (idx->dimensions != 3 && idx->dimensions != 4)
        return TALLY_FAIL(FORMAT, "%s has %zu dimension%s, expected 3 or 4 for images",
                          f->name, idx->dimensions, tally_text_plural(idx->dimensions));
    shape_of(idx, s->shape);
    TALLY_TRY(check_mean(p, s->shape, f->name));
    s->classes = p->schema.classes;
    s->features = s->shape[0] * s->shape[1] * s->shape[2];
    s->test_count = idx->shape[0];
    tally_image_schema_values(&p->schema, p->value);
    return TALLY_OK;
}

/* Asks for bytes of a row; they come while others are converted. */
static void ask_for(const uint8_t *bytes, size_t n)
{
    enum { CACHE_LINE = 64 };

    for (size_t k = 0; k < n; k += CACHE_LINE)
        __builtin_prefetch(bytes + k);
}

tally_status tally_images_fetch(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_real *x,
                                int32_t *label)
{
    enum { AHEAD_BYTES = 2048 }; /* asked for, but not yet converted */

    const tally_images *p = s->inner;
    bool test = split == TALLY_TEST;
    size_t count = test ? s->test_count : s->train_count;
    const uint8_t *pixels =
        p->idx[test ? TALLY_TEST_IMAGES : TALLY_TRAIN_IMAGES].values;
    const uint8_t *labels =
        s->unlabelled ? NULL
                      : p->idx[test ? TALLY_TEST_LABELS : TALLY_TRAIN_LABELS].values;

    TALLY_TRY(tally_source_check_rows(s, rows, n, count));
    size_t ahead = 1 + AHEAD_BYTES / s->features;
    for (size_t i = 0; i < n; i++) {
        if (i + ahead < n) {
            ask_for(pixels + rows[i + ahead] * s->features, s->features);
            if (labels) ask_for(labels + rows[i + ahead], 1);
        }
        tally_image_convert(p->value, p->schema.mean, pixels + rows[i] * s->features,
                            s->features, x + i * s->features);
        label[i] = labels ? labels[rows[i]] : 0;
    }
    return TALLY_OK;
}

void tally_images_close(tally_source *s)
{
    tally_images *p = s->inner;

    for (int i = 0; p && i < TALLY_PICTURE_PARTS; i++)
        tally_data_file_close(&p->file[i]);
    if (p) tally_image_schema_close(&p->schema);
    free(p);
}

/* pictures.c — image files, one folder per class; or CIFAR's binary files.
 *
 *     images:dir=photos,size=32     photos/cat/1.jpg, photos/dog/2.png, ...
 *     images:dir=cifar-10-batches-bin
 *
 * Each image is decoded to planar pixels of `size`, cached on disk and memory-mapped
 * (cache.c).  The ranks of a machine share those pages, so a process needs only a
 * pointer and a label per image.  A batch is converted through a lookup table of 256
 * values, as in images.c.  If any file has 16 bits, all are stored with 16. */

#include "data/image/cifar.h"
#include "data/image/images.h"
#include "data/image/splits.h"
#include "data/source.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

typedef struct image_options {
    char *dir, *cache;
    tally_sizes size;
    int fit, colour, scale;
    double test;
    bool coarse, nested;
} image_options;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, image_options, dir, NULL, NULL,
                 "folder with one subfolder per class; required"),
    TALLY_OPTION(SIZES, image_options, size, "32", "[1, 4096]",
                 "size to which images are resized: one side, or height x width"),
    TALLY_OPTION(CHOICE, image_options, fit, "crop", TALLY_IMAGE_FITS,
                 "if the aspect ratio differs: center crop, or stretch"),
    TALLY_OPTION(CHOICE, image_options, colour, "rgb", "grey|rgb",
                 "one channel or three"),
    TALLY_OPTION(REAL, image_options, test, "0.1", "[0, 1)",
                 "fraction of each class used for testing, unless dir has train "
                 "and test"),
    TALLY_OPTION(FLAG, image_options, nested, "false", NULL,
                 "the subfolders are classes, although they look like splits"),
    TALLY_OPTION(FLAG, image_options, coarse, "false", NULL,
                 "use the 20 superclasses of CIFAR-100 instead of its 100 classes"),
    TALLY_OPTION(TEXT, image_options, cache, NULL, NULL,
                 "cache folder for decoded images; default: ~/.cache/tally/pictures"),
    TALLY_OPTION(CHOICE, image_options, scale, "standard", "standard|unit|none",
                 "standard: (x - mean) / std of all training pixels; unit: x / 255"),
    TALLY_END,
};

typedef struct image_source {
    tally_image_cache cache; /* one of these two owns the pixels */
    tally_cifar cifar;
    tally_image_splits splits;
    tally_image_schema schema;
    tally_real value[256]; /* scaled value of each byte */
} image_source;

/* ---- options ---- */

static tally_status check_options(const image_options *o)
{
    struct stat info;

    if (!o->dir)
        return TALLY_FAIL(
            OPTION, "data images: dir is required: a folder with one subfolder per "
                    "class, such as images:dir=photos");
    if (stat(o->dir, &info) != 0)
        return TALLY_FAIL(FILE, "data images: cannot read dir=%s: %s", o->dir,
                          strerror(errno));
    if (!S_ISDIR(info.st_mode))
        return TALLY_FAIL(FILE, "data images: dir=%s is not a folder", o->dir);
    if (o->size.count != 1 && o->size.count != 2)
        return TALLY_FAIL(
            OPTION,
            "data images: size has %zu numbers, expected one, or height x "
            "width such as 24x32",
            o->size.count);
    return TALLY_OK;
}

/* A saved schema overrides the options, so that new images match those of training. */
static tally_image_format choose_format(const image_options *o,
                                        const tally_image_schema *schema)
{
    tally_image_format format = {
        .shape = {o->colour ? 3 : 1, o->size.at[0], o->size.at[o->size.count - 1]},
        .stretch = o->fit == TALLY_FIT_STRETCH,
        .deep = schema->bits == 16
    };

    if (schema->classes) memcpy(format.shape, schema->shape, sizeof format.shape);
    if (schema->fit != TALLY_FIT_UNKNOWN)
        format.stretch = schema->fit == TALLY_FIT_STRETCH;
    return format;
}

/* ---- opening ---- */

static tally_folder_rules choose_rules(const image_options *o,
                                       const tally_image_schema *schema)
{
    if (schema->name && !schema->bits) return TALLY_FOLDERS_EXACT;
    return schema->classes || o->nested ? TALLY_FOLDERS_KNOWN : TALLY_FOLDERS_ANY;
}

/* Only decoding shows how many bits the files have. */
static tally_status decode(image_source *p, const char *cache,
                           const tally_image_list *list, tally_image_format *format)
{
    TALLY_TRY(tally_image_cache_open(&p->cache, cache, list, format));
    if (p->schema.classes) return TALLY_OK;
    format->deep = tally_image_cache_has_16_bits(&p->cache);
    p->schema.bits = format->deep ? 16 : 8;
    if (!format->deep) return TALLY_OK;
    tally_image_cache_close(&p->cache);
    return tally_image_cache_open(&p->cache, cache, list, format);
}

static tally_status open_folder(tally_source *s, tally_image_format *format)
{
    const image_options *o = s->options;
    image_source *p = s->inner;
    tally_image_list list;
    tally_status status =
        tally_image_list_read(&list, o->dir, choose_rules(o, &p->schema));

    if (!status) status = decode(p, o->cache, &list, format);
    if (!status)
        status = tally_image_splits_fill(&p->splits, &list, &p->cache, o->test,
                                         &p->schema, s->unlabelled);
    if (!status)
        tally_image_splits_summary(&p->splits, &list, &p->cache, &p->schema, s->note,
                                   sizeof s->note);
    tally_image_list_close(&list);
    return status;
}

static tally_status open_cifar(tally_source *s, const tally_image_format *format)
{
    static const size_t shape[] = {3, 32, 32};
    const image_options *o = s->options;
    image_source *p = s->inner;

    if (memcmp(format->shape, shape, sizeof shape) != 0)
        return TALLY_FAIL(OPTION,
                          "%s has CIFAR images, which are 3x32x32, not %zux%zux%zu",
                          o->dir, format->shape[0], format->shape[1], format->shape[2]);
    return tally_cifar_open(&p->cifar, &p->splits, o->dir, o->coarse, &p->schema);
}

static tally_status fit_scale(image_source *p, const image_options *o, size_t features)
{
    tally_image_schema *to = &p->schema;
    const tally_image_samples *train = &p->splits.of[TALLY_TRAIN];

    to->from = 0;
    to->by = o->scale == TALLY_SCALE_UNIT ? 255 : 1;
    if (o->scale == TALLY_SCALE_STANDARD)
        tally_image_schema_standard(to, train->count * features, p->splits.sum,
                                    p->splits.squares);
    if (o->scale == TALLY_SCALE_STANDARD && p->cache.format.deep) {
        to->from /= 257;
        to->by /= 257;
    }
    if (to->by > 0) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "scale=standard divides by the standard deviation of the "
                      "pixels of %s, which are all the same; use scale=unit or "
                      "scale=none",
                      o->dir);
}

static tally_status open(tally_source *s)
{
    const image_options *o = s->options;
    image_source *p = calloc(1, sizeof *p);

    s->inner = p;
    if (!p) return TALLY_FAIL(MEMORY, "no memory for images");
    TALLY_TRY(check_options(o));
    TALLY_TRY(tally_cifar_check(o->dir));
    TALLY_TRY(tally_image_schema_parse(&p->schema, s->schema));
    const bool known = p->schema.classes > 0;
    tally_image_format format = choose_format(o, &p->schema);
    TALLY_TRY(tally_cifar_is_in(o->dir) ? open_cifar(s, &format)
                                        : open_folder(s, &format));
    s->features = tally_image_values(&format);
    if (!known) TALLY_TRY(fit_scale(p, o, s->features));
    tally_image_schema_values(&p->schema, p->value);
    memcpy(s->shape, format.shape, sizeof s->shape);
    memcpy(p->schema.shape, format.shape, sizeof format.shape);
    if (!known) p->schema.fit = o->fit;
    p->schema.white = 255;
    s->classes = p->schema.classes;
    s->train_count = p->splits.of[TALLY_TRAIN].count;
    s->validate_count = p->splits.of[TALLY_VALIDATE].count;
    s->test_count = p->splits.of[TALLY_TEST].count;
    s->hash = p->splits.hash;
    free(s->schema);
    s->schema = tally_image_schema_print(&p->schema);
    return s->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for classes");
}

/* ---- samples ---- */

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const image_source *p = s->inner;

    if (split == TALLY_VALIDATE && !s->validate_count) split = TALLY_TRAIN;
    const tally_image_samples *of = &p->splits.of[split];
    TALLY_TRY(tally_source_check_rows(s, rows, n, of->count));
    for (size_t i = 0; i < n; i++, x += s->features) {
        if (p->cache.format.deep)
            tally_image_convert_deep(&p->schema, of->pixels[rows[i]], s->features, x);
        else
            tally_image_convert(p->value, p->schema.mean, of->pixels[rows[i]],
                                s->features, x);
        label[i] = of->label[rows[i]];
    }
    return TALLY_OK;
}

static void close(tally_source *s)
{
    image_source *p = s->inner;

    if (!p) return;
    tally_image_splits_close(&p->splits);
    tally_image_cache_close(&p->cache);
    tally_cifar_close(&p->cifar);
    tally_image_schema_close(&p->schema);
    free(p);
    s->inner = NULL;
}

const tally_source_ops tally_source_pictures = {
    .about =
        {.name = "pictures",
                .brief =
             "PNG, JPEG, BMP, TIFF and WebP images in one folder per class; or CIFAR", .paper = "",
                .options = options,
                .options_size = sizeof(image_options),
                .brings = "model=resnet:depth=8"},
    .open = open,
    .fetch = fetch,
    .close = close,
};

/* pictures.c — image files in folders or in shards; or CIFAR's binary files.
 *
 *     images:dir=photos,size=32     photos/cat/1.jpg, photos/dog/2.png, ...
 *     images:dir=cifar-10-batches-bin
 *
 * Each image is decoded to planar pixels of `size`, and kept in the block store
 * (cache.c).  The ranks of a machine share those pages, so a process needs only a
 * row, a hash and a label per image.  A batch is converted through a lookup table of 256
 * values, as in images.c.  If any file has 16 bits, all are stored with 16. */

#include "data/image/pictures.h"

#include "base/text.h"
#include "data/blocks/group.h"
#include "data/image/cifar.h"
#include "data/image/folder/decoding.h"
#include "data/image/folder/folder.h"
#include "data/image/hosts.h"
#include "data/image/images.h"
#include "data/image/shards/probe.h"
#include "data/image/shards/shards.h"
#include "data/image/summary.h"
#include "data/io/file_name.h"
#include "data/source.h"
#include "data/tabular/label_checks.h"
#include "data/units/input.h"
#include "data/units/moments.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <xxhash.h>

typedef struct image_options {
    char *dir, *cache, *test, *validation, *labels, *label, *target;
    char *encoding, *test_encoding, *validation_encoding;
    tally_sizes size;
    int fit, colour, scale, interpolation, crop_offset, alike;
    double crop;
    bool coarse, nested;
} image_options;

static const tally_option options[] = {
    TALLY_OPTION(
        TEXT, image_options, dir, NULL, NULL,
        "folder with a subfolder per class, or with tar or Parquet shards; required"),
    TALLY_OPTION(SIZES, image_options, size, "32", "[1, 4096]",
                 "size to which images are resized: one side, or height x width"),
    TALLY_OPTION(CHOICE, image_options, fit, "crop", TALLY_IMAGE_FITS,
                 "if the aspect ratio differs: center crop, or stretch"),
    TALLY_OPTION(CHOICE, image_options, interpolation, "triangle", TALLY_INTERPOLATIONS,
                 "the resizing filter; bilinear and bicubic give the pixels of Pillow"),
    TALLY_OPTION(
        REAL, image_options, crop, "1", "[0.1, 1]",
        "with those two: images are resized to size / crop, and then cropped to size"),
    TALLY_OPTION(
        CHOICE, image_options, crop_offset, "down", TALLY_CROP_OFFSETS,
        "how that crop rounds half a pixel: as transformers or as torchvision"),
    TALLY_OPTION(CHOICE, image_options, colour, "rgb", "grey|rgb",
                 "one channel or three"),
    TALLY_OPTION(TEXT, image_options, test, "0.1", NULL,
                 "a folder of test images, or the fraction of each class used for "
                 "testing if dir has no labeled test set"),
    TALLY_OPTION(TEXT, image_options, labels, "auto", NULL,
                 "source of the classes: folders, names (as in cat_1.jpg), a table of "
                 "file names and labels, or auto"),
    TALLY_OPTION(TEXT, image_options, label, NULL, NULL,
                 "that table's column with the labels: its name, or its number from 1"),
    TALLY_OPTION(TEXT, image_options, target, NULL, NULL,
                 "instead of label: that table's column with a regression target"),
    TALLY_OPTION(FLAG, image_options, nested, "false", NULL,
                 "the subfolders are classes, although they look like splits"),
    TALLY_OPTION(FLAG, image_options, coarse, "false", NULL,
                 "use the 20 superclasses of CIFAR-100 instead of its 100 classes"),
    TALLY_OPTION(
        TEXT, image_options, cache, NULL, NULL,
        "cache folder for decoded images; default: $TALLY_CACHE, or ~/.cache/tally/blocks"),
    TALLY_OPTION(CHOICE, image_options, scale, "standard", "standard|unit|none",
                 "standard: (x - mean) / std of all training pixels; unit: x / 255"),
    TALLY_OPTION(TEXT, image_options, validation, NULL, NULL,
                 "a folder of validation images"),
    TALLY_OPTION(CHOICE, image_options, alike, "auto", TALLY_SIMILAR_CHOICES,
                 "in a table, " TALLY_SIMILAR_HELP),
    TALLY_ENCODING_OPTION(image_options, encoding,
                          "the table of labels or a class name"),
    TALLY_ENCODING_OPTION(image_options, test_encoding, "the table in test"),
    TALLY_ENCODING_OPTION(image_options, validation_encoding,
                          "the table in validation"),
    TALLY_END,
};

typedef struct image_source {
    tally_image_folder
        folder[3]; /* dir, test, validation; they or cifar own the pixels */
    tally_cifar cifar;
    double fraction; /* of each class for the test set */
    bool
        only_tests; /* dir is the test folder, whose samples stand in for a training set */
    tally_image_splits splits;
    tally_image_schema schema;
    tally_real value[256]; /* scaled value of each byte */
} image_source;

/* ---- options ---- */

static bool has_test_folder(const image_options *o)
{
    return !tally_text_real(o->test, &(double){0});
}

static tally_status check_folder(const char *option, const char *path)
{
    struct stat info;

    if (stat(path, &info) != 0)
        return TALLY_FAIL(FILE, "data images: cannot read %s=%s: %s", option, path,
                          strerror(errno));
    if (S_ISDIR(info.st_mode) || tally_image_shards_probe(path, false)) return TALLY_OK;
    return TALLY_FAIL(FILE, "data images: %s=%s is not a folder%s", option, path,
                      tally_name_is_compressed(path) ? "; unpack it first" : "");
}

static tally_status check_options(const image_options *o, image_source *p)
{
    if (!o->dir)
        return TALLY_FAIL(
            OPTION, "data images: dir is required: a folder with one subfolder per "
                    "class, such as images:dir=photos");
    if (has_test_folder(o)) {
        TALLY_TRY(check_folder("test", o->test));
        p->only_tests = strcmp(o->dir, o->test) == 0;
    } else if (!tally_text_real(o->test, &p->fraction) ||
               !(p->fraction >= 0 && p->fraction < 1)) {
        return TALLY_FAIL(OPTION, "data images: test=%s is not in [0, 1)", o->test);
    }
    TALLY_TRY(check_folder("dir", o->dir));
    if (o->validation) TALLY_TRY(check_folder("validation", o->validation));
    if (o->label && o->target)
        return TALLY_FAIL(
            OPTION,
            "data images: label is for classification and target for regression: give only one");
    if (o->interpolation == TALLY_TRIANGLE && (o->crop < 1 || o->crop_offset))
        return TALLY_FAIL(
            OPTION,
            "data images: crop and crop_offset need interpolation=bilinear or bicubic");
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
        .deep = schema->bits == 16,
        .resizing = schema->classes
                        ? schema->resizing
                        : (tally_resizing){o->interpolation,  o->crop,       o->crop_offset               }
    };

    if (schema->classes) memcpy(format.shape, schema->shape, sizeof format.shape);
    if (schema->fit != TALLY_FIT_UNKNOWN)
        format.stretch = schema->fit == TALLY_FIT_STRETCH;
    return format;
}

/* ---- opening ---- */

/* A table that is named holds the labels of dir, whose file names a test folder may reuse. */
static tally_folder_rules choose_rules(const tally_source *s,
                                       const tally_image_folder *f)
{
    const image_options *o = s->options;
    const image_source *p = s->inner;
    const bool is_test =
        f->role == TALLY_FOLDER_TEST || f->role == TALLY_FOLDER_VALIDATION;
    const bool is_rule =
        strcmp(o->labels, "names") == 0 || strcmp(o->labels, "folders") == 0;
    const tally_encoding encoding = tally_split_encoding(
        !is_test                       ? TALLY_TRAIN
        : f->role == TALLY_FOLDER_TEST ? TALLY_TEST
                                       : TALLY_VALIDATE,
        (const char *[]){o->dir, o->validation, o->test},
        (const char *[]){o->encoding, o->validation_encoding, o->test_encoding});

    return (tally_folder_rules){.encoding = encoding,
                                .schema = &p->schema,
                                .nested = o->nested,
                                .alike = o->alike,
                                .is_test = is_test,
                                .is_part = tally_group_get()->local,
                                .unlabelled = s->unlabelled,
                                .labels =
                                    f == p->folder || is_rule ? o->labels : "auto",
                                .column = o->target ? o->target : o->label,
                                .has_targets = p->schema.target.kind == TALLY_NUMBER};
}

static tally_status decode(const tally_source *s, tally_image_folder *f,
                           const char *path, const tally_folder_rules *rules,
                           const tally_image_format *format)
{
    const image_options *o = s->options;

    tally_image_cache_close(&f->cache);
    f->cache = (tally_image_cache){o->cache, *format};
    return f->shards.n
               ? tally_image_shards_decode(&f->cache, &f->list, &f->shards, path, rules)
               : tally_image_folder_decode(&f->cache, &f->list);
}

/* Only decoding shows how many bits the files have. */
static tally_status read_images(const tally_source *s, tally_image_folder *f,
                                const char *path, const tally_folder_rules *rules,
                                tally_image_format *format)
{
    image_source *p = s->inner;

    TALLY_TRY(tally_image_shards_find(&f->shards, path, rules));
    if (!f->shards.n) TALLY_TRY(tally_image_folder_read(&f->list, path, rules));
    TALLY_TRY(decode(s, f, path, rules, format));
    if (p->schema.classes) return TALLY_OK;
    uint64_t deep = tally_image_cache_has_16_bits(&f->cache);

    TALLY_TRY(tally_hosts_sum(&deep, NULL, 1));
    format->deep = deep;
    p->schema.bits = deep ? 16 : 8;
    return deep ? decode(s, f, path, rules, format) : TALLY_OK;
}

static tally_status refuse_folder(const tally_image_folder *f, size_t classes)
{
    const tally_image_list *l = &f->list;
    char omitted[512];
    bool is_packed = false;

    tally_image_omissions(f, omitted, sizeof omitted);
    if (classes == 1)
        return TALLY_FAIL(
            FORMAT, "%s has readable images of only one class, expected two or more%s",
            l->root, omitted);
    if (f->shards.n)
        return TALLY_FAIL(FORMAT, "%s has no readable images with labels%s", l->root,
                          omitted);
    if (l->unlabeled)
        return TALLY_FAIL(
            FORMAT,
            "%s has no labeled images; expected a folder per class, or name a "
            "table with --data.labels FILE, or use --data.labels names for "
            "file names such as cat_1.jpg%s",
            l->root, omitted);
    for (size_t i = 0; i < l->count; i++)
        is_packed |= tally_name_is_compressed(tally_image_list_name(l, i));
    return TALLY_FAIL(
        FORMAT,
        "%s has no readable PNG, JPEG, BMP, TIFF or WebP files in class folders%s%s",
        l->root, is_packed ? "; unpack its archives first" : "", omitted);
}

static tally_status open_folder(tally_source *s, tally_image_folder *f,
                                const char *path, tally_image_format *format)
{
    image_source *p = s->inner;
    const tally_folder_rules rules = choose_rules(s, f);
    const bool is_new = p->schema.classes == 0;
    const tally_image_samples *of = p->splits.of;

    TALLY_TRY(read_images(s, f, path, &rules, format));
    TALLY_TRY(tally_image_splits_fill(&p->splits, f, f == p->folder ? p->fraction : 0,
                                      &p->schema, s->unlabelled));
    if (is_new && !s->unlabelled && p->schema.classes < (rules.has_targets ? 1 : 2))
        return refuse_folder(f, p->schema.classes);
    return of[f->role == TALLY_FOLDER_VALIDATION ? TALLY_VALIDATE : TALLY_TEST].count ||
                   (!rules.is_test && of[TALLY_TRAIN].count)
               ? TALLY_OK
               : refuse_folder(f, 0);
}

static tally_status open_folders(tally_source *s, tally_image_format *format)
{
    const image_options *o = s->options;
    image_source *p = s->inner;
    const bool has_two = has_test_folder(o) && !p->only_tests;
    const tally_image_summary summary = {.folder = p->folder,
                                         .folders =
                                             1U + has_two + (o->validation != NULL),
                                         .splits = &p->splits,
                                         .schema = &p->schema,
                                         .holds_out = p->fraction > 0 && !s->unlabelled,
                                         .unlabelled = s->unlabelled};

    if (p->only_tests && !p->schema.classes)
        return TALLY_FAIL(
            OPTION, "%s is both the training and the test folder; remove --test-data",
            o->dir);
    p->folder[0].role = p->only_tests ? TALLY_FOLDER_TEST
                        : has_two     ? TALLY_FOLDER_WITHOUT_TEST
                                      : TALLY_FOLDER_ALL_SPLITS;
    p->folder[1].role = TALLY_FOLDER_TEST;
    p->folder[1 + has_two].role = TALLY_FOLDER_VALIDATION;
    p->folder[0].lacks_validation = o->validation != NULL;
    tally_status status = open_folder(s, &p->folder[0], o->dir, format);

    if (!status && has_two) status = open_folder(s, &p->folder[1], o->test, format);
    if (!status && o->validation)
        status = open_folder(s, &p->folder[1 + has_two], o->validation, format);
    if (!status) tally_image_summary_print(&summary, s->note, sizeof s->note);
    return status;
}

static tally_status open_cifar(tally_source *s, const tally_image_format *format)
{
    static const size_t shape[] = {3, 32, 32};
    const image_options *o = s->options;
    image_source *p = s->inner;

    if (has_test_folder(o) && !p->only_tests)
        return TALLY_FAIL(OPTION, "%s has CIFAR's own test set; remove --test-data",
                          o->dir);
    if (o->validation)
        return TALLY_FAIL(
            OPTION, "%s has CIFAR's files; use --validate instead of --validation-data",
            o->dir);
    p->only_tests = false;
    if (o->target)
        return TALLY_FAIL(OPTION, "%s has CIFAR's classes; remove --target", o->dir);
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
        tally_image_schema_standard(to, train->total * features, p->splits.sum,
                                    p->splits.squares);
    if (o->scale == TALLY_SCALE_STANDARD && p->folder->cache.format.deep) {
        to->from /= 257;
        to->by /= 257;
    }
    if (to->by > 0) return TALLY_OK;
    return TALLY_FAIL(OPTION,
                      "scale=standard divides by the standard deviation of the "
                      "pixels of %s, which are all the same; use --data.scale unit or "
                      "--data.scale none",
                      o->dir);
}

static tally_status begin_target(tally_column *target, const image_options *o,
                                 bool known)
{
    if (!o->target || target->kind == TALLY_NUMBER) return TALLY_OK;
    if (known) return TALLY_FAIL(FORMAT, "the model predicts classes; remove --target");
    *target = (tally_column){.name = strdup(o->target), .kind = TALLY_NUMBER};
    return target->name ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a name");
}

static tally_status standardize_targets(image_source *p, bool known)
{
    tally_image_splits *s = &p->splits;

    if (!known) {
        tally_mean_variance m = tally_mean_variance_of(s->targets[TALLY_TRAIN].at,
                                                       s->of[TALLY_TRAIN].count);

        TALLY_TRY(tally_mean_variance_of_hosts(&m));
        tally_target_standardize(&p->schema.target, m);
    }
    for (size_t k = 0; k < 3; k++) {
        for (size_t i = 0; i < s->targets[k].n / sizeof(double); i++)
            s->of[k].label[i] = tally_target_label(
                &p->schema.target, ((const double *)s->targets[k].at)[i]);
        s->hash = XXH3_64bits_withSeed(s->targets[k].at, s->targets[k].n, s->hash);
    }
    return TALLY_OK;
}

static const tally_image_samples *samples_of(const image_source *p, tally_split split)
{
    return &p->splits.of[p->only_tests && split == TALLY_TRAIN ? TALLY_TEST : split];
}

static tally_status open(tally_source *s)
{
    const image_options *o = s->options;
    image_source *p = calloc(1, sizeof *p);

    s->inner = p;
    if (!p) return TALLY_FAIL(MEMORY, "no memory for images");
    TALLY_TRY(check_options(o, p));
    TALLY_TRY(tally_cifar_check(o->dir));
    TALLY_TRY(tally_image_schema_parse(&p->schema, s->schema));
    const bool known = p->schema.classes > 0;
    tally_image_format format = choose_format(o, &p->schema);
    TALLY_TRY(begin_target(&p->schema.target, o, known));
    TALLY_TRY(tally_cifar_is_in(o->dir) ? open_cifar(s, &format)
                                        : open_folders(s, &format));
    TALLY_TRY(tally_image_splits_join(&p->splits));
    s->features = tally_image_values(&format);
    if (!known) TALLY_TRY(fit_scale(p, o, s->features));
    tally_image_schema_values(&p->schema, p->value);
    memcpy(s->shape, format.shape, sizeof s->shape);
    memcpy(p->schema.shape, format.shape, sizeof format.shape);
    if (!known) p->schema.fit = o->fit;
    p->schema.resizing = format.resizing;
    if (p->schema.target.kind == TALLY_NUMBER) TALLY_TRY(standardize_targets(p, known));
    p->schema.white = 255;
    s->classes = p->schema.classes;
    s->train_count = samples_of(p, TALLY_TRAIN)->total;
    s->validate_count = samples_of(p, TALLY_VALIDATE)->total;
    s->test_count = samples_of(p, TALLY_TEST)->total;
    s->hash = p->splits.hash;
    TALLY_TRY(tally_hosts_sum(&s->hash, NULL, 1));
    for (tally_split k = TALLY_TRAIN; k <= TALLY_TEST; k++)
        TALLY_TRY(tally_image_samples_publish(samples_of(p, k), s, k));
    TALLY_SCOPED char *schema = tally_image_schema_print(&p->schema);

    return tally_schema_record_units(s, schema, 0);
}

/* ---- samples ---- */

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const image_source *p = s->inner;

    if (split == TALLY_VALIDATE && !s->validate_count) split = TALLY_TRAIN;
    const tally_image_samples *of = samples_of(p, split);

    TALLY_TRY(tally_source_check_rows(s, rows, n, of->total));
    for (size_t i = 0; i < n; i++, x += s->features) {
        const uint64_t own = rows[i] - of->first;
        const uint8_t *pixels;

        if (own >= of->count) return tally_group_refuse_remote();
        if (of->cache)
            TALLY_TRY(tally_image_cache_pixels(of->cache, of->place[own], &pixels));
        else
            pixels = tally_cifar_pixels(&p->cifar, of->place[own]);
        if (p->folder->cache.format.deep)
            tally_image_convert_deep(&p->schema, pixels, s->features, x);
        else
            tally_image_convert(p->value, p->schema.mean, pixels, s->features, x);
        label[i] = of->label[own];
    }
    return TALLY_OK;
}

bool tally_source_is_pictures(const tally_source *s)
{
    return s->ops->open == open;
}

tally_status tally_pictures_hash(const tally_source *s, tally_split split, uint64_t row,
                                 uint64_t *hash, int32_t *label)
{
    const tally_image_samples *of = samples_of(s->inner, split);
    const uint64_t own = row - of->first;

    if (own >= of->count) return tally_group_refuse_remote();
    *hash = of->hash[own];
    *label = of->label[own];
    return TALLY_OK;
}

static void close(tally_source *s)
{
    image_source *p = s->inner;

    if (!p) return;
    tally_image_splits_close(&p->splits);
    for (size_t i = 0; i < 3; i++) {
        tally_image_cache_close(&p->folder[i].cache);
        tally_image_list_close(&p->folder[i].list);
        tally_strbuf_close(&p->folder[i].shards);
    }
    tally_cifar_close(&p->cifar);
    tally_image_schema_close(&p->schema);
    free(p);
}

const tally_source_ops tally_source_pictures = {
    .about =
        {.name = "pictures",
                .brief =
             "PNG, JPEG, BMP, TIFF and WebP images, in class folders, with a table of labels or in shards; or CIFAR",
                .paper = "",
                .options = options,
                .options_size = sizeof(image_options),
                .brings =
             "defines start size fit interpolation crop crop_offset colour label target scale alike\n" TALLY_IMAGE_DEFAULTS},
    .open = open,
    .fetch = fetch,
    .close = close,
};

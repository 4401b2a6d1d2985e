/* image_arrays.c — images in NumPy arrays of any numeric type.
 *
 *     image_arrays:train=mnist.npz             an archive with the keys of ../tabular/matrix.c
 *     image_arrays:train=x.npy,labels=y.npy    mapped, so the ranks of a host share the pixels
 *
 * The shape is (count, height, width), with or without channels before or after height and width.
 * Pixels stay as they are stored, and fetch transposes and scales them. */

#include "base/allocation.h"
#include "base/system/mapped_files.h"
#include "base/text.h"
#include "data/holdout.h"
#include "data/image/images.h"
#include "data/note.h"
#include "data/source.h"
#include "data/tabular/matrix.h"
#include "data/units/moments.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <xxhash.h>

enum { CHANNELS_AUTO, CHANNELS_FIRST, CHANNELS_LAST };

enum { MAX_CLASSES = 65536 };

typedef struct array_options {
    char *train, *test, *validation, *labels, *test_labels, *validation_labels, *label,
        *target;
    int channels, scale;
} array_options;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, array_options, train, NULL, NULL,
                 "the training file, .npz or .npy; required"),
    TALLY_OPTION(TEXT, array_options, test, NULL, NULL,
                 "the test file; default: x_test and y_test of train"),
    TALLY_OPTION(TEXT, array_options, validation, NULL, NULL, "the validation file"),
    TALLY_OPTION(TEXT, array_options, labels, "none", NULL,
                 "a .npy file with the labels of train"),
    TALLY_OPTION(TEXT, array_options, test_labels, "none", NULL, "the same for test"),
    TALLY_OPTION(TEXT, array_options, validation_labels, "none", NULL,
                 "the same for validation"),
    TALLY_OPTION(TEXT, array_options, label, NULL, NULL,
                 "y: labels are classes, as by default"),
    TALLY_OPTION(TEXT, array_options, target, NULL, NULL,
                 "y: labels are regression targets"),
    TALLY_OPTION(CHOICE, array_options, channels, "auto", "auto|first|last",
                 "the channel axis: NCHW or NHWC"),
    TALLY_OPTION(CHOICE, array_options, scale, "standard", "standard|unit|none",
                 "standard: (x - mean) / std; unit: to [0, 1]"),
    TALLY_END,
};

typedef struct array_split {
    tally_stream file, label_file;
    tally_matrix matrix;
    size_t *offset; /* of each pixel in its sample, in the order channel, row, column */
    int32_t *label;
} array_split;

typedef struct image_arrays {
    array_split split[3];
    tally_image_schema schema;
    tally_labels classes;
    tally_arena memory;
} image_arrays;

/* ---- files ---- */

static tally_status check_options(const array_options *o)
{
    if (!o->train)
        return TALLY_FAIL(
            OPTION,
            "data image_arrays: train is required, such as image_arrays:train=FILE");
    if (o->label && o->target)
        return TALLY_FAIL(OPTION, "data image_arrays: give label or target, not both");
    if ((!o->test && strcmp(o->test_labels, "none") != 0) ||
        (!o->validation && strcmp(o->validation_labels, "none") != 0))
        return TALLY_FAIL(
            OPTION,
            "data image_arrays: test_labels needs --test-data, and validation_labels --validation-data");
    return TALLY_OK;
}

static tally_status open_file(tally_stream *file, const char *path)
{
    TALLY_TRY(tally_stream_open(file, path, (tally_encoding){0}));
    return file->binary ? TALLY_OK
                        : TALLY_FAIL(FORMAT, "%s is not a .npy or .npz file", path);
}

static tally_status open_split(tally_source *s, array_split *a, const char *path,
                               const char *labels, tally_matrix_part part)
{
    static const char *const label_options[] = {"labels", "test_labels", "test_labels",
                                                "validation_labels"};
    const bool has_label_file = strcmp(labels, "none") != 0;
    const tally_npy *x = &a->matrix.x;

    TALLY_TRY(open_file(&a->file, path));
    if (has_label_file) TALLY_TRY(open_file(&a->label_file, labels));
    TALLY_TRY(tally_matrix_open_samples(&a->matrix, &a->file,
                                        has_label_file ? &a->label_file : NULL, part));
    tally_mapping_watch(x->values); /* the labels are read only now */
    if (x->dimensions != 3 && x->dimensions != 4)
        return TALLY_FAIL(
            FORMAT,
            "%s has %zu dimension%s; images need 3 (count, height, width), or 4 with channels",
            x->name, x->dimensions, tally_text_plural(x->dimensions));
    if (a->matrix.y.values || s->unlabelled) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "%s has no labels; add --data.%s FILE.npy, or use a .npz file with x and y",
        path, label_options[part]);
}

/* An evaluation names the test file for the other splits too. */
static const char *labels_of(const array_options *o, const char *path, const char *own)
{
    return o->test && strcmp(path, o->test) == 0 ? o->test_labels : own;
}

static tally_status open_splits(tally_source *s, array_split *split)
{
    const array_options *o = s->options;
    const char *label = o->target ? o->target : o->label;
    const tally_matrix *train = &split[TALLY_TRAIN].matrix;

    if (o->test)
        TALLY_TRY(open_split(s, &split[TALLY_TEST], o->test, o->test_labels,
                             TALLY_PART_TEST));
    TALLY_TRY(open_split(s, &split[TALLY_TRAIN], o->train,
                         labels_of(o, o->train, o->labels), TALLY_PART_TRAIN));
    if (label && !s->schema && strcmp(label, "y") != 0 &&
        !(train->key && strcasecmp(label, train->key) == 0))
        return TALLY_FAIL(OPTION, "%s has no labels named %s; use y", o->train, label);
    if (!o->test && train->has_other)
        TALLY_TRY(
            open_split(s, &split[TALLY_TEST], o->train, "none", TALLY_PART_OTHER));
    if (!o->validation) return TALLY_OK;
    return open_split(s, &split[TALLY_VALIDATE], o->validation,
                      labels_of(o, o->validation, o->validation_labels),
                      TALLY_PART_VALIDATION);
}

/* ---- pixels ---- */

static void shape_of(const tally_npy *x, bool channels_last, size_t shape[3])
{
    const size_t *size = x->shape + (x->dimensions == 4 && !channels_last ? 2 : 1);

    shape[0] = x->dimensions == 3 ? 1 : x->shape[channels_last ? 3 : 1];
    shape[1] = size[0];
    shape[2] = size[1];
}

static bool has_channels_last(const tally_npy *x, int channels,
                              const tally_image_schema *schema)
{
    size_t shape[3];

    if (x->dimensions == 3) return false;
    if (channels != CHANNELS_AUTO) return channels == CHANNELS_LAST;
    if (!schema->shape[0])
        return x->shape[3] < x->shape[1] && x->shape[3] != x->shape[2];
    shape_of(x, schema->channels_last, shape);
    return schema->channels_last == (memcmp(shape, schema->shape, sizeof shape) == 0);
}

static tally_status set_offsets(image_arrays *p, array_split *a, int channels)
{
    const tally_matrix *m = &a->matrix;
    const bool is_last = has_channels_last(&m->x, channels, &p->schema);
    size_t shape[3], *expected = p->schema.shape;

    shape_of(&m->x, is_last, shape);
    if (!expected[0]) {
        memcpy(expected, shape, sizeof shape);
        p->schema.channels_last = is_last;
    }
    if (memcmp(shape, expected, sizeof shape) != 0)
        return TALLY_FAIL(
            FORMAT, "%s: images are %zux%zux%zu, expected %zux%zux%zu as in training",
            m->x.name, shape[0], shape[1], shape[2], expected[0], expected[1],
            expected[2]);
    a->offset = tally_arena_allocate(&p->memory, m->features, sizeof *a->offset);
    TALLY_TRY(tally_arena_check(&p->memory, "%zu pixels", m->features));
    for (size_t k = 0, plane = shape[1] * shape[2]; k < m->features; k++)
        a->offset[k] = m->place[is_last ? k % plane * shape[0] + k / plane : k];
    return TALLY_OK;
}

static inline double pixel_at(const tally_npy *x, size_t i)
{
    float value;

    if (x->kind == 'u' && x->size == 1) return x->values[i];
    if (x->kind != 'f' || x->size != sizeof value ||
        x->big_endian != (__BYTE_ORDER__ == __ORDER_BIG_ENDIAN__))
        return tally_npy_real(x, i);
    memcpy(&value, x->values + i * sizeof value, sizeof value);
    return (double)value;
}

typedef struct statistics {
    double mean, deviation, white;
} statistics;

/* The sums are of distances from the first pixel, which keeps their digits. */
static tally_status measure(const tally_matrix *m, statistics *to)
{
    const double first = pixel_at(&m->x, 0), n = (double)m->x.count;
    double sum = 0, squares = 0, min = first, max = first;

    for (size_t i = 0; i < m->x.count; i++) {
        const double value = pixel_at(&m->x, i);

        if (!isfinite((float)value))
            return TALLY_FAIL(
                FORMAT,
                "%s: the image at index %zu has the value %g, expected finite pixels",
                m->x.name, m->x.column_major ? i % m->rows : i / m->features, value);
        sum += value - first;
        squares += (value - first) * (value - first);
        min = value < min ? value : min;
        max = value > max ? value : max;
    }
    /* Resampling may leave pixels of [0, 1] slightly above 1. */
    *to = (statistics){first + sum / n, sqrt(fmax(squares - sum * sum / n, 0) / n),
                       min < 0   ? -1
                       : max < 2 ? 1
                                 : fmax(max, 255)};
    return TALLY_OK;
}

static tally_status set_scale(tally_image_schema *schema, statistics of, int scale,
                              const char *name)
{
    schema->white = of.white;
    schema->from = scale == TALLY_SCALE_STANDARD ? of.mean : 0;
    schema->by = scale == TALLY_SCALE_STANDARD ? of.deviation
                 : scale == TALLY_SCALE_UNIT   ? of.white
                                               : 1;
    if (schema->by > 0) return TALLY_OK;
    if (scale == TALLY_SCALE_STANDARD)
        return TALLY_FAIL(FORMAT, "all pixels of %s are %g", name, of.mean);
    return TALLY_FAIL(
        FORMAT,
        "%s has negative pixels; scale=unit and published models need them from 0 to 1 or to 255",
        name);
}

/* ---- labels ---- */

static const char *label_text(tally_matrix *m, size_t row)
{
    tally_cell cell;

    tally_matrix_cell(m, row, m->features, &cell);
    return cell.at;
}

static tally_status read_targets(image_arrays *p, array_split *a)
{
    tally_matrix *m = &a->matrix;
    tally_column *target = &p->schema.target;
    TALLY_SCOPED double *y = tally_allocate(m->rows, sizeof *y);

    if (!y) return TALLY_FAIL(MEMORY, "no memory for %zu targets", m->rows);
    for (size_t i = 0; i < m->rows; i++) {
        y[i] = tally_matrix_value(m, i, m->features);
        if (!isfinite((float)y[i]))
            return TALLY_FAIL(
                FORMAT,
                "%s: the target at index %zu is \"%s\", expected a finite number",
                m->y.name, i, label_text(m, i));
    }
    if (!p->schema.classes) {
        *target = (tally_column){.name = strdup("y"), .kind = TALLY_NUMBER, .by = 1};
        if (!target->name) return TALLY_FAIL(MEMORY, "no memory for a name");
        tally_target_standardize(target, tally_mean_variance_of(y, m->rows));
        p->schema.classes = 1;
    }
    for (size_t i = 0; i < m->rows; i++)
        a->label[i] = tally_target_label(target, y[i]);
    return TALLY_OK;
}

static tally_status learn_classes(image_arrays *p, array_split *a)
{
    tally_matrix *m = &a->matrix;

    p->classes = (tally_labels){
        .most = MAX_CLASSES, .words = true, .reals = true, .as_typed = true};
    for (size_t i = 0; i < m->rows; i++) {
        const double value = tally_matrix_value(m, i, m->features);

        if (m->y.kind == 'f' && !(value - floor(value) <= 0))
            return TALLY_FAIL(
                FORMAT,
                "%s: the label at index %zu is %g, which is no class; for regression add --target y",
                m->y.name, i, value);
        TALLY_TRY(tally_labels_take(&p->classes,
                                    (tally_place){m->y.name, "column", i + 1, 1},
                                    label_text(m, i), &a->label[i]));
    }
    if (p->classes.count < 2)
        return TALLY_FAIL(FORMAT, "%s has only the class %s, expected at least two",
                          m->y.name, label_text(m, 0));
    TALLY_TRY(tally_labels_end(&p->classes, a->label, m->rows));
    for (size_t i = 0; i < p->classes.count; i++) {
        char name[TALLY_WORD_MOST];

        tally_labels_name(&p->classes, i, name);
        TALLY_TRY(tally_image_schema_add_class(&p->schema, name));
    }
    return TALLY_OK;
}

static tally_status read_labels(image_arrays *p, array_split *a, const array_options *o)
{
    tally_matrix *m = &a->matrix;

    if (p->schema.classes ? p->schema.target.kind == TALLY_NUMBER : o->target != NULL)
        return read_targets(p, a);
    if (!p->schema.classes) return learn_classes(p, a);
    for (size_t i = 0; i < m->rows; i++) {
        a->label[i] = tally_image_schema_class(&p->schema, label_text(m, i));
        if (a->label[i] < 0)
            return TALLY_FAIL(
                FORMAT,
                "%s: the label %s at index %zu is not among the %zu classes of training",
                m->y.name, label_text(m, i), i, p->schema.classes);
    }
    return TALLY_OK;
}

/* ---- the source ---- */

/* The first split fills in a schema that is empty. */
static tally_status read_split(tally_source *s, array_split *a, statistics *pixels)
{
    const array_options *o = s->options;
    const tally_matrix *m = &a->matrix;
    image_arrays *p = s->inner;

    TALLY_TRY(set_offsets(p, a, o->channels));
    TALLY_TRY(measure(m, pixels));
    if (!p->schema.classes)
        TALLY_TRY(set_scale(&p->schema, *pixels, o->scale, m->x.name));
    a->label = tally_arena_allocate(&p->memory, m->rows, sizeof *a->label);
    TALLY_TRY(tally_arena_check(&p->memory, "%zu labels", m->rows));
    if (!s->unlabelled) TALLY_TRY(read_labels(p, a, o));
    s->hash = XXH3_64bits_withSeed(m->x.values, m->x.count * m->x.size, s->hash);
    s->hash = XXH3_64bits_withSeed(a->offset, m->features * sizeof *a->offset, s->hash);
    s->hash = XXH3_64bits_withSeed(a->label, m->rows * sizeof *a->label, s->hash);
    return TALLY_OK;
}

static void describe(tally_source *s, const statistics pixels[3])
{
    const array_options *o = s->options;
    const image_arrays *p = s->inner;

    snprintf(s->note, sizeof s->note,
             "%zu images of %zux%zu pixels with %zu channel%s%s", s->train_count,
             s->shape[1], s->shape[2], s->shape[0], tally_text_plural(s->shape[0]),
             p->schema.channels_last ? " (last axis)" : "");
    tally_matrix_describe_unused(&p->split[TALLY_TRAIN].matrix,
                                 o->validation && strcmp(o->validation, o->train) == 0,
                                 s->note, sizeof s->note);
    for (size_t i = 0; i < 3; i++)
        if (pixels[i].white > 0 && p->schema.white > 0 &&
            (pixels[i].white > 1) != (p->schema.white > 1))
            tally_note_warn(
                s, "%s seems to have pixels from 0 to %g, but training from 0 to %g",
                p->split[i].matrix.x.name, pixels[i].white, p->schema.white);
}

static tally_status open(tally_source *s)
{
    image_arrays *p = s->inner = calloc(1, sizeof *p);
    statistics pixels[3] = {0};

    if (!p) return TALLY_FAIL(MEMORY, "no memory for images");
    TALLY_TRY(check_options(s->options));
    TALLY_TRY(tally_image_schema_parse(&p->schema, s->schema));
    if (!p->schema.classes && (s->unlabelled || (s->schema && *s->schema)))
        return TALLY_FAIL(OPTION,
                          "data image_arrays: the model was not trained on images");
    TALLY_TRY(open_splits(s, p->split));
    for (size_t i = 0; i < 3; i++)
        if (p->split[i].matrix.rows) TALLY_TRY(read_split(s, &p->split[i], &pixels[i]));
    memcpy(s->shape, p->schema.shape, sizeof s->shape);
    s->features = p->split[TALLY_TRAIN].matrix.features;
    s->classes = p->schema.classes;
    s->train_count = p->split[TALLY_TRAIN].matrix.rows;
    s->validate_count = p->split[TALLY_VALIDATE].matrix.rows;
    s->test_count = p->split[TALLY_TEST].matrix.rows;
    describe(s, pixels);
    free(s->schema);
    s->schema = tally_image_schema_print(&p->schema);
    return s->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a schema");
}

static tally_status fetch(const tally_source *s, tally_split split,
                          const uint64_t *rows, size_t n, tally_real *x, int32_t *label)
{
    const image_arrays *p = s->inner;
    const array_split *a =
        &p->split[split == TALLY_VALIDATE && !s->validate_count ? TALLY_TRAIN : split];
    const double from = p->schema.from, by = p->schema.by;

    TALLY_TRY(tally_source_check_rows(s, rows, n, a->matrix.rows));
    for (size_t i = 0; i < n; i++, x += s->features) {
        const size_t first = rows[i] * a->matrix.step;

        for (size_t k = 0; k < s->features; k++)
            x[k] = (tally_real)((pixel_at(&a->matrix.x, first + a->offset[k]) - from) /
                                by);
        for (size_t k = 0; p->schema.mean && k < s->features; k++)
            x[k] -= p->schema.mean[k];
        label[i] = a->label[rows[i]];
    }
    return TALLY_OK;
}

static void close(tally_source *s)
{
    image_arrays *p = s->inner;

    if (!p) return;
    for (array_split *a = p->split; a < p->split + 3; a++) {
        tally_matrix_close(&a->matrix);
        tally_stream_close(&a->file);
        tally_stream_close(&a->label_file);
    }
    tally_image_schema_close(&p->schema);
    tally_labels_close(&p->classes);
    tally_arena_free(&p->memory);
    free(p);
}

const tally_source_ops tally_source_image_arrays = {
    .about =
        {.name = "image_arrays",
                .brief = "images in NumPy arrays",
                .paper = "",
                .options = options,
                .options_size = sizeof(array_options),
                .brings = TALLY_HOLDS_OUT
         "provides shaped_arrays\ndefines start label target scale\n" TALLY_IMAGE_DEFAULTS},
    .open = open,
    .fetch = fetch,
    .close = close,
};

/* idx.c — labelled pictures from a folder of four IDX files, as MNIST comes.
 *
 *     idx:dir=data/mnist    DIR/train-images-idx3-ubyte, DIR/train-labels-idx1-ubyte,
 *                           DIR/t10k-images-idx3-ubyte, DIR/t10k-labels-idx1-ubyte
 *
 * Each may be plain or gzip, with or without .gz in its name; the plain name goes
 * first.  Other names are options.  Training and test set are both required: an
 * accuracy without a test set is not one. */

#include "base/file.h"
#include "base/system/directory.h"
#include "data/image/images.h"
#include "data/source.h"

#include <unistd.h>

typedef struct idx {
    char *dir, *train_images, *train_labels, *test_images, *test_labels;
    uint64_t classes, limit;
    int scale;
} idx;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, idx, dir, NULL, NULL, "folder with the IDX files; required"),
    TALLY_OPTION(TEXT, idx, train_images, NULL, NULL,
                 "training images in dir; default: train-images-idx3-ubyte[.gz]"),
    TALLY_OPTION(TEXT, idx, train_labels, NULL, NULL,
                 "training labels in dir; default: train-labels-idx1-ubyte[.gz]"),
    TALLY_OPTION(TEXT, idx, test_images, NULL, NULL,
                 "test images in dir; default: t10k-images-idx3-ubyte[.gz]"),
    TALLY_OPTION(TEXT, idx, test_labels, NULL, NULL,
                 "test labels in dir; default: t10k-labels-idx1-ubyte[.gz]"),
    TALLY_OPTION(COUNT, idx, classes, "0", "[0, 256]",
                 "number of classes; 0: the largest training label + 1"),
    TALLY_OPTION(COUNT, idx, limit, "0", NULL,
                 "use only the first N training samples; 0: all"),
    TALLY_OPTION(CHOICE, idx, scale, "standard", TALLY_SCALES, TALLY_SCALE_HELP),
    TALLY_END,
};

static const char *const standard_names[TALLY_PICTURE_PARTS] = {
    [TALLY_TRAIN_IMAGES] = "train-images-idx3-ubyte",
    [TALLY_TRAIN_LABELS] = "train-labels-idx1-ubyte",
    [TALLY_TEST_IMAGES] = "t10k-images-idx3-ubyte",
    [TALLY_TEST_LABELS] = "t10k-labels-idx1-ubyte",
};

static tally_status check_folder(const char *dir)
{
    if (!dir || !*dir)
        return TALLY_FAIL(OPTION, "data idx: dir is required, such as "
                                  "idx:dir=data/mnist; tally get-data fetches MNIST");
    if (!tally_is_directory(dir))
        return TALLY_FAIL(FILE,
                          "data idx: dir=%s is not a folder; tally get-data mnist "
                          "creates data/mnist",
                          dir);
    return TALLY_OK;
}

/* Reads dir/chosen, or the standard name, plain or else with .gz. */
static tally_status read_part(tally_data_file *f, const char *dir, const char *chosen,
                              const char *standard)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/%s", dir, chosen ? chosen : standard));
    if (!chosen && access(path, F_OK) != 0) {
        TALLY_TRY(tally_path(path, "%s/%s.gz", dir, standard));
        if (access(path, F_OK) != 0)
            return TALLY_FAIL(FILE, "data idx: there is neither %s/%s nor %s.gz", dir,
                              standard, standard);
    }
    return tally_data_file_read(f, path);
}

/* Images to be answered, without labels and without a folder. */
static tally_status open_file(tally_source *s, const char *path)
{
    tally_images *p;

    TALLY_TRY(tally_images_new(s, &p));
    TALLY_TRY(tally_data_file_read(&p->file[TALLY_TEST_IMAGES], path));
    return tally_images_open_bare(s);
}

static tally_status open(tally_source *s)
{
    const idx *o = s->options;
    const char *const chosen[TALLY_PICTURE_PARTS] = {
        [TALLY_TRAIN_IMAGES] = o->train_images,
        [TALLY_TRAIN_LABELS] = o->train_labels,
        [TALLY_TEST_IMAGES] = o->test_images,
        [TALLY_TEST_LABELS] = o->test_labels,
    };
    tally_images *p;

    if (s->unlabelled && o->dir && !tally_is_directory(o->dir))
        return open_file(s, o->dir);
    TALLY_TRY(check_folder(o->dir));
    TALLY_TRY(tally_images_new(s, &p));
    for (int i = 0; i < TALLY_PICTURE_PARTS; i++)
        TALLY_TRY(read_part(&p->file[i], o->dir, chosen[i], standard_names[i]));
    TALLY_TRY(tally_images_open(s, o->classes, o->scale, 255));
    if (o->limit == 0 || o->limit >= s->train_count) return TALLY_OK;
    s->train_count = (size_t)o->limit;
    s->hash ^= o->limit; /* fewer rows are other data */
    return TALLY_OK;
}

const tally_source_ops tally_source_idx = {
    .about = {.name = "idx",
              .brief = "labelled images from four IDX files, such as MNIST",
              .paper = "LeCun, Cortes and Burges, the IDX file format, 1998",
              .options = options,
              .options_size = sizeof(idx),
              .brings = "defines start scale"},
    .open = open,
    .fetch = tally_images_fetch,
    .close = tally_images_close,
};

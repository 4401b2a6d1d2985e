/* cifar.c — CIFAR-10 and CIFAR-100, in their binary format.
 *
 *     CIFAR-10     data_batch_1.bin ... data_batch_5.bin, test_batch.bin
 *                  record = class, 3 x 32 x 32 pixels         batches.meta.txt
 *     CIFAR-100    train.bin, test.bin
 *                  record = coarse class, class, pixels       fine_label_names.txt
 *
 * Krizhevsky, Learning Multiple Layers of Features from Tiny Images, 2009.  The pixels
 * are already planar, so they are read directly from the mapped files. */

#include "data/image/cifar.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/status.h"
#include "base/system/directory.h"
#include "base/system/mapped_files.h"
#include "data/io/decoder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PIXELS = 3 * 32 * 32, TEXT_MOST = 1 << 16 };

typedef struct variant {
    const char *file[TALLY_CIFAR_FILES]; /* the last one is the test set */
    const char *names, *coarse_names;
    size_t labels; /* label bytes per record; the last one is the class */
    size_t classes, coarse_classes;
} variant;

static const variant cifar10 = {
    .file = {"data_batch_1.bin", "data_batch_2.bin", "data_batch_3.bin",
             "data_batch_4.bin", "data_batch_5.bin", "test_batch.bin"},
    .names = "batches.meta.txt",
    .labels = 1,
    .classes = 10,
};
static const variant cifar100 = {
    .file = {[0] = "train.bin", [TALLY_CIFAR_FILES - 1] = "test.bin"},
    .names = "fine_label_names.txt",
    .coarse_names = "coarse_label_names.txt",
    .labels = 2,
    .classes = 100,
    .coarse_classes = 20,
};

/* Whether the file exists in folder; path <- its path. */
static bool has_file(const char *folder, const char *name, char path[TALLY_PATH_MOST])
{
    return name && tally_path(path, "%s/%s", folder, name) == TALLY_OK &&
           tally_file_exists(path);
}

bool tally_cifar_is_in(const char *folder)
{
    return tally_exists_in(folder, cifar10.file[0]) ||
           tally_exists_in(folder, cifar100.file[0]);
}

tally_status tally_cifar_check(const char *folder)
{
    char path[TALLY_PATH_MOST];

    if (!has_file(folder, "data_batch_1", path) && !has_file(folder, "file.txt~", path))
        return TALLY_OK;
    return TALLY_FAIL(FORMAT,
                      "%s belongs to the Python version of CIFAR; download the "
                      "binary version from the same page",
                      path);
}

/* ---- classes ---- */

/* Reads one class name per line into schema. */
static tally_status read_names(const char *path, size_t classes,
                               tally_image_schema *schema)
{
    TALLY_SCOPED char *text = NULL;
    char *rest = NULL;
    size_t n;

    TALLY_TRY(tally_text_file_read(path, TEXT_MOST, &text, &n));
    for (char *line = strtok_r(text, "\r\n", &rest); line && schema->classes < classes;
         line = strtok_r(NULL, "\r\n", &rest))
        TALLY_TRY(tally_image_schema_add_class(schema, line));
    if (schema->classes == classes) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%s has the names of %zu class%s, expected %zu", path,
                      schema->classes, schema->classes == 1 ? "" : "es", classes);
}

/* Without a file of names, classes are numbered. */
static tally_status name_classes(const variant *k, const char *folder, bool coarse,
                                 tally_image_schema *schema)
{
    size_t classes = coarse ? k->coarse_classes : k->classes;
    char path[TALLY_PATH_MOST];

    if (classes == 0)
        return TALLY_FAIL(OPTION,
                          "data images: coarse is for CIFAR-100, and %s has CIFAR-10",
                          folder);
    if (schema->classes && schema->classes != classes)
        return TALLY_FAIL(FORMAT,
                          "%s has %zu classes, but the model was trained with %zu",
                          folder, classes, schema->classes);
    if (schema->classes) return TALLY_OK;
    if (has_file(folder, coarse ? k->coarse_names : k->names, path))
        return read_names(path, classes, schema);
    schema->classes = classes;
    return TALLY_OK;
}

/* ---- records ---- */

static tally_status map(tally_cifar *c, size_t i, const char *path, size_t record)
{
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat info = {0};

    if (file < 0) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    bool good = fstat(file, &info) == 0 && S_ISREG(info.st_mode) && info.st_size > 0 &&
                (size_t)info.st_size % record == 0;
    void *at = good ? mmap(NULL, (size_t)info.st_size, PROT_READ, MAP_SHARED, file, 0)
                    : MAP_FAILED;
    int why = errno;
    const tally_status status =
        at == MAP_FAILED
            ? TALLY_OK
            : tally_mapping_add((file_mapping){at, (size_t)info.st_size, path}, file);

    close(file);
    if (!good)
        return TALLY_FAIL(FORMAT,
                          "%s has %lld bytes, expected records of %zu bytes; the file "
                          "may be truncated",
                          path, (long long)info.st_size, record);
    if (at == MAP_FAILED) return TALLY_FAIL_ERRNO(why, "cannot map %s", path);
    TALLY_TRY(status);
    tally_mapping_watch(at);
    c->file[i].at = at;
    c->file[i].bytes = (size_t)info.st_size;
    return TALLY_OK;
}

static tally_status add_records(const tally_cifar *c, size_t i, const char *path,
                                const variant *k, bool coarse, size_t classes,
                                tally_image_splits *s)
{
    const size_t record = k->labels + PIXELS;
    const tally_split set = i + 1 == TALLY_CIFAR_FILES ? TALLY_TEST : TALLY_TRAIN;

    for (size_t at = 0; at < c->file[i].bytes; at += record) {
        const uint8_t *from = c->file[i].at + at, *pixels = from + k->labels;
        uint8_t label = from[coarse ? 0 : k->labels - 1];

        if (label >= classes)
            return TALLY_FAIL(FORMAT,
                              "%s: byte %zu: the class is %u, expected less than "
                              "%zu",
                              path, at, label, classes);
        tally_image_stats stats = tally_image_measure(pixels, PIXELS);
        TALLY_TRY(tally_image_splits_add(
            s, set, (at + k->labels) * TALLY_CIFAR_FILES + i, label, &stats));
    }
    return TALLY_OK;
}

tally_status tally_cifar_open(tally_cifar *c, tally_image_splits *s, const char *folder,
                              bool coarse, tally_image_schema *schema)
{
    char path[TALLY_PATH_MOST];
    const variant *k = has_file(folder, cifar10.file[0], path) ? &cifar10 : &cifar100;

    TALLY_TRY(name_classes(k, folder, coarse, schema));
    for (size_t i = 0; i < TALLY_CIFAR_FILES; i++) {
        if (!has_file(folder, k->file[i], path)) continue;
        TALLY_TRY(map(c, i, path, k->labels + PIXELS));
        TALLY_TRY(add_records(c, i, path, k, coarse, schema->classes, s));
    }
    return TALLY_OK;
}

const uint8_t *tally_cifar_pixels(const tally_cifar *c, uint64_t place)
{
    return c->file[place % TALLY_CIFAR_FILES].at + place / TALLY_CIFAR_FILES;
}

void tally_cifar_close(tally_cifar *c)
{
    for (size_t i = 0; i < TALLY_CIFAR_FILES; i++)
        tally_mapping_remove(c->file[i].at);
    *c = (tally_cifar){0};
}

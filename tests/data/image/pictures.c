#include "data/image/image_writer.h"
#include "data/source.h"
#include "support/expect.h"

#include <ftw.h>
#include <png.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char root[64];

static void open_root(void)
{
    snprintf(root, sizeof root, "/tmp/tally-pictures-XXXXXX");
    cr_assert(mkdtemp(root) != NULL);
}

static int discard(const char *path, const struct stat *facts, int kind, struct FTW *at)
{
    (void)facts;
    (void)kind;
    (void)at;
    return remove(path);
}

static void close_root(void)
{
    nftw(root, discard, 8, FTW_DEPTH | FTW_PHYS);
}

TestSuite(image_folder, .init = open_root, .fini = close_root);

/* Valid until the call after the next. */
static const char *path_of(const char *name)
{
    static char path[2][512];
    static int turn;

    turn = !turn;
    snprintf(path[turn], sizeof path[turn], "%s/%s", root, name);
    return path[turn];
}

static void make_folder(const char *name)
{
    cr_assert(mkdir(path_of(name), 0777) == 0, "%s", name);
}

static void write_text(const char *name, const char *text)
{
    FILE *file = fopen(path_of(name), "w");

    cr_assert(file && fputs(text, file) >= 0 && fclose(file) == 0);
}

/* A 4 x 4 gray image that differs for each number. */
static void paint(const char *name, unsigned number)
{
    uint8_t rows[16];

    for (unsigned i = 0; i < 16; i++)
        rows[i] = (uint8_t)(number * 37 + i * (number % 5 + 3));
    image_write_png(path_of(name),
                    &(test_png){4, 4, PNG_COLOR_TYPE_GRAY, 8, rows, NULL, 0});
}

/* photos/CLASS/0.png ... in each of two classes. */
static void paint_classes(const char *const names[2], unsigned each)
{
    char name[128];

    make_folder("photos");
    for (unsigned i = 0; i < 2 * each; i++) {
        snprintf(name, sizeof name, "photos/%s", names[i % 2]);
        if (i < 2) make_folder(name);
        snprintf(name, sizeof name, "photos/%s/%u.png", names[i % 2], i);
        paint(name, i);
    }
}

static const char *const animals[] = {"cat", "dog"};

static tally_status open_as(tally_source *s, const char *more, const char *schema)
{
    char spec[512];

    snprintf(spec, sizeof spec, "pictures:dir=%s/photos,cache=%s/cache,size=4%s", root,
             root, more);
    return tally_source_open_as(s, spec, schema);
}

static void expect_words(const char *text, const char *const *words)
{
    for (; *words; words++)
        cr_assert(strstr(text, *words) != NULL, "\"%s\" lacks \"%s\"", text, *words);
}

Test(image_folder, an_untidy_folder_is_read_and_summarized)
{
    static const char *const names[] = {"lovely cats",
                                        "lo\xcc\x88wen"}; /* as on macOS */
    static uint8_t rgb[3 * 64 * 64];
    tally_source s;

    paint_classes(names, 10);
    make_folder("photos/birds");
    make_folder("photos/.thumbnails");
    paint("photos/.thumbnails/1.png", 1);
    write_text("photos/.DS_Store", "x");
    write_text("photos/lovely cats/notes.txt", "sleeps");
    image_write_jpeg(path_of("photos/lovely cats/half.jpg"), rgb, 64, 64, 0);
    image_truncate(path_of("photos/lovely cats/half.jpg"), 640);
    expect_ok(open_as(&s, "", NULL));
    cr_assert(eq(sz, s.classes, 2));
    cr_assert(eq(sz, s.train_count + s.test_count, 20));
    cr_assert(ge(sz, s.test_count, 2));
    expect_words(s.note,
                 (const char *[]){"20 images of 2 classes, lovely cats l\xc3\xb6wen",
                                  "skipped: lovely cats/half.jpg (corrupt file",
                                  "2 files are no images: .DS_Store",
                                  "no images in birds", NULL});
    expect_words(s.schema, (const char *[]){"\"lovely cats\"", "\"fit\"", NULL});
    tally_source_close(&s);
}

Test(image_folder, folders_without_classes_are_refused_with_advice)
{
    tally_source s;

    make_folder("photos");
    expect_fail(open_as(&s, "", NULL), FORMAT, "has no readable PNG");
    paint("photos/1.png", 1);
    expect_fail(open_as(&s, "", NULL), FORMAT, "has no class folders for two or more");
    unlink(path_of("photos/1.png"));
    make_folder("photos/all");
    paint("photos/all/1.png", 1);
    expect_fail(open_as(&s, "", NULL), FORMAT, "--data.labels FILE");
    expect_fail(tally_source_open(&s, "pictures"), OPTION, "dir is required");
    expect_fail(tally_source_open(&s, "pictures:dir=/nowhere"), FILE, "dir=/nowhere");
}

Test(image_folder, subfolders_may_define_the_splits)
{
    tally_source s;

    make_folder("photos");
    for (int i = 0; i < 3; i++) {
        static const char *const sets[] = {"train", "val", "test"};
        char name[64];

        snprintf(name, sizeof name, "photos/%s", sets[i]);
        make_folder(name);
        for (unsigned k = 0; k < 2; k++) {
            snprintf(name, sizeof name, "photos/%s/%s", sets[i], animals[k]);
            make_folder(name);
            snprintf(name, sizeof name, "photos/%s/%s/1.png", sets[i], animals[k]);
            paint(name, 2 * (unsigned)i + k);
        }
    }
    expect_ok(open_as(&s, "", NULL));
    cr_assert(eq(sz, s.train_count, 2));
    cr_assert(eq(sz, s.validate_count, 2));
    cr_assert(eq(sz, s.test_count, 2));
    tally_source_close(&s);
}

/* A checksum of the test samples of both classes. */
static double sum_tests(const tally_source *s)
{
    tally_real x[48];
    int32_t label;
    double sum = 0;

    for (uint64_t row = 0; row < s->test_count; row++) {
        expect_ok(s->ops->fetch(s, TALLY_TEST, &row, 1, x, &label));
        for (int k = 0; k < 48; k++)
            sum += (double)x[k] * (k + 1) * (label + 1);
    }
    return sum;
}

Test(image_folder, duplicates_land_in_the_same_split)
{
    char name[64];
    tally_source s;

    paint_classes(animals, 20);
    expect_ok(open_as(&s, ",scale=none,test=0.3", NULL));
    size_t tests = s.test_count;
    double sum = sum_tests(&s);
    tally_source_close(&s);
    for (unsigned i = 0; i < 40; i++) {
        snprintf(name, sizeof name, "photos/%s/%u copy.png", animals[i % 2], i);
        paint(name, i);
    }
    expect_ok(open_as(&s, ",scale=none,test=0.3", NULL));
    cr_assert(eq(sz, s.test_count, 2 * tests));
    cr_assert(epsilon_eq(dbl, sum_tests(&s), 2 * sum, 1e-6 * sum));
    tally_source_close(&s);
}

/* ---- the cache ---- */

static size_t blocks, bytes;

static int count_block(const char *path, const struct stat *facts, int kind,
                       struct FTW *at)
{
    (void)path;
    (void)at;
    blocks += kind == FTW_F;
    bytes += kind == FTW_F ? (size_t)facts->st_ino : 0;
    return 0;
}

/* The number of cache files; bytes <- a checksum that identifies them. */
static size_t look_at_cache(void)
{
    blocks = bytes = 0;
    nftw(path_of("cache"), count_block, 8, FTW_PHYS);
    return blocks;
}

static int spoil(const char *path, const struct stat *facts, int kind, struct FTW *at)
{
    (void)at;
    if (kind != FTW_F) return 0;
    FILE *file = fopen(path, "r+b");

    cr_assert(file && fseek(file, facts->st_size / 3, SEEK_SET) == 0);
    fputc(0x5a, file);
    return fclose(file);
}

Test(image_folder, are_decoded_once_and_again_where_the_cache_is_damaged)
{
    tally_source s;

    paint_classes(animals, 300);
    expect_ok(open_as(&s, "", NULL));
    uint64_t hash = s.hash;
    const double sum = sum_tests(&s);
    tally_source_close(&s);
    size_t files = look_at_cache(), were = bytes;
    cr_assert(ge(sz, files, 1));

    expect_ok(open_as(&s, "", NULL));
    tally_source_close(&s);
    cr_assert(eq(sz, look_at_cache(), files));
    cr_assert(eq(sz, bytes, were));

    nftw(path_of("cache"), spoil, 8, FTW_PHYS);
    expect_ok(open_as(&s, "", NULL));
    cr_assert(eq(u64, s.hash, hash));
    cr_assert(ieee_ulp_eq(dbl, sum_tests(&s), sum, 1));
    tally_source_close(&s);
    cr_assert(eq(sz, look_at_cache(), files));
}

Test(image_folder, runs_that_start_together_share_the_work)
{
    tally_source s;

    paint_classes(animals, 600);
    for (int i = 0; i < 4; i++) {
        if (fork()) continue;
        _exit(open_as(&s, "", NULL) != TALLY_OK || s.train_count < 900);
    }
    for (int i = 0, status; i < 4; i++) {
        cr_assert(wait(&status) > 0);
        cr_assert(eq(int, status, 0));
    }
    size_t files = look_at_cache();
    expect_ok(open_as(&s, "", NULL));
    tally_source_close(&s);
    cr_assert(eq(sz, look_at_cache(), files), "something unfinished was left");
}

Test(image_folder, an_unwritable_cache_is_reported)
{
    tally_source s;
    char spec[256];

    paint_classes(animals, 2);
    write_text("cache", "a file");
    snprintf(spec, sizeof spec, "pictures:dir=%s/photos,cache=%s/cache", root, root);
    expect_fail(tally_source_open(&s, spec), FILE, "cache");
}

/* ---- new images for a trained model ---- */

Test(image_folder, are_preprocessed_as_in_training)
{
    tally_source s, other;
    tally_real x[2][48];
    int32_t label;
    uint64_t row = 0;

    paint_classes(animals, 5);
    expect_ok(open_as(&s, ",test=0", NULL));
    expect_ok(s.ops->fetch(&s, TALLY_TRAIN, &row, 1, x[0], &label));
    cr_assert(rename(path_of("photos/cat"), path_of("cat")) == 0);
    expect_ok(open_as(&other, ",test=0,size=9,scale=none", s.schema));
    cr_assert(eq(sz, other.features, 48));
    cr_assert(eq(sz, other.classes, 2));
    expect_ok(other.ops->fetch(&other, TALLY_TRAIN, &row, 1, x[1], &label));
    cr_assert(eq(int, label, 1));
    tally_source_close(&other);
    cr_assert(rename(path_of("cat"), path_of("photos/horse")) == 0);
    expect_fail(open_as(&other, "", s.schema), FORMAT, "class horse");
    tally_source_close(&s);
}

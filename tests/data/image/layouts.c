/* layouts.c — the folder layouts of contests and papers: each is used, reported or refused. */

#include "base/file.h"
#include "data/image/image_writer.h"
#include "data/source.h"
#include "support/expect.h"

#include <ftw.h>
#include <jansson.h>
#include <png.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static char top[64];

static void open_top(void)
{
    snprintf(top, sizeof top, "/tmp/tally-layouts-XXXXXX");
    cr_assert(mkdtemp(top) != NULL && chdir(top) == 0);
}

static int discard(const char *path, const struct stat *info, int kind, struct FTW *at)
{
    (void)info, (void)kind, (void)at;
    return remove(path);
}

static void close_top(void)
{
    nftw(top, discard, 8, FTW_DEPTH | FTW_PHYS);
}

TestSuite(image_layouts, .init = open_top, .fini = close_top);

/* "a/1.png" is an image whose pixels are its position in the list, "a/" an empty folder, and
 * "a.csv=x,y;1,2" a text of two lines.  Blanks separate them. */
static void create(const char *files)
{
    char copy[1024], path[1100], *rest = copy;

    nftw("d", discard, 8, FTW_DEPTH | FTW_PHYS);
    snprintf(copy, sizeof copy, "%s", files);
    for (uint8_t pixel = 0; rest; pixel++) {
        char *text = strsep(&rest, " ");

        snprintf(path, sizeof path, "d/%s", strsep(&text, "="));
        char *slash = strrchr(path, '/');
        *slash = '\0';
        expect_ok(tally_directory_make(path));
        *slash = '/';
        for (char *c = text; c && (c = strchr(c, ';'));)
            *c = '\n';
        if (text)
            expect_ok(tally_file_replace(path, text, strlen(text)));
        else if (slash[1])
            image_write_png(path,
                            &(test_png){1, 1, PNG_COLOR_TYPE_GRAY, 8, &pixel, NULL, 0});
    }
}

static tally_status open_as(tally_source *s, const char *options, const char *schema)
{
    char spec[256];

    snprintf(spec, sizeof spec,
             "pictures:dir=d,cache=cache,size=1,colour=grey,scale=none%s", options);
    return tally_source_open_as(s, spec, schema);
}

/* text <- the labels of each split, such as "01/0/1". */
static void print_labels(const tally_source *s, char *text)
{
    const size_t count[] = {s->train_count, s->validate_count, s->test_count};

    for (int split = 0; split < 3; split++) {
        for (uint64_t row = 0; row < count[split]; row++) {
            tally_real x;
            int32_t label;

            expect_ok(s->ops->fetch(s, (tally_split)split, &row, 1, &x, &label));
            *text++ = (char)('0' + label);
        }
        *text++ = split < 2 ? '/' : '\0';
    }
}

#define TRAIN "train/cat/1.png train/dog/2.png "
#define FLAT  "train/1.png train/2.png train/3.png test/1.png test/2.png "

/* clang-format off */
static const struct {
    const char *files, *options, *labels, *note;
} used[] = {
    {TRAIN "dev/dog/1.png eval/cat/1.png", "", "01/1/0", "no test images of 1 class: dog; splits from train, dev, eval"},
    {TRAIN "val/dog/1.png dev/cat/1.png dev/cat/2.png", "", "01//1", "not read: dev (2 images)"},
    {TRAIN "test1/1.png test1/2.png", "", "01//", "2 unlabeled images in test1"},
    {TRAIN "test/test/1.png", "", "01//", "1 unlabeled image in test/test"},
    {TRAIN "valid/cat/1.png test/unknown/1.png", "", "01//0", "1 unlabeled image in test/unknown"},
    {TRAIN "test/mixed/1.png", "", "01//", "1 unlabeled image in test/mixed"},
    {TRAIN "test/dog/1.png test/unknown/1.png", "", "01//1", "1 unlabeled image in test/unknown"},
    {TRAIN "test/dog/1.png test/2.png 3.png", "", "01//1", "2 images outside the class folders: test/2.png, 3.png"},
    {TRAIN "train/bird/ test/dog/1.png a.txt=a", "", "01//1", "no images in bird; 1 file is no image: a.txt"},
    {"x/x/cat/1.png x/x/dog/1.png __MACOSX/x/._1.png=a", "", "01//", "not read: __MACOSX (1 file)"},
    {"images/cat/1.png images/dog/1.png meta/a.txt=a", "", "01//", "not read: meta (1 file)"},
    {"x/Train/Train/cat/1.png x/Train/Train/dog/1.png x/Test/images/dog/1.png", "", "01//1", "2 train, 1 test"},
    {"valid/1.png invalid/1.png", "", "01//", "invalid valid"},
    {"train/n1/images/1.png train/n1/n1_boxes.txt=1.png\t0\t0 train/n2/images/2.png val/images/v0.png val/images/v1.png "
     "val/val_annotations.txt=v0.png\tn2\t0\t9;v1.png\tn1\t3\t9 test/images/t0.png wnids.txt=n1;n2",
     "", "01//10", "labels from val/val_annotations.txt (column 2); left out: 1 unlabeled image in test/images"},
    {FLAT "trainLabels.csv=id,label;1,b;2,a;3,b;4,a sampleSubmission.csv=id,label;1,a;2,a", "", "101//",
     "2 unlabeled images in test (tally predict takes those); 1 row of labels names no image"},
    {FLAT "labels.csv=,breed,id;0,b,3;1,a,1;2,a,2", ",test=0", "001//", "labels.csv (column breed)"},
    {FLAT "train.csv=f,y;1.png,0;2.png,1;3.png, test.csv=f,y;1.png,1;2.png,0", "", "01//10", "1 unlabeled image in train"},
    {FLAT "train.csv=f,y;1.png,0;2.png,1;3.png,1 test.csv=f,y;1.png,-1;2.png,-1", ",test=0", "011//", "2 unlabeled images"},
    {FLAT "train.csv=f,age,sex;1,7,m;2,7,f;3,8,f", ",label=sex,test=0", "100//", "column sex"},
    {"images/a.png images/b.png images/c.png train.csv=images/a.png,x;images/b.png,y test.csv=images/c.png,y",
     "", "01//1", "test.csv (column 2), train.csv"},
    {"a.png b.png c.png all.csv=file,split,class;a.png,train,x;b.png,test,x;c.png,train,y", "", "01//0", "all.csv"},
    {"p1/a.png p1/b.png p2/c.png m.csv=id,dx;a,y;b,x;c,y", ",labels=d/m.csv", "101//", "d/m.csv (column dx)"},
    {"train/cat.0.png train/dog.0.png train/dog.1.png test1/1.png", ",test=0", "011//", "labels from file names"},
    {"Great_Dane_1.png pug2.png pug(3).png", ",labels=names,test=0", "011//", "Great_Dane pug"},
};

static const struct {
    const char *files, *options, *words;
} refused[] = {
    {TRAIN "test/cat/1.png test/fox/1.png test/fox/2.png", "", "2 test or validation images of class fox, but no training"},
    {"cat/1.png dog/1.png test/1.png", "", "test is named like a split"},
    {"val/cat/1.png val/dog/1.png test/cat/1.png", "", "test is named like a split"},
    {"images/1.png masks/1.png", "", "use --data d/images"},
    {"IMG_1.png DSC_1.png", "", "--data.labels names"},
    {FLAT "train.csv=f,a,b;1,0,1;2,1,0;3,1,0", "", "choose one of a, b with --label COLUMN"},
    {FLAT "train.csv=f,label;1,a;2,b;3,a;1,b", "", "line 5 gives train/1.png the label b"},
    {FLAT "a.csv=f,label;7,a", ",labels=d/a.csv", "no column of d/a.csv names images"},
    {"train.zip=PK test.zip=PK", "", "unpack its archives"},
};

/* clang-format on */

Test(image_layouts, are_read_and_read_alike_on_resume)
{
    for (size_t i = 0; i < sizeof used / sizeof *used; i++) {
        tally_source s, again;
        char labels[32];

        create(used[i].files);
        cr_assert(open_as(&s, used[i].options, NULL) == TALLY_OK, "%s: %s",
                  used[i].files, tally_error_sentence());
        print_labels(&s, labels);
        cr_expect(strcmp(labels, used[i].labels) == 0 && strstr(s.note, used[i].note),
                  "%s: %s: %s", used[i].files, labels, s.note);
        expect_ok(open_as(&again, used[i].options, s.schema));
        cr_expect(s.hash == again.hash, "%s: %s", used[i].files, again.note);
        tally_source_close(&again);
        tally_source_close(&s);
    }
}

Test(image_layouts, are_refused_with_the_cause)
{
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        tally_source s;

        create(refused[i].files);
        expect_fail(open_as(&s, refused[i].options, NULL), FORMAT, refused[i].words);
    }
}

Test(image_layouts, a_test_folder_gives_its_test_set_or_all_images)
{
    static const char *const cases[][3] = {
        {"dog/1.png dog/2.png",                      "11", "no test images of 1 class: cat"},
        {TRAIN "val/dog/1.png",                      "1",  "2 images of its other splits"  },
        {"val/cat/1.png test/dog/1.png",             "1",  "1 image of its other splits"   },
        {"1.png 2.png 3.png a.csv=id,y;1,dog;2,cat", "10", "1 unlabeled image"             },
    };
    tally_source trained, s;
    char labels[32];

    create(TRAIN "train/dog/3.png");
    expect_ok(open_as(&trained, "", NULL));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        create(cases[i][0]);
        expect_ok(open_as(&s, ",test=d", trained.schema));
        print_labels(&s, labels);
        cr_expect(strcmp(strrchr(labels, '/') + 1, cases[i][1]) == 0 &&
                      strstr(s.note, cases[i][2]),
                  "%s: %s: %s", cases[i][0], labels, s.note);
        tally_source_close(&s);
    }
    create("dog/1.png fox/1.png");
    expect_fail(open_as(&s, ",test=d", trained.schema), FORMAT,
                "1 image of class fox, which the model");
    tally_source_close(&trained);
}

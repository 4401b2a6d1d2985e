#include "data/image/cifar.h"

#include "data/image/image_writer.h"
#include "data/scratch.h"
#include "data/source.h"
#include "support/expect.h"

#include <stdio.h>

TestSuite(cifar, .init = scratch_open, .fini = scratch_close);

static tally_status open_with(tally_source *s, const char *more)
{
    char spec[512];

    snprintf(spec, sizeof spec, "pictures:dir=%s%s", scratch_path(""), more);
    return tally_source_open(s, spec);
}

/* Records of one colour each: `labels` bytes, then pixels. */
static void write_records(const char *name, size_t labels, unsigned n, unsigned from)
{
    FILE *file = fopen(scratch_path(name), "wb");

    cr_assert(file != NULL);
    for (unsigned i = 0; i < n; i++) {
        for (size_t k = 0; k < labels; k++)
            fputc((int)((i + from) % 10 + 5 * (unsigned)k), file);
        for (int k = 0; k < 3072; k++)
            fputc((int)(i + from + (unsigned)k / 1024), file);
    }
    fclose(file);
}

Test(cifar, is_read_in_place)
{
    static tally_real x[3072];
    int32_t label;
    uint64_t row = 13;
    tally_source s;

    scratch_write("data_batch_1", "pickled", 7);
    expect_fail(open_with(&s, ""), FORMAT, "the Python version of CIFAR");
    scratch_remove("data_batch_1");
    write_records("data_batch_1.bin", 1, 10, 0);
    write_records("data_batch_2.bin", 1, 10, 50);
    write_records("test_batch.bin", 1, 4, 7);
    expect_fail(open_with(&s, ",size=4"), OPTION, "which are 3x32x32, not 3x4x4");
    expect_ok(open_with(&s, ",size=32,scale=none"));
    cr_assert(eq(sz, s.train_count, 20));
    cr_assert(eq(sz, s.test_count, 4));
    cr_assert(eq(sz, s.classes, 10));
    expect_ok(s.ops->fetch(&s, TALLY_TRAIN, &row, 1, x, &label));
    cr_assert(eq(int, label, 3));
    cr_assert(eq(int, (int)x[0], 53));
    cr_assert(eq(int, (int)x[3071], 55));
    tally_source_close(&s);
    image_truncate(scratch_path("test_batch.bin"), 3000);
    expect_fail(open_with(&s, ",size=32"), FORMAT, "may be truncated");
}

Test(cifar, of_100_classes_has_20_coarse_ones)
{
    static tally_real x[3072];
    int32_t label;
    uint64_t row = 2;
    tally_source s;

    write_records("train.bin", 2, 10, 0);
    write_records("test.bin", 2, 4, 7);
    expect_ok(open_with(&s, ",size=32"));
    cr_assert(eq(sz, s.classes, 100));
    expect_ok(s.ops->fetch(&s, TALLY_TRAIN, &row, 1, x, &label));
    cr_assert(eq(int, label, 7));
    tally_source_close(&s);
    expect_ok(open_with(&s, ",size=32,coarse=true"));
    cr_assert(eq(sz, s.classes, 20));
    expect_ok(s.ops->fetch(&s, TALLY_TRAIN, &row, 1, x, &label));
    cr_assert(eq(int, label, 2));
    tally_source_close(&s);
}

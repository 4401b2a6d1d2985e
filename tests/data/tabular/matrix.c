#include "data/io/archive.h"
#include "data/scratch.h"
#include "data/source.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>

TestSuite(matrix, .init = scratch_open, .fini = scratch_close);

/* "csv:train=.../NAME,scale=none" and more. */
static tally_status opened(tally_source *s, const char *name, const char *more)
{
    char text[2048];

    snprintf(text, sizeof text, "csv:train=%s,scale=none%s", scratch_path(name), more);
    return tally_source_open(s, text);
}

static void expect_row(const tally_source *s, tally_split split, uint64_t row,
                       const double *want, int32_t want_label)
{
    tally_real x[8];
    int32_t label;

    cr_assert(s->features <= 8);
    expect_ok(s->ops->fetch(s, split, &row, 1, x, &label));
    expect_near("x", x, want, s->features, 0);
    cr_assert(eq(int, label, want_label));
}

/* The rows (1, 2) of class 7 and (3, 4) of class 5. */
static void expect_pair(const char *name, const char *more)
{
    tally_source s;

    expect_ok(opened(&s, name, more));
    cr_assert(eq(sz, s.train_count, 2));
    cr_assert(eq(sz, s.features, 2));
    cr_assert(eq(sz, s.classes, 2));
    expect_row(&s, TALLY_TRAIN, 0, (double[]){1, 2}, 1);
    expect_row(&s, TALLY_TRAIN, 1, (double[]){3, 4}, 0);
    tally_source_close(&s);
}

/* ---- one array ---- */

static const double by_row[] = {1, 2, 7, 3, 4, 5}, by_column[] = {1, 3, 2, 4, 7, 5};

static void write_array(array a, uint8_t version)
{
    size_t count;
    uint8_t *bytes = array_bytes(&a, &count), *more = calloc(count + 2, 1);

    memcpy(more, bytes, 10); /* versions 2 and 3 have two more bytes for the length */
    more[6] = version;
    memcpy(more + (version > 1 ? 12 : 10), bytes + 10, count - 10);
    scratch_write("a.npy", more, count + (version > 1 ? 2 : 0));
    free(bytes);
    free(more);
}

Test(matrix, an_array_is_a_table_whatever_its_type_order_and_version)
{
    static const char *const types[] = {"|i1", "|u1", "<i2", ">i2", "<u2", ">u2", "<i4",
                                        ">i4", "<u4", ">u4", "<i8", ">i8", "<u8", ">u8",
                                        "<f2", ">f2", "<f4", ">f4", "<f8", ">f8"};

    for (size_t i = 0; i < 2 * sizeof types / sizeof *types; i++) {
        bool turned = i % 2;
        array a = {NULL,     types[i / 2], 6, turned ? by_column : by_row,
                   "(2, 3)", turned};

        write_array(a, (uint8_t)(1 + i % 3));
        expect_pair("a.npy", "");
    }
}

Test(matrix, the_label_may_be_in_any_column)
{
    static const double first[] = {7, 1, 2, 5, 3, 4};

    write_array((array){NULL, "<f4", 6, first, "(2, 3)"}, 1);
    expect_pair("a.npy", ",label=1");
}

/* ---- archives ---- */

static const double features[] = {1, 2, 3, 4}, labels[] = {7, 5};

static void write_pair(const char *x, const char *y, int deflated)
{
    const array arrays[] = {
        {y,      "<i8", 2,        labels  },
        { x, "<f4",     4, features, "(2, 2)"}
    };

    archive_write("a.npz", arrays, 2, deflated);
}

Test(matrix, an_archive_has_features_and_labels_by_name)
{
    static const char *const pairs[][2] = {
        {"x",        "y"      },
        {"X",        "y"      },
        {"data",     "target" },
        {"features", "labels" },
        {"arr_0",    "arr_1"  },
        {"X_train",  "y_train"}
    };

    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        write_pair(pairs[i][0], pairs[i][1], (int)(i % 2));
        expect_pair("a.npz", "");
    }
    write_pair("foo", "bar", 0);
    tally_source s;
    expect_fail(opened(&s, "a.npz", ""), FORMAT,
                "has the arrays bar, foo; expected x and y");
}

/* Samples of 2 x 2 values are flattened the same way in both memory orders. */
Test(matrix, an_archive_may_have_test_rows)
{
    static const double x[] = {1, 2, 3, 4, 5, 6, 7, 8},
                        turned[] = {1, 5, 3, 7, 2, 6, 4, 8};
    const array arrays[] = {
        {"x_train", "<f4", 8,      x,           "(2, 2, 2)"},
        {"y_train", "<i8", 2,      labels     },
        {"x_test",    "<f4",     8, turned, "(2, 2, 2)",            true},
        {"y_test",  "|u1", 2,      labels,      "(2, 1)"}
    };
    tally_source s;

    archive_write("a.npz", arrays, 4, 1);
    expect_ok(opened(&s, "a.npz", ""));
    cr_assert(eq(sz, s.train_count, 2));
    cr_assert(eq(sz, s.test_count, 2));
    for (int i = 0; i < 2; i++) {
        tally_split split = i ? TALLY_TEST : TALLY_TRAIN;

        expect_row(&s, split, 0, x, 1);
        expect_row(&s, split, 1, x + 4, 0);
    }
    tally_source_close(&s);
}

Test(matrix, validation_arrays_are_named_or_used)
{
    static const double other[] = {8, 9};
    const array arrays[] = {
        {"x_train", "<f4", 4, features, "(2, 2)"},
        {"y_train", "<i8", 2, labels,   "(2,)"  },
        {"x_val",   "<f4", 2, other,    "(1, 2)"},
        {"y_val",   "<i8", 1, labels,   "(1,)"  },
        {"weights", "<f4", 2, other,    "(2,)"  }
    };
    char more[1100];
    tally_source s;

    archive_write("a.npz", arrays, 5, 0);
    expect_ok(opened(&s, "a.npz", ""));
    cr_assert(strstr(s.note, "x_val, y_val") && strstr(s.note, "--validation-data"),
              "%s", s.note);
    tally_source_close(&s);
    snprintf(more, sizeof more, ",validation=%s", scratch_path("a.npz"));
    expect_ok(opened(&s, "a.npz", more));
    cr_assert(s.validate_count == 1 && !strstr(s.note, "x_val") &&
                  strstr(s.note, "left out: weights"),
              "%s", s.note);
    expect_row(&s, TALLY_VALIDATE, 0, other, 1);
    tally_source_close(&s);
}

Test(matrix, a_number_is_predicted_when_it_is_the_target)
{
    static const double prices[] = {1.5, -2.5};
    const array arrays[] = {
        {"x", "<f4", 4,  features, "(2, 2)"},
        {"y",   "<f8",      2, prices  }
    };
    tally_source s;

    archive_write("a.npz", arrays, 2, 0);
    expect_fail(opened(&s, "a.npz", ""), FORMAT, "use --target 3 instead of --label");
    expect_ok(opened(&s, "a.npz", ",target=y"));
    cr_assert(eq(sz, s.classes, 1));
    cr_assert(strstr(s.note, "regression target in column 3, mean -0.5") != NULL, "%s",
              s.note);
    tally_source_close(&s);
}

/* ---- invalid arrays ---- */

static void refuse_header(const char *header, const char *sentence)
{
    size_t count;
    uint8_t *bytes = array_with_header(header, 8, &count);
    tally_source s;

    scratch_write("a.npy", bytes, count);
    free(bytes);
    expect_fail(opened(&s, "a.npy", ""), FORMAT, sentence);
}

Test(matrix, other_arrays_are_refused)
{
    refuse_header("{'descr': '|O', 'fortran_order': False, 'shape': (1, 1)}\n",
                  "Python objects, which are never unpickled");
    refuse_header("{'descr': '<U2', 'fortran_order': False, 'shape': (1, 1)}\n",
                  "text");
    refuse_header("{'descr': '<f8', 'fortran_order': False, 'shape': ()}\n",
                  "is a scalar, expected rows and columns");
    refuse_header(
        "{'descr': '<f8', 'fortran_order': False, 'shape': (99999999999, 9)}\n",
        "its type and shape require");
}

Test(matrix, labels_are_as_many_as_rows)
{
    const array arrays[] = {
        {"x", "<f4", 4,  features, "(4, 1)"},
        {"y",   "<i8",      2, labels  }
    };
    tally_source s;

    archive_write("a.npz", arrays, 2, 0);
    expect_fail(opened(&s, "a.npz", ""), FORMAT, "has 2 labels for the 4 rows");
    archive_write("a.npz", arrays, 1, 0);
    expect_fail(opened(&s, "a.npz", ""), OPTION, "label is required");
}

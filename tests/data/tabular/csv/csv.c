#include "data/scratch.h"
#include "data/source.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>

TestSuite(csv, .init = scratch_open, .fini = scratch_close);

/* "csv:train=.../train" and more. */
static const char *spec(const char *more)
{
    static char text[2048];

    snprintf(text, sizeof text, "csv:train=%s%s", scratch_path("train"), more);
    return text;
}

static void write_text(const char *name, const char *text)
{
    scratch_write(name, text, strlen(text));
}

static tally_source opened(const char *train, const char *more)
{
    tally_source s;

    write_text("train", train);
    expect_ok(tally_source_open(&s, spec(more)));
    return s;
}

static void expect_row(const tally_source *s, tally_split split, uint64_t row,
                       const double *want, int32_t want_label)
{
    tally_real *x = malloc(s->features * sizeof *x);
    int32_t label;

    expect_ok(s->ops->fetch(s, split, &row, 1, x, &label));
    expect_near("x", x, want, s->features, REAL_EPSILON);
    cr_assert(eq(int, label, want_label));
    free(x);
}

/* The rows (1.5, 0, yes) and (-2, 300, no) and whatever is no third. */
static void expect_pair(tally_source s)
{
    cr_assert(eq(sz, s.train_count, 2));
    cr_assert(eq(sz, s.test_count, 0));
    cr_assert(eq(sz, s.features, 2));
    cr_assert(eq(sz, s.classes, 2));
    expect_row(&s, TALLY_TRAIN, 0, (double[]){1.5, 0}, 1);
    expect_row(&s, TALLY_TRAIN, 1, (double[]){-2, 300}, 0);
    tally_source_close(&s);
}

Test(csv, the_label_is_a_column_by_name_or_number)
{
    static const char text[] = "a,Kind,b\n1.5,yes,0\n-2,no,3e2\n";

    expect_pair(opened(text, ",scale=none,label=Kind"));
    expect_pair(opened(text, ",scale=none,label=kind"));
    expect_pair(opened(text, ",scale=none,label=2"));
    expect_pair(opened("2,a,b\nyes,1.5,0\nno,-2,300", ",scale=none,label=2"));
}

/* ---- one table, as people and programs write it ---- */

static const struct form {
    const char *text, *more;
} forms[] = {
    {"a,y,b\r\n1.5,yes,0\r\n-2,no,300\r\n",                           ",label=y"                      },
    {"a,y,b\r1.5,yes,0\r-2,no,300",                                   ",label=y"                      },
    {"a,y,b\n1.5,yes,0\r\n-2,no,300\n\n  \n\n",                       ",label=y"                      },
    {"\xef\xbb\xbf"
     "a,y,b\n1.5,yes,0\n-2,no,300\n",                            ",label=y"                      },
    {"\"a\",\"y\",\"b\"\n\"1.5\",yes,\"0\"\n-2,\"no\",300\n",         ",label=y"                      },
    {"a, y , b\n 1.5, yes , 0\n-2 ,\"no\" , 300\n",                   ",label=y"                      },
    {"a,y,b\n1.5,\"b,\"\"\r\n\"\"\",0\n-2,\"b\"\"\",300\n",           ",label=y"                      },
    {"a;y;b\n1.5;u,v;0\n-2;u;300\n",                                  ",label=y"                      },
    {"a;y;b\n1,5;yes;0\n-2,0;no;300\n",                               ",label=y"                      },
    {"sep=;\na;y;b\n1,5;yes;0\n-2;no;3e2\n",                          ",label=y"                      },
    {"a\ty\tb\n1.5\tx y\t0\n-2\tx\t300\n",                            ",label=y"                      },
    {"a|y|b\n1.5|10|0\n-2|9|300\n",                                   ",label=y"                      },
    {"a   y  b\n 1.5 2    0\n  -2 1  300 \n",                         ",label=y"                      },
    {"a,y,b\n1.5,\xc3\xa9t\xc3\xa9,0\n-2,est,300\n",                  ",label=y"                      },
    {"a,y,b\n1.5,\xe9t\xe9,0\n-2,est,300\n",                          ",label=y,encoding=latin1"      },
    {"a,y,b,\n1.5,yes,0,\n-2,no,300,\n,,,\n",                         ",label=y"                      },
    {"a,y,b\n1.5,yes,0,\n-2,no,300,\n",                               ",label=y"                      },
    {"Berries of 2023\n\na,y,b\n1.5,yes,0\n-2,no,300\n",              ",label=y"                      },
    {"# by hand\na,y,b\n1.5,yes,0\n# a pause\n-2,no,300\n",           ",label=y"                      },
    {"Values,,\na,y,b\n1.5,yes,0\n-2,no,300\n",                       ",label=y"                      },
    {"a,y,b\ncm,,g\n1.5,yes,0\n-2,no,300\n",                          ",label=y"                      },
    {"```csv\na,y,b\n1.5,yes,0\n-2,no,300\n```\n",                    ",label=y"                      },
    {",a,y,b\n1,1.5,yes,0\n2,-2,no,300\n",                            ",label=y"                      },
    {"id,a,y,b\n0,1.5,yes,0\n1,-2,no,300\n",                          ",label=y"                      },
    {"\"a\" \"y\" \"b\"\n\"1\" 1.5 \"yes\" 0\n\"2\" -2 \"no\" 300\n", ",label=y"                      },
    {"1.5,yes,0\n-2,no,300\n",                                        ",label=2"                      },
    {"1.5,yes,0\n-2,no,300\n",                                        ",label=2,header=false"         },
    {"a,y,b,c\n1.5,yes,0,7\n-2,no,300,8\n",                           ",label=y,ignore=C"             },
    {"a,y,b\n1.5,yes,0\n-2,no,300\n9,?,9\nNA,no,9\n9,yes,\n",         ",label=y,fill=false"           },
    {"a,y,b\n1.5,yes,0\n-2,no,300\n-9,no,9\n",                        ",label=y,missing=-9,fill=false"},
    {"a,y,b\n1.5,yes,0\n-2,no,300\n\xef\xbc\x95,nan,9\n",             ",label=y"                      },
    {"a;y;b\n1.5;yes;0\n-2;no;300\n",                                 ",label=y,separator=semicolon"  },
};

Test(csv, a_table_is_the_same_however_it_is_written)
{
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        char more[256];

        snprintf(more, sizeof more, "%s,scale=none", forms[i].more);
        cr_log_info("form %zu: %s", i, forms[i].text);
        expect_pair(opened(forms[i].text, more));
    }
}

Test(csv, utf_16_is_told_by_its_mark_or_by_name)
{
    static const char text[] = "a\ty\tb\n1.5\tyes\t0\n-2\tno\t300\n";

    enum { N = sizeof text - 1 };

    uint8_t wide[2 * N + 2] = {0xff, 0xfe};

    for (size_t i = 0; i < N; i++) {
        wide[2 * i + 2] = (uint8_t)text[i];
        wide[2 * i + 3] = 0;
    }
    for (int mark = 0; mark < 2; mark++) {
        tally_source s;

        scratch_write("train", wide + 2 * mark, sizeof wide - 2 * (size_t)mark);
        if (mark)
            expect_fail(tally_source_open(&s, spec(",label=y")), FORMAT, "UTF-16LE");
        expect_ok(
            tally_source_open(&s, spec(mark ? ",label=y,scale=none,encoding=UTF-16LE"
                                            : ",label=y,scale=none")));
        expect_pair(s);
    }
}

/* The note names the classes, so a text in another code page is seen there. */
Test(csv, a_code_page_is_asked_for_by_name)
{
    tally_source s =
        opened("a,y\n1,\xe4\xe0\n2,\xed\xe5\xf2\n", ",label=y,encoding=windows-1251");

    cr_assert(strstr(s.note, "\xd0\xb4\xd0\xb0") != NULL, "%s", s.note);
    tally_source_close(&s);
    expect_fail(tally_source_open(&s, spec(",label=y,encoding=klingon")), OPTION,
                "encoding=klingon is unknown");
}

Test(csv, packed_files_are_the_same_data)
{
    static const char text[] = "a,y,b\n1.5,yes,0\n-2,no,300\n";
    uint8_t packed[4096];
    tally_source s = opened(text, ",label=y,scale=none");
    uint64_t hash = s.hash;

    tally_source_close(&s);
    size_t n = scratch_pack(text, sizeof text - 1, packed);
    scratch_write("train", packed, n);
    expect_ok(tally_source_open(&s, spec(",label=y,scale=none")));
    cr_assert(eq(u64, s.hash, hash));
    expect_pair(s);
    scratch_write("train", packed, n - 9);
    expect_fail(tally_source_open(&s, spec(",label=y")), FORMAT,
                "the file ends inside its gzip member");
}

/* ---- columns ---- */

Test(csv, words_become_a_feature_each)
{
    tally_source s =
        opened("a,y,c\n1,u,red\n2,v,blue\n3,v,red\n", ",label=y,scale=none");

    cr_assert(eq(sz, s.features, 3));
    expect_row(&s, TALLY_TRAIN, 0, (double[]){1, 0, 1}, 0);
    expect_row(&s, TALLY_TRAIN, 1, (double[]){2, 1, 0}, 1);
    tally_source_close(&s);
    s = opened("a,y,c\n1,u,7\n2,v,8\n3,v,7\n", ",label=y,scale=none,words=c");
    cr_assert(eq(sz, s.features, 3));
    tally_source_close(&s);
    s = opened("a,y,c\n1,u,red\n2,v,blue\n3,v,green\n", ",label=y,words_most=2");
    cr_assert(eq(sz, s.features, 1));
    cr_assert(strstr(s.note, "dropped: c (more than 2 distinct values)") != NULL, "%s",
              s.note);
    tally_source_close(&s);
}

Test(csv, features_are_standardised_unless_asked_otherwise)
{
    tally_source s = opened("a,b,y\n1,4,u\n3,4,v\n", ",label=y");

    expect_row(&s, TALLY_TRAIN, 0, (double[]){-1, 0}, 0);
    expect_row(&s, TALLY_TRAIN, 1, (double[]){1, 0}, 1);
    tally_source_close(&s);
    s = opened("a,b,y\n1,4,u\n-3,4,v\n", ",label=y,scale=unit");
    expect_row(&s, TALLY_TRAIN, 0, (double[]){1.0 / 3, 1}, 0);
    tally_source_close(&s);
}

/* Eight rows say u and one says U. */
Test(csv, a_rare_spelling_of_a_class_is_asked_about)
{
    static const char text[] = "a,y\n1,u\n2,u\n3,u\n4,u\n5,U\n6,v\n";
    tally_source s;

    write_text("train", text);
    expect_fail(tally_source_open(&s, spec(",label=y")), FORMAT,
                "label U (1 row) looks like u (4); --data.alike one merges them");
    s = opened(text, ",label=y,alike=one,scale=none");
    cr_assert(eq(sz, s.classes, 2));
    expect_row(&s, TALLY_TRAIN, 4, (double[]){5}, 0);
    expect_row(&s, TALLY_TRAIN, 5, (double[]){6}, 1);
    tally_source_close(&s);
    s = opened(text, ",label=y,alike=apart");
    cr_assert(eq(sz, s.classes, 3));
    tally_source_close(&s);
    s = opened("a,y\n1,u\n2,U\n", ",label=y");
    cr_assert(eq(sz, s.classes, 2));
    tally_source_close(&s);
}

/* In seconds since 1970 a float tells two minutes apart, not one second. */
Test(csv, large_numbers_keep_their_differences)
{
    tally_source s = opened("a,y\n1700000001,u\n1700000003,v\n", ",label=y");

    expect_row(&s, TALLY_TRAIN, 0, (double[]){-1}, 0);
    expect_row(&s, TALLY_TRAIN, 1, (double[]){1}, 1);
    tally_source_close(&s);
}

/* Column a without a value becomes its mean, 2, and 0 once standardised. */
Test(csv, a_missing_value_is_indicated_left_out_or_filled)
{
    static const char text[] = "a,b,y\n1,1,u\n3,2,v\nNA,3,v\n";
    tally_source s = opened(text, ",label=y,scale=none");

    expect_row(&s, TALLY_TRAIN, 1, (double[]){3, 0, 2}, 1);
    expect_row(&s, TALLY_TRAIN, 2, (double[]){2, 1, 3}, 1);
    tally_source_close(&s);
    s = opened(text, ",label=y,fill=false");
    cr_assert(eq(sz, s.train_count, 2));
    cr_assert(strstr(s.note, "2 of 3 rows (1 dropped: missing a)") != NULL, "%s",
              s.note);
    tally_source_close(&s);
    s = opened(text, ",label=y,fill=true,scale=none");
    cr_assert(eq(sz, s.train_count, 3));
    expect_row(&s, TALLY_TRAIN, 2, (double[]){2, 3}, 1);
    tally_source_close(&s);
}

/* Targets 10 and 30: their mean is 20, their deviation 10. */
Test(csv, a_number_is_a_target_in_parts_of_its_deviation)
{
    tally_source s = opened("a,price\n1,10\n2,30\n", ",target=price,scale=none");
    const int32_t one = (int32_t)(1 / TALLY_TARGET_UNIT);

    cr_assert(eq(sz, s.classes, 1));
    expect_row(&s, TALLY_TRAIN, 0, (double[]){1}, -one);
    expect_row(&s, TALLY_TRAIN, 1, (double[]){2}, one);
    tally_source_close(&s);
    expect_fail(tally_source_open(&s, spec(",target=price,label=a")), OPTION,
                "give only one");
}

/* ---- a schema, and other files under it ---- */

static const char known[] = "a,colour,b,y\n1,red,4,u\n3,blue,8,v\n";

/* Columns in another order, one that nobody knows, other units, a new word. */
Test(csv, another_file_is_read_by_the_schema_of_the_first)
{
    tally_source s = opened(known, ",label=y"), other;

    cr_assert(s.schema != NULL);
    write_text("train", "Y;new;b;A;Colour\nv;9;6;10;Red\nu;9;4;1;green\n");
    expect_ok(tally_source_open_as(&other, spec(""), s.schema));
    cr_assert(eq(sz, other.features, 4));
    expect_row(&other, TALLY_TRAIN, 0, (double[]){8, 0, 1, 0}, 1);
    expect_row(&other, TALLY_TRAIN, 1, (double[]){-1, 0, 0, -1}, 0);
    cr_assert(eq(str, other.schema, s.schema));
    tally_source_close(&other);
    write_text("train", "a,colour,y\n1,red,u\n");
    expect_fail(tally_source_open_as(&other, spec(""), s.schema), FORMAT,
                "there is no column b");
    write_text("train", "a,colour,b,y\n1,red,4,w\n");
    expect_fail(
        tally_source_open_as(&other, spec(""), s.schema), FORMAT,
        "line 2, field 4: label w is not among the 2 classes of the training file: u, v");
    tally_source_close(&s);
}

Test(csv, the_test_file_is_read_by_the_schema_of_the_training_file)
{
    char more[1200];
    tally_source s;

    snprintf(more, sizeof more, ",label=y,scale=none,test=%s", scratch_path("test"));
    write_text("test", "b,a,y\n6,5,v\n");
    s = opened("a,b,y\n1,2,u\n3,4,v\n", more);
    cr_assert(eq(sz, s.test_count, 1));
    expect_row(&s, TALLY_TEST, 0, (double[]){5, 6}, 1);
    tally_source_close(&s);
    write_text("test", "a,b,y\n");
    expect_fail(tally_source_open(&s, spec(more)), FORMAT, "test holds no rows");
}

/* Before there were schemas a blank was part of a label, NA was one, and nothing was
 * left out. */
Test(csv, data_of_runs_without_a_schema_is_read_as_then)
{
    tally_source s;

    write_text("train", "id,a,y\n1,5,NA\n2,6,u \n3,7,u\n");
    expect_ok(tally_source_open_as(
        &s, spec(",label=y,header=true,separator=comma,scale=none"), ""));
    cr_assert(eq(sz, s.classes, 3));
    cr_assert(eq(sz, s.features, 2));
    expect_row(&s, TALLY_TRAIN, 1, (double[]){2, 6}, 2);
    tally_source_close(&s);
}

/* ---- what is refused ---- */

static const struct refused {
    const char *text, *words;
} refused[] = {
    {"a,b,y\n1,2\n3,4,v\n",            "line 2 has 2 fields, expected 3"              },
    {"a,b,y\n1,2,u,4\n3,4,v\n",        "line 2 has more than 3 fields"                },
    {"a,b,y\n1,about 2,u\n3,4,v\n",    "line 2, field 2: \"about 2\" is not a number" },
    {"a,b,y\n1,ten,u\n3,4,v\n5,6,v\n",
     "--data.missing ten treats it as missing, --data.words b"                        },
    {"a,b,y\n1,1e999,u\n3,4,v\n",      "line 2, field 2: \"1e999\" is not a number"   },
    {"a,b,y\n1,2,0.5\n3,4,0.7\n",      "label 0.5 is not an integer"                  },
    {"a,b,y\n1,\"2\"3,u\n3,4,v\n",     "line 2, field 2: text after the closing quote"},
    {"a,b,y\n1,\"2,u\n3,4,v\n",        "line 2, field 2: the opening quote is"        },
    {"a,y,y\n1,2,u\n",                 "2 columns are named y"                        },
    {"a,b,y\n",                        "holds no rows"                                },
    {"a,b,y\n1,2,u\n3,4,u\n",          "all rows have the same label"                 },
    {"a,b,y\n1,2,\n3,4,\n",            "no row has a value for y, the label"          },
    {"b\ty\n1,234\tu\n2,345\tv\n",
     "may be a decimal or a thousands separator; use --data.po"                       },
};

Test(csv, what_cannot_be_read_is_refused_with_its_place)
{
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        tally_source s;

        write_text("train", refused[i].text);
        tally_status status = tally_source_open(&s, spec(",label=y"));
        const char *said = tally_error_sentence();

        cr_assert(status == TALLY_FORMAT, "%s", refused[i].text);
        cr_assert(strstr(said, refused[i].words) != NULL, "\"%s\" lacks \"%s\"", said,
                  refused[i].words);
        cr_assert(strstr(said, scratch_path("train")) == said, "%s", said);
        cr_assert(s.inner == NULL && s.options == NULL && s.schema == NULL);
    }
}

/* Each is refused at its first window: a quick answer names the limit. */
Test(csv, a_second_header_line_is_named)
{
    static const char *const second[] = {",Response,Response,Response,box\n",
                                         ",Years,Response,,box\n"};
    char text[4096];

    for (size_t k = 0; k < 2; k++) {
        tally_source s = {0};
        int n = snprintf(text, sizeof text, "id,age,b,y,c\n%s", second[k]);

        for (int i = 0; i < 100; i++)
            n += snprintf(text + n, sizeof text - (size_t)n, "%d,%d,%c,%c,%s\n", i,
                          20 + i * 7 % 31, "pq"[i % 2], "uv"[i / 2 % 2],
                          i % 3 ? "box" : "");
        write_text("train", text);
        cr_assert(tally_source_open(&s, spec(",label=y")) == TALLY_FORMAT);
        cr_assert(strstr(tally_error_sentence(),
                         "line 2 looks like a second header line") != NULL,
                  "%s", tally_error_sentence());
    }
}

Test(csv, what_is_beyond_a_limit_is_refused)
{
    const size_t n = 3 << 20;
    char *text = malloc(n + 1);
    tally_source s;

    memset(text, 'x', n);
    memcpy(text, "a,y\n1,", 6);
    text[n] = '\0';
    write_text("train", text);
    expect_fail(tally_source_open(&s, spec(",label=y")), FORMAT,
                "the field has more than 1048576 characters");
    memset(text, ',', n);
    write_text("train", text);
    expect_fail(tally_source_open(&s, spec(",label=y")), FORMAT,
                "has more than 131072 columns");
    free(text);
    write_text("train", "a,y\n1,u\n2,v\n3,w\n");
    expect_fail(
        tally_source_open(&s, spec(",label=y,classes_most=2")), FORMAT,
        "line 4, field 2: label w exceeds the limit of 2 classes; --data.classes_most");
}

/* Two rows of single digits: all 0, and all 1. */
static void write_columns(size_t columns)
{
    char *text = malloc(4 * columns);

    for (size_t i = 0; i < 2 * columns; i++) {
        text[2 * i] = i < columns ? '0' : '1';
        text[2 * i + 1] = (i + 1) % columns ? ',' : '\n';
    }
    scratch_write("train", text, 4 * columns);
    free(text);
}

Test(wide, the_stated_limit_of_columns_is_exact, .init = scratch_open,
     .fini = scratch_close)
{
    tally_source s;

    write_columns(131072);
    expect_ok(tally_source_open(&s, spec(",label=1")));
    cr_assert(eq(sz, s.features, 131071));
    tally_source_close(&s);
    write_columns(131073);
    expect_fail(tally_source_open(&s, spec(",label=1")), FORMAT,
                "line 1 has more than 131072 columns");
}

Test(csv, options_are_checked)
{
    tally_source s;

    expect_fail(tally_source_open(&s, "csv"), OPTION, "data csv: train is required");
    write_text("train", "a,b,kind\n1,2,u\n3,4,v\n5,6,w\n");
    expect_fail(tally_source_open(&s, spec("")), OPTION, "data csv: label is required");
    expect_fail(tally_source_open(&s, spec(",label=kid")), OPTION,
                "did you mean kind?");
    expect_fail(tally_source_open(&s, spec(",label=species")), OPTION,
                "there is no column species; the columns are a, b, kind");
    expect_fail(tally_source_open(&s, spec(",label=kind,ignore=q")), OPTION,
                "there is no column q");
    expect_fail(tally_source_open(&s, spec(",label=4")), OPTION,
                "4 is not a column, expected 1 to 3");
    expect_fail(tally_source_open(&s, spec(",label=y,header=false")), OPTION,
                "there is no column y: the file has no header");
    expect_fail(tally_source_open(&s, "csv:train=/no/such,label=y"), FILE, "/no/such");
}

/* Long first rows make the estimate too low, as it always is for a compressed file. */
Test(csv, rows_grow_beyond_a_huge_page)
{
    enum { LONG_ROWS = 1000, ROWS = 600000 };

    FILE *file = fopen(scratch_path("train"), "w");
    tally_source s;

    cr_assert(file != NULL);
    for (int i = 0; i < ROWS; i++)
        fprintf(file, "%.*f,%d\n", i < LONG_ROWS ? 20 : 0, (double)(i % 7), i % 2);
    fclose(file);
    expect_ok(tally_source_open(&s, spec(",label=2")));
    cr_assert(eq(sz, s.train_count, ROWS));
    tally_source_close(&s);
}

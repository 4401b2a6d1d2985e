/* Tables as people have them: number formats, headers, identifiers and labels. */

#include "base/text.h"
#include "data/scratch.h"
#include "data/source.h"
#include "data/tabular/csv/cells.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

TestSuite(conventions, .init = scratch_open, .fini = scratch_close);

/* schema NULL: a training file. */
static tally_status open_text(tally_source *s, const char *text, const char *options,
                              const char *schema)
{
    char spec[1024];

    scratch_write("table", text, strlen(text));
    snprintf(spec, sizeof spec, "csv:train=%s,scale=none,%s", scratch_path("table"),
             options);
    return tally_source_open_as(s, spec, schema);
}

static double first_feature(const tally_source *s, uint64_t row)
{
    tally_real x[64];
    int32_t label;

    cr_assert(s->features <= 64);
    expect_ok(s->ops->fetch(s, TALLY_TRAIN, &row, 1, x, &label));
    return (double)x[0];
}

static void expect_note(const char *text, const char *options, const char *part)
{
    tally_source s;

    expect_ok(open_text(&s, text, options, NULL));
    cr_assert(strstr(s.note, part) != NULL, "\"%s\" lacks \"%s\"", s.note, part);
    tally_source_close(&s);
}

static void expect_refusal(const char *text, const char *options, const char *part)
{
    tally_source s;

    expect_fail(open_text(&s, text, options, NULL), FORMAT, part);
}

/* A header, and rows "CELL,size,class" with the cells that `print` gives. */
static const char *table(const char *header, int rows,
                         void (*print)(char cell[32], int i))
{
    static char text[1 << 16];
    size_t used = 0;
    char cell[32];

    tally_text_append(text, sizeof text, &used, "%s,size,y\n", header);
    for (int i = 0; i < rows; i++) {
        print(cell, i);
        cr_assert(tally_text_append(text, sizeof text, &used, "%s,%d.5,%c\n", cell,
                                    i % 7, "uv"[i % 2]));
    }
    return text;
}

/* ---- numbers ---- */

Test(conventions, formatted_numbers_are_numbers)
{
    static const struct {
        const char *text, *unit;
        char mark;
        double value; /* NAN: not a number */
    } cases[] = {
        {"$7,228.25",          "$",   '.', 7228.25    },
        {"-$5",                "$",   '.', -5         },
        {"($1,200)",           "$",   '.', -1200      },
        {"1.234,5 €",        "€", ',', 1234.5     },
        {"1\xa0"
         "234,5\x80", "€", ',', 1234.5     },
        {"2\u202f437,5",       "",    ',', 2437.5     },
        {"CHF 1'234.5",        "CHF", '.', 1234.5     },
        {"$ -",                "$",   '.', 0          },
        {"1.234,5-",           "",    ',', -1234.5    },
        {"12-",                "",    '.', (double)NAN},
        {"5EUR",               "EUR", '.', 5          },
        {"12,34,567",          "",    '.', 1234567    },
        {"\u22123,5 %",        "%",   ',', -3.5       },
        {"1,5E+03",            "",    ',', 1500       },
        {"0,123",              "",    '.', (double)NAN},
        {"1,23",               "",    '.', (double)NAN},
        {"1,234 567",          "",    '.', (double)NAN},
        {"12.10.2020",         "",    ',', (double)NAN},
        {"KX 40211",           "",    '.', (double)NAN},
        {"10²",               "",    '.', (double)NAN},
        {"(5",                 "",    '.', (double)NAN},
        {"$5%",                "",    '.', (double)NAN},
        {"$",                  "",    '.', (double)NAN},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[64] = "", unit[TALLY_UNIT_MOST];
        const tally_cell c = {.at = text,
                              .n = (uint32_t)sprintf(text, "%s", cases[i].text)};
        double value;

        const bool is_number = tally_cell_quantity(&c, cases[i].mark, &value, unit);
        cr_assert(is_number == !isnan(cases[i].value), "%s", text);
        if (!is_number) continue;
        cr_assert(eq(dbl, value, cases[i].value), "%s", text);
        cr_assert(strcmp(unit, cases[i].unit) == 0, "%s", text);
    }
}

Test(conventions, a_later_file_is_read_with_the_conventions_of_training)
{
    static const char german[] = "a;y\n2.729,5;u\n900;v\n";
    static const char english[] = "a,y\n\"2,729.5\",u\n900,v\n";
    static const char shares[] = "a,y\n20%,u\n70%,v\n";

    static const struct {
        const char *training, *later;
        double value;
        const char *refusal;
    } cases[] = {
        {german,                                         "a;y\n3.500;u\n",    3500                                                    },
        {german,                                         "a;y\n3,500;u\n",    3.5                                                     },
        {german,                                         "a,y\n3.25,u\n",     3.25                                                    },
        {german,                                         "a,y\n3.500,u\n",    0,                                                        "use --data.point comma or --data.point point"},
        {german,                                              "a;y\n3.500;u\n3.5;v\n",                                                            0,
         "use --data.point comma or --data.point point"},
        {english, "a,y\n\"3,500\",u\n",                    3500                                                                     },
        {english,                                          "a;y\n3,25;u\n",                                          3.25                      },
        {english,                                          "a;y\n3,500;u\n",                    0,                                                "use --data.point comma or --data.point point"},
        {english,                                             "a,y\n$4,u\n",4       },
        {english,"a,y\n4%,u\n",         0,                                                          "has the unit %, but column a has none"},
        {shares,                                             "a,y\n35 %,u\n",                                                       35              },
        {shares,                                         "a,y\n0.35,u\n", 0, "has no unit, but column a has the unit %"},
        {"1990,2000,y\n1.5,2,u\n3,4,v\n",                                         "2000,1990,y\n5,6,u\n",     6                                                           },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        tally_source s, later;

        cr_log_info("case %zu", i);
        expect_ok(open_text(&s, cases[i].training, "label=y", NULL));
        tally_status status = open_text(&later, cases[i].later, "label=y", s.schema);
        tally_source_close(&s);
        if (cases[i].refusal) {
            expect_fail(status, FORMAT, cases[i].refusal);
            continue;
        }
        expect_ok(status);
        cr_assert(eq(dbl, first_feature(&later, 0), cases[i].value));
        tally_source_close(&later);
    }
}

Test(conventions, numbers_with_two_readings_name_the_option)
{
    expect_refusal("a;y\n3.500;u\n900;v\n", "label=y",
                   "use --data.point comma or --data.point point");
    expect_refusal("a;y\n1,5;u\n2,5;v\n3.5;v\n", "label=y",
                   "line 4, field 1: \"3.5\" may have");
    expect_refusal("a,y\n$1,u\n€2,v\n", "label=y", "write all its values in one unit");
}

/* More integers than the preview has rows, and then `last`. */
static const char *sorted_table(const char *last)
{
    static char text[1 << 14];
    size_t used = 0;

    tally_text_append(text, sizeof text, &used, "a;y\n");
    for (int i = 0; i < 1200; i++)
        tally_text_append(text, sizeof text, &used, "%d;u\n", i / 2);
    cr_assert(tally_text_append(text, sizeof text, &used, "%s;v\n", last));
    return text;
}

Test(conventions, the_decimal_mark_may_show_after_the_preview)
{
    tally_source s, later;

    expect_refusal(sorted_table("1.250"), "label=y",
                   "line 1202, field 1: the point in 1.250");
    expect_ok(open_text(&s, sorted_table("600,5"), "label=y", NULL));
    cr_assert(eq(dbl, first_feature(&s, 1200), 600.5));
    expect_ok(open_text(&later, "a;y\n1.250;u\n", "label=y", s.schema));
    cr_assert(eq(dbl, first_feature(&later, 0), 1250));
    tally_source_close(&later);
    tally_source_close(&s);
}

Test(conventions, values_keep_their_differences)
{
    tally_source s;

    expect_ok(open_text(&s, "a,y\n9999999999,u\n3,v\n7,u\n", "label=y", NULL));
    cr_assert(eq(dbl, first_feature(&s, 1), 3));
    tally_source_close(&s);
    expect_ok(open_text(&s, "a,y\n5200000.01,u\n5200000.03,v\n",
                        "label=y,scale=standard", NULL));
    cr_assert(epsilon_eq(dbl, first_feature(&s, 1), 1, 1e-6));
    tally_source_close(&s);
}

Test(conventions, another_separator_in_the_values_is_not_taken)
{
    expect_note("a,t,y\n1,p|q,u\n2,p|r,v\n", "label=y", "t (2 values)");
    expect_note("a,t,y\n1,p,u\n2,p,v\n3,p;q,v\n", "label=y", "t (2 values)");
    expect_refusal("a,t,y\n1,p,u\n2,\"5\\\" nail\",v\n", "label=y",
                   "line 3, field 2: text after the closing quote");
}

Test(conventions, an_older_schema_keeps_its_meaning)
{
    static const char schema[] =
        "{\"label\":{\"name\":\"y\",\"words\":[7.0,\"u\"]},\"columns\":[{\"name\":\"a\","
        "\"from\":0,\"by\":1,\"empty\":0},{\"name\":\"y\",\"ignored\":\"it is the label\"}],"
        "\"at\":1,\"named\":true}";
    tally_source s;

    expect_ok(open_text(&s, "a;y\n3.500;007\n2;None\n900;u\n", "label=y", schema));
    cr_assert(eq(sz, s.train_count, 2));
    cr_assert(eq(dbl, first_feature(&s, 0), 3.5));
    tally_source_close(&s);
}

/* ---- headers and other lines ---- */

Test(conventions, names_may_be_numbers)
{
    expect_note("0,1,2\n0.5,0.25,90\n0.1,0.7,110\n", "target=2",
                "2 rows; regression target 2, mean 100");
    expect_note("town,2019,2020\nRome,5,7\nBonn,4,9\n", "target=2020",
                "target 2020, mean 8");
    expect_note("0,1,2,3\n5,1.5,2.5,u\n4,1,3,v\n", "label=3,ignore=1",
                "2 features: 0 2;");
    expect_note("2020,2019\n2500,1000\n1500,3000\n", "target=2020",
                "target 2020, mean 2000");
    expect_note("1,2,3\n4,5,6\n7,8,9\n", "target=3", "3 rows");
    expect_note("1,2,3,u\n4,1,6,u\n7,8,2,v\n", "label=4", "3 rows");
    expect_refusal("0,1,2\n2,0,0\n0,2,2\n", "label=3",
                   "use --data.header true or --data.header false");
}

Test(conventions, lines_that_are_not_rows_are_named)
{
    expect_note("a,y\n1,u\n2,v\na,y\n3,u\n", "label=y", "1 repeated header skipped");
    expect_note("a,y\n1,u\n\ufeffa,y\n2,v\n,\n\x1a", "label=y",
                "1 repeated header skipped; 1 empty row skipped");
    expect_note("c,a,y\nx,1,2\nx,2,4\nTotal,3,6\n", "target=y",
                "a last row of totals skipped");
    expect_note("Title,,\na,b,y\n1,2,u\n3,4,v\n", "label=3", "2 features: a b;");
    expect_note("a,b,y\n-,,\n1,2,u\n3,4,v\n", "label=y",
                "1 line around the header skipped");
    expect_refusal("a,y\nabout 2,u\n3,u\n4,v\n5,v\n", "label=y", "line 2, field 1");
}

/* ---- labels and categories ---- */

Test(conventions, labels_stay_as_typed)
{
    expect_note("a,y\n1,007\n2,07\n3,7\n", "label=y", "3 classes: 7 007 07,");
    expect_note("a,y\n1,2E1\n2,20\n3,2.0e+01\n", "label=y", "2 classes: 20 2E1,");
    expect_note("a,y\n1,+1\n2,-1\n3,1.0\n", "label=y", "2 classes: -1 +1,");
    expect_note("a,y\n1,90071992547409931\n2,90071992547409932\n", "label=y",
                "2 classes");
    expect_note("a,y\n1,1.10\n2,1.1\n", "label=y,words=y", "2 classes: 1.1 1.10,");
    expect_note("a,y\n1,None\n2,Mild\n", "label=y", "2 classes: Mild None,");
    expect_note("a,y\n1,+\n2,-\n", "label=y", "2 classes: + -,");
    expect_note("a,y\n1,EU\n2,NA\n", "label=y", "2 classes: EU NA,");
    expect_note(
        "a,y\n1,u\n2,v\n3,NA\n", "label=y",
        "\"NA\" in y is read as missing (--data.default_missing false keeps it)");
    expect_refusal("a,y\n1,u\n2,?\n", "label=y", "\"?\" in y is read as missing");
}

Test(conventions, a_rare_spelling_of_a_category_is_merged_and_named)
{
    static const char text[] =
        "c,y\nred,u\nRed,v\nred,u\nred,v\nred,u\nblue,v\ntan,u\n";
    tally_source s;

    expect_note(
        text, "label=y",
        "c (3 values); spellings merged (--data.alike apart keeps them): c (such as Red)");
    expect_note(text, "label=y,alike=apart", "c (4 values)");
    expect_ok(open_text(&s, text, "label=y", NULL));
    cr_assert(eq(dbl, first_feature(&s, 1), 0)); /* blue, red, tan */
    cr_assert(eq(dbl, first_feature(&s, 5), 1));
    tally_source_close(&s);
}

/* ---- columns ---- */

static void counting(char cell[32], int i)
{
    sprintf(cell, "%d", i + 1);
}

static void shuffled(char cell[32], int i)
{
    sprintf(cell, "%d", i * 37 % 101);
}

static void stores(char cell[32], int i)
{
    sprintf(cell, "%d", 10 + i % 3);
}

static void postal(char cell[32], int i)
{
    sprintf(cell, "%05d", 2134 + i % 2 * 90000);
}

static void tickets(char cell[32], int i)
{
    sprintf(cell, "%s%d", i % 4 ? "" : "KX ", 400 + i);
}

static void doors(char cell[32], int i)
{
    sprintf(cell, "%d%s", 2 + i % 4, i % 4 == 3 ? "more" : "");
}

static void late_words(char cell[32], int i)
{
    sprintf(cell, "%s", i < 1100 ? "" : i % 2 ? "p" : "q");
}

static void gaps(char cell[32], int i)
{
    sprintf(cell, "%s", i % 3 ? "1.5" : "NA");
}

static void sentinel(char cell[32], int i)
{
    sprintf(cell, "%d", i == 5 ? 99999 : i / 2 % 10);
}

Test(conventions, indices_and_identifiers_are_no_features)
{
    expect_note(table("", 40, shuffled), "label=y", "dropped: column 1 (row index)");
    expect_note(table("Unnamed: 0", 40, shuffled), "label=y", "Unnamed: 0 (row index)");
    expect_note(table("CustomerID", 40, shuffled), "label=y",
                "CustomerID (identifier)");
    expect_note(table("Order No.", 40, shuffled), "label=y", "Order No. (identifier)");
    expect_note(table("instant", 40, counting), "label=y", "instant (row index)");
    expect_note(table("instant", 40, counting), "label=y,numbers=instant",
                "2 features");
    expect_note(table("day", 40, counting), "label=y", "2 features");
    expect_note(table("paid", 40, shuffled), "label=y", "2 features");
}

Test(conventions, codes_are_categories_or_dropped)
{
    expect_note(table("store_id", 40, stores), "label=y", "features: store_id size");
    expect_note(table("zip", 40, postal), "label=y", "zip (2 values)");
    expect_note(table("doors", 40, doors), "label=y", "doors (4 values)");
    expect_note(table("ticket", 40, tickets), "label=y",
                "ticket (most rows have a unique value)");
    expect_refusal(table("ticket", 40, tickets), "label=y,ignore=size",
                   "no column is left as a feature; dropped: ticket (most rows");
}

Test(conventions, a_column_may_start_after_the_preview)
{
    expect_note(table("c", 2400, late_words), "label=y", "c (2 values)");
}

Test(conventions, many_incomplete_rows_are_imputed)
{
    expect_note(table("a", 60, gaps), "label=y", "20 missing values imputed in a");
    expect_note(table("a", 60, gaps), "label=y,fill=false", "40 of 60 rows");
}

/* The median is 5, and the deciles are 1 and 9. */
Test(conventions, an_outlier_does_not_flatten_its_column)
{
    tally_source s, later;

    expect_ok(open_text(&s, table("a", 100, sentinel), "label=y,scale=auto", NULL));
    expect_ok(open_text(&later, "a,size,y\n9,1,u\n", "label=y", s.schema));
    cr_assert(epsilon_eq(dbl, first_feature(&s, 19), asinh(4 / (8 / 2.563)), 1e-6));
    cr_assert(eq(dbl, first_feature(&later, 0), first_feature(&s, 19)));
    tally_source_close(&later);
    tally_source_close(&s);
}

/* Each line is longer than the first window of the stream. */
Test(wide, a_table_has_a_header_and_rows, .init = scratch_open, .fini = scratch_close)
{
    enum { COLUMNS = 50000, BYTES = 4 << 20 };

    char *text = malloc(BYTES);
    size_t used = 0;

    cr_assert(text != NULL);
    for (int k = 0; k < COLUMNS; k++)
        used += (size_t)sprintf(text + used, "expression_of_gene_number_%d_a,", k);
    for (int row = 0; row < 3; row++) {
        used += (size_t)sprintf(text + used, "%c\n", "yuv"[row]);
        for (int k = 0; row < 2 && k < COLUMNS; k++)
            used += (size_t)sprintf(text + used, "%d.5,", row);
    }
    expect_note(text, "label=y", "2 rows, 2 classes: u v, 50000 features");
    free(text);
}

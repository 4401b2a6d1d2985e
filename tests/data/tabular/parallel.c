/* A table that is prepared in units must equal the one that is a single unit. */

#include "data/blocks/extents.h"
#include "data/scratch.h"
#include "data/source.h"
#include "data/tabular/blocks/statistics.h"
#include "support/expect.h"

#include <stdio.h>
#include <stdlib.h>

enum { ROWS = 8000, FEATURES_MAX = 512 };

static void set_up(void)
{
    scratch_open();
    setenv("TALLY_CACHE", scratch_path(""), 1);
    setenv("TALLY_BLOCK_BYTES", "4096", 1);
}

TestSuite(parallel_table, .init = set_up, .fini = scratch_close);

/* Returns the cell of column x in row i; NULL: a number. */
typedef const char *cell_function(int i);

static double noise(int i)
{
    return (double)tally_category_hash((const char *)&i, sizeof i) /
           TALLY_CATEGORY_HASHES;
}

/* Sorted by class, so that no unit has all classes. */
static void write_table(const char *name, cell_function *cell)
{
    static const char *const towns[] = {"Rome", "Bonn", "Oslo"}, *const kinds[] = {
                                                                     "c", "a", "b"};
    FILE *file = fopen(scratch_path(name), "w");

    cr_assert(file != NULL);
    fputs("a,town,time,kind,x\r\n", file);
    for (int i = 0; i < ROWS; i++) {
        fprintf(file, "%.4f,%s,%d,%s,", noise(i), i == 7000 ? "rome" : towns[i / 7 % 3],
                1700000000 + 3 * i, kinds[3 * i / ROWS]);
        if (cell && cell(i))
            fprintf(file, "%s\r\n", cell(i));
        else
            fprintf(file, "%.3f\r\n", noise(-i));
    }
    fclose(file);
}

static tally_status open_table(tally_source *s, bool in_units, const char *more,
                               const char *schema)
{
    char spec[2048];

    setenv("TALLY_CACHE_MIN", in_units ? "0" : "1G", 1);
    snprintf(spec, sizeof spec, "csv:train=%s,%s", scratch_path("train"), more);
    return tally_source_open_as(s, spec, schema);
}

static const tally_store_index *index_of(const tally_source *s)
{
    return tally_store_index_of(
        tally_source_extents(s, TALLY_TRAIN, &(size_t){0})->store);
}

static void expect_rows(const tally_source *a, const tally_source *b, double tolerance)
{
    cr_assert(eq(sz, a->train_count, b->train_count));
    cr_assert(eq(sz, a->test_count, b->test_count));
    cr_assert(eq(sz, a->classes, b->classes));
    cr_assert(eq(sz, a->features, b->features));
    cr_assert(a->features <= FEATURES_MAX);
    for (uint64_t i = 0; i < a->train_count + a->test_count; i++) {
        const tally_split split = i < a->train_count ? TALLY_TRAIN : TALLY_TEST;
        const uint64_t row = split == TALLY_TRAIN ? i : i - a->train_count;
        tally_real x[2][FEATURES_MAX];
        int32_t label[2];
        bool same = !a->ops->fetch(a, split, &row, 1, x[0], &label[0]) &&
                    !b->ops->fetch(b, split, &row, 1, x[1], &label[1]) &&
                    abs(label[0] - label[1]) <= (a->classes == 1);

        for (size_t k = 0; same && k < a->features; k++)
            same = fabs((double)(x[0][k] - x[1][k])) <= tolerance;
        if (!same) cr_fatal("row %zu differs", (size_t)i);
    }
}

/* Also resumes both.  Returns the number of units. */
static size_t expect_same(cell_function *cell, const char *more, const char *in_note,
                          double tolerance)
{
    tally_source s[2], resumed;

    write_table("train", cell);
    for (int i = 0; i < 2; i++) {
        expect_ok(open_table(&s[i], i, more, NULL));
        expect_ok(open_table(&resumed, !i, more, s[i].schema));
        cr_assert(eq(u64, resumed.hash, s[i].hash));
        cr_assert(eq(str, resumed.schema, s[i].schema));
        if (i) cr_assert(eq(u64, index_of(&resumed)->hash, index_of(&s[i])->hash));
        expect_rows(&resumed, &s[i], 0);
        tally_source_close(&resumed);
    }
    const size_t units = index_of(&s[1])->units;

    cr_assert(eq(str, s[0].note, s[1].note));
    cr_assert(strstr(s[1].note, in_note) != NULL, "%s", s[1].note);
    expect_rows(&s[0], &s[1], tolerance);
    tally_source_close(&s[0]);
    tally_source_close(&s[1]);
    return units;
}

static const char *few_gaps(int i)
{
    return i % 50 ? NULL : "NA";
}

static const char *early_gaps(int i)
{
    return i < 600 ? "" : NULL;
}

static const char *late_gaps(int i)
{
    return i > 6000 ? "" : NULL;
}

static const char *mostly_gaps(int i)
{
    return i > 2000 ? "" : NULL;
}

static const char *late_categories(int i)
{
    return i < 1500 ? "" : i < 3000 ? "red" : "7";
}

static const char *extra_fields(int i)
{
    return i == 4321 || i == 7777 ? "1,2" : NULL;
}

static const char *line_breaks(int i)
{
    return i < 2000 ? "one" : "\"two\n1,Rome,2,a,3\n1,Rome,2,a,3\nlines\"";
}

static const char *outlier(int i)
{
    return i == 5000 ? "99999" : NULL;
}

static const char *typo(int i)
{
    return i == 5000 ? "oops" : NULL;
}

static const char *late_typo(int i)
{
    return i < 1500 ? "" : i == 5000 ? "oops" : "1";
}

static const char *open_quote(int i)
{
    return i == 5000 ? "\"1" : NULL;
}

static const char *currencies(int i)
{
    return i == 3000 ? "$5" : i == 7000 ? "5 EUR" : NULL;
}

Test(parallel_table, has_the_same_classes_categories_and_scaling)
{
    cr_assert(expect_same(NULL, "label=kind", "3 classes: a b c", 1e-5) > 8);
    expect_same(NULL, "target=time,scale=unit", "such as rome", 1e-5);
    expect_same(late_categories, "label=kind", "x (2 values)", 1e-5);
}

Test(parallel_table, drops_the_same_rows_even_if_the_first_ones_mislead)
{
    expect_same(few_gaps, "label=kind,fill=false", "160 dropped", 1e-5);
    expect_same(few_gaps, "target=x,fill=true", "160 dropped", 1e-5);
    expect_same(early_gaps, "label=kind,fill=false", "600 dropped", 1e-5);
    expect_same(late_gaps, "label=kind", "1999 missing values imputed", 1e-5);
    expect_same(late_gaps, "label=kind,fill=false", "1999 dropped", 1e-5);
    expect_same(mostly_gaps, "label=kind", "5999 missing values imputed", 1e-5);
    expect_same(mostly_gaps, "label=kind,fill=false", "5999 rows have no value", 1e-5);
}

Test(parallel_table, reads_a_test_file_with_the_final_schema)
{
    char more[1024];

    write_table("test", few_gaps);
    snprintf(more, sizeof more, "label=kind,fill=false,test=%s", scratch_path("test"));
    expect_same(NULL, more, "test file: 8000 rows; 160 missing", 1e-5);
}

static const char *random_clerks(int i)
{
    static char text[16];

    snprintf(text, sizeof text, "c%d", (int)(400 * noise(-i)));
    return text;
}

static const char *clerks_by_class(int i)
{
    return random_clerks(i / 40);
}

Test(parallel_table, treats_many_categories_alike)
{
    expect_same(random_clerks, "label=kind", "x (no effect on the label", 1e-5);
    expect_same(clerks_by_class, "label=kind", "x (158 frequent values)", 1e-5);
    expect_same(clerks_by_class, "label=kind,words_most=400", "x (158 values)", 1e-5);
}

Test(parallel_table, finds_heavy_tails)
{
    expect_same(outlier, "label=kind", "x (asinh)", 1e-5);
}

Test(parallel_table, does_not_divide_a_file_inside_quotes)
{
    cr_assert(eq(sz, expect_same(line_breaks, "label=kind", "8000 rows", 1e-5), 1));
}

static void expect_refused(cell_function *cell, const char *message)
{
    tally_source s;

    write_table("train", cell);
    expect_fail(open_table(&s, true, "label=kind", NULL), FORMAT, message);
}

Test(parallel_table, names_lines_of_the_file)
{
    cr_assert(expect_same(extra_fields, "label=kind", "train:4323, train:7779", 1e-5) >
              8);
    expect_refused(typo, "line 5002, field 5: \"oops\" is not a number");
    expect_refused(late_typo, "line 5002, field 5: \"oops\" is not a number");
    expect_refused(open_quote, "line 5002, field 5: the opening quote");
    expect_refused(currencies, "column x has the units $ and EUR");
}

static const char *ones(int i)
{
    return i % 2 ? "1" : "0";
}

static const char *nines(int i)
{
    return i % 2 ? "9" : "0";
}

Test(parallel_table, keeps_a_known_schema_for_other_rows_of_the_same_size)
{
    tally_source first, second;
    tally_real x[FEATURES_MAX];

    write_table("train", ones);
    expect_ok(open_table(&first, true, "label=kind", NULL));
    write_table("train", nines);
    expect_ok(open_table(&second, true, "label=kind", first.schema));
    cr_assert(eq(str, first.schema, second.schema));
    cr_assert(first.hash != second.hash);
    expect_ok(
        second.ops->fetch(&second, TALLY_TRAIN, &(uint64_t){1}, 1, x, &(int32_t){0}));
    cr_assert(fabs((double)x[second.features - 1] - 17) < 1e-5);
    tally_source_close(&first);
    tally_source_close(&second);
}

Test(parallel_table, counts_categories_in_a_sketch)
{
    enum { DISTINCT = 50000 };

    tally_category_sketch s = {0};

    for (int i = 0; i < 3 * DISTINCT; i++) {
        const uint32_t hash =
            tally_category_hash((const char *)&(int){i % DISTINCT}, sizeof i);

        tally_category_sketch_add(&s, tally_frame_hash_of(tally_frame_hashed(hash)), 1);
    }
    cr_assert(fabs(tally_category_sketch_distinct(&s) / DISTINCT - 1) < 0.25);
    for (size_t i = 0; i < TALLY_SKETCH_SIZE; i++)
        cr_assert(eq(u64, s.rows[i], 3));
}

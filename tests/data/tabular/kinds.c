/* The kinds of columns follow from all rows, however these are divided. */

#include "data/scratch.h"
#include "data/source.h"
#include "data/tabular/features/categories.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

static void set_up(void)
{
    scratch_open();
    setenv("TALLY_CACHE", scratch_path("cache"), 1);
    setenv("TALLY_BLOCK_BYTES", "4096", 1);
    mkdir(scratch_path("parts"), 0700);
}

TestSuite(kinds, .init = set_up, .fini = scratch_close);

enum { ROWS = 6000 };

/* Prints the cell of column c in row i, and returns the label. */
typedef double row_function(FILE *to, int i);

static double uniform(int i, int stream)
{
    const int key[] = {i, stream};

    return (double)tally_category_hash((const char *)key, sizeof key) /
           TALLY_CATEGORY_HASHES;
}

static int below(int i, int count)
{
    return (int)(uniform(i, 0) * count);
}

static double with_probability(int i, double p)
{
    return uniform(i, 1) < p;
}

static void write_rows(const char *path, const char *name, row_function *row, int first,
                       int end)
{
    FILE *file = fopen(scratch_path(path), "w");

    cr_assert(file != NULL);
    fprintf(file, "%s,x,y\n", name);
    for (int i = first; i < end; i++) {
        const double y = row(file, i);

        fprintf(file, ",%.3f,%.10g\n", uniform(i, 2), y);
    }
    fclose(file);
}

/* As one file and as parts, each as one unit and as several. */
static void expect_note(const char *name, row_function *row, const char *options,
                        const char *part)
{
    json_auto_t *first = NULL;
    char spec[2048];

    write_rows("all.csv", name, row, 0, ROWS);
    write_rows("parts/0.csv", name, row, 0, 0);
    write_rows("parts/1.csv", name, row, 0, 50);
    write_rows("parts/2.csv", name, row, 50, ROWS);
    for (int way = 0; way < 4; way++) {
        tally_source s;

        setenv("TALLY_CACHE_MIN", way % 2 ? "0" : "1G", 1);
        snprintf(spec, sizeof spec, "csv:train=%s,%s",
                 scratch_path(way < 2 ? "all.csv" : "parts"), options);
        expect_ok(tally_source_open(&s, spec));
        cr_assert(strstr(s.note, part) != NULL, "way %d: \"%s\" lacks \"%s\"", way,
                  s.note, part);
        cr_assert(eq(sz, s.train_count, ROWS));
        json_auto_t *schema = json_loads(s.schema, 0, NULL);

        if (!first) first = json_incref(schema);
        if (sizeof(tally_real) == sizeof(float))
            cr_assert(json_equal(json_object_get(first, "columns"),
                                 json_object_get(schema, "columns")),
                      "way %d: %s", way, s.schema);
        tally_source_close(&s);
    }
}

/* ---- integers ---- */

static double users(FILE *to, int i)
{
    fprintf(to, "%d", below(i, 300));
    return with_probability(i, uniform(below(i, 300), 3));
}

static double sorted_users(FILE *to, int i)
{
    fprintf(to, "%d", i / 20);
    return with_probability(i, uniform(i / 20, 3));
}

static double late_guests(FILE *to, int i)
{
    if (i < 5000 || i % 3) return users(to, i);
    fputs("guest", to);
    return 0;
}

static double rush_hours(FILE *to, int i)
{
    const int hour = below(i, 24);

    fprintf(to, "%d", hour);
    return (hour == 8 || hour == 17 || hour == 18) + uniform(i, 1);
}

static double ages(FILE *to, int i)
{
    const int age = 18 + below(i, 60);

    fprintf(to, "%d", age);
    return with_probability(i, 1 - pow((age - 45) / 35.0, 2));
}

static double visits(FILE *to, int i)
{
    const int count = (int)(1 / (uniform(i, 0) + 0.002));

    fprintf(to, "%d", count);
    return count + uniform(i, 1);
}

static double rare_class(FILE *to, int i)
{
    fprintf(to, "%d", (int)(1 / (uniform(i, 0) + 0.001)));
    return with_probability(i, 0.004);
}

static double days_of_stores(FILE *to, int i)
{
    fprintf(to, "%d", i % 2000);
    return with_probability(i, i % 2000 / 2000.0);
}

Test(kinds, integers_are_categories_if_they_explain_the_label_so)
{
    expect_note("c", users, "label=y", "c (300 frequent values)");
    expect_note("store_id", sorted_users, "label=y", "store_id (300 frequent values)");
    expect_note("c", late_guests, "label=y", "c (301 frequent values)");
    expect_note("c", rush_hours, "target=y", "c (24 values)");
    expect_note("c", users, "label=y,numbers=c", "features: c x");
    expect_note("c", users, "label=y,embed=false", "features: c x");
}

/* Prints the route, and then its distance. */
static double routes(FILE *to, int i)
{
    const int route = below(i, 40);

    fprintf(to, "r%d,%d", route, 100 + 7 * route);
    return with_probability(i, uniform(route, 3));
}

static double routes_and_users(FILE *to, int i)
{
    const int route = below(i, 40), user = (int)(uniform(i, 4) * 50);

    fprintf(to, "r%d,%d", route, user);
    return with_probability(i, (uniform(route, 3) + uniform(user, 5)) / 2);
}

Test(kinds, integers_must_add_to_other_categories)
{
    expect_note("route,c", routes, "label=y", "route (40 values) c x");
    expect_note("route,c", routes_and_users, "label=y",
                "route (40 values) c (50 values)");
}

static double rare_products(FILE *to, int i)
{
    const int product = i < 3000 ? i / 3 : 1000 + i % 200;

    fprintf(to, "p%d", product);
    return with_probability(i, uniform(product, 3));
}

Test(kinds, rare_categories_with_an_effect_are_embedded)
{
    expect_note("c", rare_products, "label=y", "c (1200 frequent values)");
    expect_note("c", rare_products, "label=y,min_frequency=5",
                "c (200 frequent values)");
}

Test(kinds, quantities_stay_numbers)
{
    expect_note("age_id", ages, "label=y", "features: age_id x");
    expect_note("c", visits, "target=y", "features: c x");
    expect_note("c", rare_class, "label=y", "features: c (asinh) x");
    expect_note("c", days_of_stores, "label=y", "features: c x");
    expect_note("c", ages, "label=y,words=c", "c (60 values)");
}

/* ---- later rows ---- */

static double late_text(FILE *to, int i)
{
    fprintf(to, i < 1500 ? "%d" : "k%d", below(i, 40));
    return i % 2;
}

static double late_codes(FILE *to, int i)
{
    fprintf(to, i < 5500 ? "%d" : "%dA", 100 + below(i, 40));
    return i % 2;
}

static double late_zeros(FILE *to, int i)
{
    fprintf(to, "%05d", 90000 - i / 100 * 1500);
    return i % 2;
}

static double late_dates(FILE *to, int i)
{
    if (i >= 1200) fprintf(to, "2024-03-%02d", 1 + below(i, 28));
    return i % 2;
}

static double late_order(FILE *to, int i)
{
    fprintf(to, "1/%d/11", 1 + i / 200);
    return i % 2;
}

static double late_percent(FILE *to, int i)
{
    if (i >= 1200) fprintf(to, "%d%%", 1 + below(i, 90));
    return i % 2;
}

static double late_regions(FILE *to, int i)
{
    fputs(i < 3000 ? "NA" : "EU", to);
    return i % 2;
}

static double early_words(FILE *to, int i)
{
    if (i < 1100)
        fputs("None", to);
    else
        fprintf(to, "%.2f", uniform(i, 0));
    return i % 2;
}

Test(kinds, later_rows_correct_the_first_ones)
{
    expect_note("c", late_text, "label=y", "c (80 values)");
    expect_note("c", late_codes, "label=y", "c (80 values)");
    expect_note("c", late_zeros, "label=y", "c (60 values)");
    expect_note("c", late_dates, "label=y", "c (date)");
    expect_note("c", late_order, "label=y", "c (date)");
    expect_note("c", late_percent, "label=y", "features: c x");
    expect_note("c", late_regions, "label=y", "c (2 values)");
    expect_note("c", early_words, "label=y", "features: c x; 1100 missing");
}

/* ---- noise and missing values ---- */

static double clerks(FILE *to, int i)
{
    fprintf(to, "c%d", below(i, 400));
    return with_probability(i, 0.5);
}

static double remarks(FILE *to, int i)
{
    if (i % 10 == 0) fprintf(to, "remark %d", i);
    return with_probability(i, i % 10 ? 0.2 : 0.6);
}

static double markers(FILE *to, int i)
{
    fprintf(to, "%.1f", i % 10 ? -999 : uniform(i, 0));
    return i % 2;
}

Test(kinds, a_column_is_dropped_only_without_an_effect)
{
    expect_note("c", clerks, "label=y", "c (no effect on the label");
    expect_note("c", remarks, "label=y", "c (missing or not)");
    expect_note("c", markers, "label=y,missing=-999",
                "5400 missing values imputed in c");
}

Test(kinds, only_the_default_partition_is_missing)
{
    static const char *const values[] = {"NA", "Europe", "__HIVE_DEFAULT_PARTITION__"};
    char text[2048];
    tally_source s;

    for (int i = 0; i < 3; i++) {
        snprintf(text, sizeof text, "parts/region=%s", values[i]);
        mkdir(scratch_path(text), 0700);
        snprintf(text, sizeof text, "parts/region=%s/0.csv", values[i]);
        write_rows(text, "c", ages, 0, 10);
    }
    snprintf(text, sizeof text, "csv:train=%s,label=region", scratch_path("parts"));
    expect_ok(tally_source_open(&s, text));
    cr_assert(
        strstr(s.note,
               "20 of 30 rows (10 dropped: missing region), 2 classes: Europe NA") !=
            NULL,
        "%s", s.note);
    tally_source_close(&s);
}

/* ---- labels ---- */

static double rentals(FILE *to, int i)
{
    fprintf(to, "%.3f", uniform(i, 0));
    return floor(exp(5 * uniform(i, 0) + uniform(i, 1)));
}

static double shoe_sizes(FILE *to, int i)
{
    const double size =
        floor(20 + 12 * (uniform(i, 0) + uniform(i, 1) + uniform(i, 3)));

    fprintf(to, "%.3f", 6.67 * size + uniform(i, 4));
    return size;
}

static double prices(FILE *to, int i)
{
    fprintf(to, "%.3f", i / 1000.0);
    return floor(exp(i / 700.0 + uniform(i, 1)));
}

static double product_codes(FILE *to, int i)
{
    const int class = (int)exp(6 * uniform(i, 0));

    fprintf(to, "%.3f", uniform(class, 3) + uniform(i, 1) / 10);
    return 7 * class;
}

static double ordered_classes(FILE *to, int i)
{
    fprintf(to, "%.3f", below(i, 200) + uniform(i, 1));
    return below(i, 200);
}

/* The first feature follows the order of the classes, as a department does that of its products. */
static double catalog(FILE *to, int i)
{
    const int class = (int)exp(6.5 * uniform(i, 0));

    fprintf(to, "%d,%.3f", class / 10, uniform(class, 3) + uniform(i, 1) / 10);
    return class;
}

static double sorted_classes(FILE *to, int i)
{
    fprintf(to, "%d", i);
    return 2 * floor(exp(i / 1000.0));
}

Test(kinds, rare_classes_with_gaps_stay_classes)
{
    expect_note("department,c", catalog, "label=y", "classes: 1 2 3");
    expect_note("id", sorted_classes, "label=y", "classes: 2 4 6");
}

Test(kinds, a_modest_number_of_counts_are_classes)
{
    expect_note("c", shoe_sizes, "label=y", "classes; if they are counts, --target");
    expect_note("c", shoe_sizes, "target=y", "regression target y");
}

Test(kinds, hundreds_of_counts_are_a_regression_target)
{
    expect_note("c", rentals, "label=y", "warning: the labels look like counts");
    expect_note("c", rentals, "label=y", "regression target y");
    expect_note("c", prices, "label=y", "regression target y");
    expect_note("c", rentals, "label=y,regression=false", "classes: 1 2 3");
    expect_note("c", rentals, "label=y,words=y", "classes: 1 2 3");
    expect_note("c", product_codes, "label=y", "classes: 7 14");
    expect_note("c", ordered_classes, "label=y", "200 classes");
    expect_note("c", ordered_classes, "label=y,regression=true", "regression target y");
}

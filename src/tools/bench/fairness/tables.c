/* tables.c — the recipes and the final quality of a benchmark's rows, as text, CSV and HTML. */

#include "tools/bench/fairness/tables.h"

#include "tools/console/words.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { SCREEN = 100, NAME_WIDTH = 22, MAX_TEXT = 1024 };

const cli_column bench_record_columns[BENCH_RECORD_COLUMNS + 1] = {
    {"optimizer"},
    {"lr"},
    {"schedule"},
    {"warmup"},
    {"global_batch"},
    {"planned_steps"},
    {"replies"},
    {"recipe_flags"},
    {"tuned"},
    {"at_edge"},
    {"final_accuracy"},
    {"final_accuracy_std"},
    {"final_loss"},
    {"final_loss_std"},
    {"accuracy_by_seed"},
    {"loss_by_seed"},
    {NULL},
};

static const html_field qualities[2][4] = {
    {{"final_accuracy", "Accuracy"},
     {"final_accuracy_std", "Standard deviation"},
     {"accuracy_by_seed", "By seed"},
     {NULL, NULL}},
    {{"final_loss", "Loss"},
     {"final_loss_std", "Standard deviation"},
     {"loss_by_seed", "By seed"},
     {NULL, NULL}},
};

void bench_write_cells(cli_table *t, const json_t *row, const cli_column *columns)
{
    char buffer[HTML_MAX_TEXT];

    for (const cli_column *c = columns; c->key; c++) {
        const char *text = html_cell_text(row, c->key, buffer);

        if (text)
            cli_table_text(t, text);
        else
            cli_table_number(t, html_number(row, c->key));
    }
}

void bench_print_rows(const json_t *rows, cli_style style, const cli_column *columns)
{
    cli_table table;

    cli_table_open(&table, style, columns);
    for (size_t i = 0; i < json_array_size(rows); i++)
        bench_write_cells(&table, json_array_get(rows, i), columns);
    cli_table_close(&table);
}

/* The first row that has a number there, or NULL. */
static const json_t *find_number(const json_t *rows, const char *key)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (isfinite(html_number(json_array_get(rows, i), key)))
            return json_array_get(rows, i);
    return NULL;
}

/* With a target, only the runs that miss it come to their end and have a final quality. */
static bool is_mostly_known(const json_t *rows, const char *key)
{
    size_t known = 0;

    for (size_t i = 0; i < json_array_size(rows); i++)
        known += isfinite(html_number(json_array_get(rows, i), key)) != 0;
    return 2 * known > json_array_size(rows);
}

/* ---- text ---- */

/* Indented lines, which break at a separator that begins with a space. */
static void print_wrapped(const char *text, const char *separator)
{
    while (*text) {
        char line[MAX_TEXT];
        size_t n = strlen(text);

        for (size_t i = n; i > 0 && n > SCREEN - 6; i--)
            if (strncmp(text + i, separator, strlen(separator)) == 0) n = i;
        snprintf(line, sizeof line, "%.*s", (int)n, text);
        cli_say(stdout, "      ", line);
        text += n + (text[n] == ' ');
    }
}

static void print_row(cli_table *t, const json_t *row)
{
    char name[MAX_TEXT];

    snprintf(name, sizeof name, "  %s", html_text(row, t->columns->key));
    cli_table_text(t, name);
    bench_write_cells(t, row, t->columns + 1);
}

static void print_recipes(const json_t *rows, const char *label)
{
    const cli_column columns[] = {
        {label,           "recipes",      -NAME_WIDTH, 0 },
        {"optimizer",     "optimizer",    9,           0 },
        {"lr",            "lr",           8,           -1},
        {"schedule",      "schedule",     8,           0 },
        {"warmup",        "warm-up",      7,           0 },
        {"global_batch",  "global batch", 12,          0 },
        {"planned_steps", "steps",        8,           0 },
        {"replies",       "replies",      10,          0 },
        {NULL,            NULL,           0,           0 },
    };
    cli_table table;

    putchar('\n');
    cli_table_open(&table, CLI_TEXT, columns);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        print_row(&table, row);
        print_wrapped(html_text(row, "method"), " ");
        print_wrapped(html_text(row, "recipe_flags"), " --");
        if (*html_text(row, "tuned"))
            printf("      best of %.0f trials: %s%s\n", html_number(row, "trials"),
                   html_text(row, "tuned"),
                   json_is_true(json_object_get(row, "at_edge"))
                       ? ", at the edge of its range"
                       : "");
    }
}

static void print_quality(const json_t *rows, const char *label,
                          const html_field *fields, const char *metric)
{
    const json_t *first = find_number(rows, fields->key);
    char title[MAX_TEXT];
    const cli_column columns[] = {
        {label,         title,     -NAME_WIDTH - 3, 0},
        {fields[0].key, "mean",    8,               4},
        {fields[1].key, "std",     8,               4},
        {fields[2].key, "by seed", 0,               0},
        {NULL,          NULL,      0,               0},
    };
    cli_table table;

    if (!is_mostly_known(rows, fields->key)) return;
    snprintf(title, sizeof title, "final %s %s", html_text(first, "quality_split"),
             metric);
    putchar('\n');
    cli_table_open(&table, CLI_TEXT, columns);
    for (size_t i = 0; i < json_array_size(rows); i++)
        print_row(&table, json_array_get(rows, i));
}

void bench_print_records(const json_t *rows, const char *label)
{
    print_recipes(rows, label);
    print_quality(rows, label, qualities[0], "accuracy");
    print_quality(rows, label, qualities[1], "loss");
}

report_values bench_values_of_rows(const json_t *rows, const char *key)
{
    report_values values = {0};

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        report_values_add(&values, html_text(row, "strategy"), html_text(row, key));
    }
    return values;
}

static void print_difference(const char *title, const report_values *values)
{
    TALLY_SCOPED_STRBUF list = {0};

    report_values_list(values, &list);
    fprintf(stderr, "  %s: %s\n", title, tally_strbuf_text(&list).at);
}

void bench_warn_of_recipes(const json_t *rows, bool same_recipe)
{
    const report_values optimizers = bench_values_of_rows(rows, "optimizer"),
                        batches = bench_values_of_rows(rows, "step_samples");
    const bool optimizer = report_values_differ(&optimizers),
               batch = report_values_differ(&batches);

    if (!optimizer && !batch) return;
    fprintf(stderr, "tally: warning: the rows differ in their %s%s\n",
            !batch      ? "optimizer"
            : optimizer ? "optimizer and batch size"
                        : "batch size",
            same_recipe ? ", which a method or an entry decides despite --same-recipe"
                        : "; --same-recipe gives all rows one recipe");
    if (optimizer) print_difference("optimizer", &optimizers);
    if (batch) print_difference("global batch", &batches);
}

/* ---- HTML ---- */

/* unit: also the column of the CSV. */
static tally_status draw_quality(html_page *p, const html_field *fields,
                                 const char *metric, const char *unit, double scale)
{
    const json_t *first = find_number(p->rows, fields->key);
    const size_t seeds = json_array_size(json_object_get(first, "seeds"));
    const html_field mean[] = {
        fields[0], {NULL, NULL}
    };
    html_chart chart = {fields->key, .unit = unit, .scale = scale, .parts = mean};

    if (!is_mostly_known(p->rows, fields->key)) return TALLY_OK;
    chart.title = report_format(&p->report, "Final %s %s",
                                html_text(first, "quality_split"), metric);
    chart.note =
        seeds > 1 ? report_format(&p->report, "The mean and range of %zu seeds.", seeds)
                  : "One seed.";
    if (seeds > 1) chart.values = fields[2].key;
    return html_bars(p, &chart);
}

tally_status bench_draw_qualities(html_page *p)
{
    TALLY_TRY(draw_quality(p, qualities[0], "accuracy", "percent", 100));
    return draw_quality(p, qualities[1], "loss", "loss", 1);
}

tally_status bench_html_records(html_page *p)
{
    static const html_field recipe[] = {
        {"optimizer",     "Optimizer"    },
        {"lr",            "Learning rate"},
        {"schedule",      "Schedule"     },
        {"warmup",        "Warm-up"      },
        {"global_batch",  "Global batch" },
        {"planned_steps", "Steps"        },
        {"replies",       "Replies"      },
        {"recipe_flags",  "Other flags"  },
        {NULL,            NULL           },
    };
    static const html_field method[] = {
        {"method", "Method"},
        {NULL,     NULL    },
    };
    static const html_field tuning[] = {
        {"trials",  "Trials"     },
        {"ranges",  "Ranges"     },
        {"tuned",   "Best values"},
        {"at_edge", "At the edge"},
        {NULL,      NULL         },
    };

    html_table(p, "The method of each row", false, method);
    html_table(p, "The recipe of each row", false, recipe);
    if (find_number(p->rows, "trials"))
        html_table(p, "Tuning on validation data", false, tuning);
    if (is_mostly_known(p->rows, "final_accuracy"))
        html_table(p, "Final accuracy", false, qualities[0]);
    if (is_mostly_known(p->rows, "final_loss"))
        html_table(p, "Final loss", false, qualities[1]);
    return TALLY_OK;
}

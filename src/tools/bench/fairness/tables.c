/* tables.c — the recipes and the final quality of a benchmark's rows, as text, CSV and HTML. */

#include "tools/bench/fairness/tables.h"

#include "tools/console/words.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { SCREEN = 100, NAME_WIDTH = 22, MAX_TEXT = 1024 };

static const struct quality {
    const char *name, *unit; /* the unit is also a column of the plot's CSV */
    double scale;
    cli_column columns[4];
} qualities[] = {
    {"accuracy",
     "percent", 100,
     {{"final_accuracy", "mean", 8, 4},
      {"final_accuracy_std", "std", 8, 4},
      {"accuracy_by_seed", "by seed"}}},
    {"loss",
     "loss",    1,
     {{"final_loss", "mean", 8, 4},
      {"final_loss_std", "std", 8, 4},
      {"loss_by_seed", "by seed"}}    },
};

/* A row with a number there, or NULL unless most have one.  With a target, only the runs that miss it
 * come to their end and have a final quality. */
static const json_t *find_typical(const json_t *rows, const char *key)
{
    const json_t *row = NULL;
    size_t known = 0;

    for (size_t i = json_array_size(rows); i-- > 0;) {
        if (!isfinite(html_number(json_array_get(rows, i), key))) continue;
        row = json_array_get(rows, i);
        known++;
    }
    return 2 * known > json_array_size(rows) ? row : NULL;
}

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

static void write_recipes(html_page *p)
{
    static const cli_column methods[] = {
        {"method",       "method"},
        {"recipe_flags",              "other flags"},
        {"trials","trials"},
        {"ranges",       "ranges"},
        {"tuned",              "best values"},
        {"at_edge","at the edge"},
        {NULL       },
    };
    const cli_column columns[] = {
        {p->label.key,    "recipes",      -NAME_WIDTH, 0 },
        {"optimizer",     "optimizer",    9,           0 },
        {"lr",            "lr",           8,           -1},
        {"schedule",      "schedule",     8,           0 },
        {"warmup",        "warm-up",      7,           0 },
        {"global_batch",  "global batch", 12,          0 },
        {"planned_steps", "steps",        8,           0 },
        {"replies",       "replies",      10,          0 },
        {NULL,            NULL,           0,           0 },
    };
    const json_t *rows = p->rows;
    cli_table table;

    if (p->is_html) {
        html_table(p, rows, "recipes", columns + 1);
        html_table(p, rows, "methods", methods);
        return;
    }
    putchar('\n');
    cli_table_open(&table, CLI_TEXT, columns);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        bench_write_cells(&table, row, columns);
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

void bench_write_records(html_page *p)
{
    static const cli_column failure[3] = {
        {"outcome", "outcome"},
        {"reason",  "reason" }
    };
    const json_t *failed = json_object_get(p->result, "failed");
    char title[MAX_TEXT];

    html_section(p, "recipes", "Recipes and seeds");
    write_recipes(p);
    for (const struct quality *q = qualities; q < qualities + 2; q++) {
        const json_t *row = find_typical(p->rows, q->columns->key);

        snprintf(title, sizeof title, "final %s %s", html_text(row, "quality_split"),
                 q->name);
        if (row) html_table(p, p->rows, title, q->columns);
    }
    if (!p->is_html) return;
    html_section(p, "failures", "Failures");
    html_table(p, failed, "runs without a result", failure);
    if (!json_array_size(failed)) html_say(p, "No run was refused or diverged.");
}

report_values bench_values_of_rows(const json_t *rows, const char *key)
{
    report_values values = {0};
    double hosts = 0;

    for (size_t i = 0; i < json_array_size(rows); i++)
        hosts = fmax(hosts, html_number(json_array_get(rows, i), "hosts"));
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        if (html_number(row, "hosts") < hosts) continue;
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

tally_status bench_draw_qualities(html_page *p)
{
    for (const struct quality *q = qualities; q < qualities + 2; q++) {
        const json_t *row = find_typical(p->rows, q->columns->key);
        const size_t seeds = json_array_size(json_object_get(row, "seeds"));
        const cli_column mean[2] = {
            {q->columns->key, q->name}
        };
        html_chart chart = {mean->key, .unit = q->unit, .scale = q->scale,
                            .parts = mean};

        chart.title = report_format(&p->report, "Final %s %s",
                                    html_text(row, "quality_split"), q->name);
        chart.note =
            seeds > 1
                ? report_format(&p->report, "The mean and range of %zu seeds.", seeds)
                : "One seed.";
        if (seeds > 1) chart.values = q->columns[2].key;
        if (row) TALLY_TRY(html_bars(p, &chart));
    }
    return TALLY_OK;
}
